"""Benchmark Status, the public page and the first Review against the previous release, on its data."""

import json
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from portal import db
from portal.config.environment import from_environment
from portal.config.settings import ROOT
from tests.bench.association import SMALL, TRIAL, Size, settings
from tests.bench.measurement import Attempts, Goal, Row, Unmeasured
from tests.bench.pages import Page, served, time_loads
from tests.bench.release import MAX_RATIO, MISSING, RELEASE, compile_sources, run_python, unpack_release

LARGE = Size(2_000, 20_000)
"""Enough works for every member to have one. A million would take a quarter of an hour to submit."""
_SETUP = ROOT / "tests/bench/release_pages_setup.py"


@dataclass(frozen=True)
class _Side:
    """One version's code and its copy of the data. ``visits`` has each page's path and cookie, by name."""

    source: Path
    environment: dict[str, str]
    visits: dict[str, list[str]]


def rows(folder: Path, *, trial: bool) -> Iterator[Row | Unmeasured]:
    """Measure each page alternately in both versions. *folder* retains the release's data."""
    compile_sources(ROOT)
    times = 1 if trial else 31
    with tempfile.TemporaryDirectory(prefix="rensho-") as name:
        if (released := unpack_release(Path(name))) is None:
            goals = (Goal.status, Goal.large_status, Goal.public_page, Goal.first_review)
            yield from (Unmeasured(goal, MISSING) for goal in goals)
            return
        small = _prepare_sides(folder / RELEASE, released, TRIAL if trial else SMALL)
        yield from _compare(small, "status", Goal.status, MAX_RATIO, times, Goal.status_size)
        # The first start only compiles the templates.
        starts = [[_time_first_review(side) for side in small] for _ in range(2 if trial else 10)][1:]
        ours, theirs = map(Attempts, zip(*starts, strict=True))
        yield Row(Goal.first_review, ours, 1.2, RELEASE, theirs)
        large = small if trial else _prepare_sides(folder / RELEASE, released, LARGE)
        yield from _compare(large, "status", Goal.large_status, 0.5, times, Goal.large_status_size)
        yield from _compare(large, "public page", Goal.public_page, 0.5, times)


def _prepare_sides(folder: Path, released: Path, size: Size) -> list[_Side]:
    """Have the release build an association in *folder*. Return the checkout's side and the release's."""
    folder.mkdir(exist_ok=True)
    output = run_python(released, _SETUP, folder, size.members, size.works)
    sides = []
    for source in (ROOT, released):
        environment = settings(Path(tempfile.mkdtemp(dir=released.parent)), size)
        shutil.copytree(settings(folder, size)["RENSHO_DATA"], environment["RENSHO_DATA"])
        sides.append(_Side(source, environment, json.loads(output)))
    run_python(ROOT, "-m", "portal", "init", **sides[0].environment)
    return sides


def _compare(
    sides: list[_Side], name: str, goal: Goal, limit: float, times: int, size_goal: Goal | None = None
) -> Iterator[Row]:
    """Yield the row for a page's time, and the one for its size if there is a *size_goal*."""
    pages = []
    with ExitStack() as stack:
        for side in sides:
            database = db.Database(from_environment(side.environment).database_url)
            stack.callback(database.dispose)
            connection = stack.enter_context(served(side.environment, side.source))
            pages.append((database, Page(connection, *side.visits[name])))
        ours, theirs = time_loads(pages, times, 1)
    yield Row(goal, ours, limit, RELEASE, theirs)
    if size_goal:
        ours, theirs = (Attempts([page.size / 1000], "KB") for _, page in pages)
        yield Row(size_goal, ours, MAX_RATIO, RELEASE, theirs)


def _time_first_review(side: _Side) -> float:
    with served(side.environment, side.source) as connection:
        Page(connection, "/sign-in").seconds()  # Wait until the server has started.
        return Page(connection, *side.visits["review"]).seconds()
