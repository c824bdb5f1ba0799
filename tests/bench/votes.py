"""Benchmark sign-offs by link and code under load on PostgreSQL, against the previous release."""

import json
from collections.abc import Iterator
from pathlib import Path

from portal.config.settings import ROOT
from tests.bench.measurement import Attempts, Goal, Row, Unmeasured
from tests.bench.release import MAX_RATIO, MISSING, RELEASE, compile_sources, run_python, unpack_release

SCRIPT = "tests/bench/link_load.py"


def rows(folder: Path, *, trial: bool) -> Iterator[Row | Unmeasured]:
    """Run both versions alternately, each with a proxy, two web nodes, a worker and the database."""
    if (released := unpack_release(folder)) is None:
        yield from (Unmeasured(goal, MISSING) for goal in (Goal.votes, Goal.vote_faults))
        return
    compile_sources(ROOT)
    clients, companies, times = (2, 2, 1) if trial else (32, 256, 3)

    def run_load(source: Path) -> dict[str, float]:
        return json.loads(run_python(source, SCRIPT, clients, companies).splitlines()[-1])

    pairs = [(run_load(ROOT), run_load(released)) for _ in range(times)]
    ours, theirs = (Attempts([run["rate"] for run in runs], "/s") for runs in zip(*pairs, strict=True))
    yield Row(Goal.votes, ours, 1 / MAX_RATIO, RELEASE, theirs, at_least=True)
    yield Row(Goal.vote_faults, Attempts([sum(run["faults"] for run, _ in pairs)], ""), 0)
