"""Benchmark sign-offs under load on PostgreSQL, against Flask's "hello" on the same machine."""

from collections.abc import Iterator
from pathlib import Path

from tests.bench.measurement import Attempts, Goal, Row
from tests.faults import load


def rows(_folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure with the proxy, two web nodes, a worker, the database and the clients on this machine."""
    clients, seconds = (3, 2) if trial else (16, 20)
    with load.portal(clients) as people:
        hello = load.measure_baseline()
        measured, _work, audit = load.sign_offs(people, seconds)
    note = f"{clients} clients, p95 {measured.forms.ms(0.95):.0f} ms"
    yield Row(
        Goal.votes,
        Attempts([measured.forms.rate], "/s"),
        None,
        "Flask's “hello”",
        Attempts([hello], "/s"),
        percent=True,
        note=note,
    )
    faults = len(audit.lost) + len(audit.doubled) + len(audit.broken)
    yield Row(Goal.votes, Attempts([faults], "lost or doubled"), 0)
