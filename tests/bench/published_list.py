"""Benchmark checking 100,000 works against a published list of 1,000,000 rows, and of 100,000."""

import os
import random
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import sqlalchemy as sa
from stdnum import ean

from portal import db
from portal.config import ROOT
from portal.letters.installation import Installation
from portal.rehearsal import scenario
from portal.worker import make_worker
from portal.works.published_lists.models import ListCheck, ListMatch
from tests.bench.measurement import Attempts, Goal, Row
from tests.bench.rehearsal import LAUNCHER, SYLLABLES
from tests.bench.release import compile_sources
from tests.faults.coalition import Coalition, acting, build_coalition, open_portal

MEMBERS = 10


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure a worker process that runs the task, from its start until the results are stored."""
    works = 100 if trial else 100_000
    environment = {"RENSHO_DATA": str(folder), "RENSHO_SECRET_KEY": "x" * 40}
    compile_sources(ROOT)
    with open_portal(environment) as app:
        db.run_migrations(db.get_database())
        installation = app.extensions["rensho-house"]
        coalition = build_coalition(
            installation, companies=MEMBERS, works=lambda member: _write_list(range(member, works, MEMBERS))
        )
        make_worker(installation).drain()
        measured = []
        for count in (works, 10 * works):
            _enqueue(installation, coalition, _write_list(range(0, 5 * count, 5), other_editions=True))
            measured.append(_run_worker(environment))
            assert _count_matches(count) == {False: works // 10, True: works // 10}
    (small, _), (large, memory) = measured
    yield Row(Goal.published_list, Attempts([large]), 12, f"{works:,} rows", Attempts([small]))
    yield Row(Goal.published_list, Attempts([memory], "MB"), 1_000)


def _write_list(books: range, *, other_editions: bool = False) -> str:
    """Return a CSV list of the books with these numbers. Optionally, odd numbers are another edition."""
    lines = ["Title,Author,ISBN\n"]
    for number in books:
        generator = random.Random(number)
        words = ["".join(generator.choices(SYLLABLES, k=3)).title() for _ in range(8)]
        digits = f"978{number + 10**8 * (other_editions and number % 2):09}"
        title, author = f"{' '.join(words[:3])}: {' '.join(words[3:6])}", " ".join(words[6:])
        lines.append(f"{title},{author},{digits}{ean.calc_check_digit(digits)}\n")
    return "".join(lines)


def _enqueue(installation: Installation, coalition: Coalition, text: str) -> None:
    with db.get_database().read.connect() as connection:
        campaign_id = connection.scalar(sa.text("SELECT id FROM campaign"))
    scenario.enqueue_list_check(
        acting(coalition.staff), installation, campaign_id, "index.csv", text.encode()
    )


def _run_worker(environment: dict[str, str]) -> tuple[float, float]:
    """Return the seconds and the peak memory in MB."""
    command = [sys.executable, "-c", LAUNCHER, sys.executable, "-m", "portal", "worker", "--once"]
    output = subprocess.check_output(command, cwd=ROOT, env=os.environ | environment, text=True)
    seconds, memory = map(float, output.split())
    return seconds, memory


def _count_matches(row_count: int) -> dict[bool, int]:
    """Count the stored matches with the list of this length, by whether they are identifier matches."""
    is_identifier = ListMatch.key.is_(None)
    query = sa.select(is_identifier, sa.func.count()).join_from(ListMatch, ListCheck).group_by(is_identifier)
    with db.get_database().read.connect() as connection:
        return dict(connection.execute(query.where(ListCheck.row_count == row_count)).all())
