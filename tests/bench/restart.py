"""Benchmark the first pages after a restart, with and without the compiled templates on disk."""

import shutil
from collections.abc import Iterator
from pathlib import Path

from tests.bench.association import SMALL, TRIAL, list_visits, open_installation, settings
from tests.bench.measurement import Attempts, Goal, Row
from tests.bench.pages import Page, served

_PAGES = ("signing page by link", "status", "staff home")


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Empty the cache before each pair of starts, so that the first fills it for the second."""
    size, times = (TRIAL, 1) if trial else (SMALL, 5)
    environment = settings(folder, size)
    with open_installation(folder, size) as (app, association):
        visits = list_visits(app, association)

    def time_first_pages() -> float:
        with served(environment) as connection:
            Page(connection, "/sign-in").seconds()  # Wait until the server has started.
            return sum(Page(connection, *visits[name]).seconds() for name in _PAGES)

    pairs = []
    for _ in range(times):
        shutil.rmtree(Path(environment["RENSHO_DATA"], "template-cache"), ignore_errors=True)
        pairs.append((time_first_pages(), time_first_pages()))
    empty, filled = map(Attempts, zip(*pairs, strict=True))
    yield Row(Goal.first_pages, filled, 0.5, "an empty template cache", empty)
