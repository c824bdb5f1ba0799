"""Benchmark importing 2,000 companies with three people each against 200."""

import tempfile
from collections.abc import Iterator
from pathlib import Path

from portal import db
from portal.lib.tables.choices import ImportChoices
from portal.members.registry.review import Decisions, apply_review, review_import
from tests.bench.measurement import Attempts, Goal, Row, time_call
from tests.faults.coalition import open_portal
from tests.support.scenarios.office import create_office


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure in new installations. Each company gets a signer and two colleagues."""
    few, many, times = (2, 20, 1) if trial else (200, 2_000, 3)
    if not trial:
        _time_import(folder, 2)  # Load the modules.
    pairs = [(_time_import(folder, many), _time_import(folder, few)) for _ in range(times)]
    large, small = map(Attempts, zip(*pairs, strict=True))
    yield Row(Goal.member_import, large, 12, f"{few} companies", small)


def _time_import(folder: Path, count: int) -> float:
    """Return the seconds to compute the preview and apply it, without rendering the page."""
    lines = [
        f"Studio {number} Ltd,{name} Vale,Director,{name}@studio{number}.example"
        for number in range(count)
        for name in ("Ida", "Bo", "Cy")
    ]
    data = "\n".join(["Company,Contact,Job title,Email", *lines]).encode()
    options = {"data": data, "choices": ImportChoices(), "decisions": Decisions(copy_all=True)}
    with (
        tempfile.TemporaryDirectory(dir=folder) as name,
        open_portal({"RENSHO_DATA": name, "RENSHO_SECRET_KEY": "x" * 40}),
    ):
        db.run_migrations(db.get_database())
        office = create_office()

        def run() -> None:
            shown = db.read(review_import, office.staff, **options).digest
            db.run(apply_review, office.staff, shown=shown, **options)

        seconds = time_call(run)
        assert office.column("SELECT count(*) FROM member_colleague") == [2 * count]
    return seconds
