"""Benchmark the ten main pages after a write: against a minimal page, and 2,000 members against 36."""

import http.client
import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean

from portal import db
from portal.config import ROOT
from tests.bench.association import (
    LARGEST,
    SMALL,
    TRIAL,
    Size,
    count_page_queries,
    list_pages,
    open_installation,
    settings,
)
from tests.bench.measurement import Attempts, Goal, Result, Row
from tests.bench.query_counter import commit_unrelated_write
from tests.bench.table import format_line
from tests.faults.clients import cookie_for

PAGES_HEAD = (
    "| Page | Statements | 36 members | Against the minimal page | 2,000 members | Against 36 members |\n"
    "|---|---:|---:|---:|---:|---:|"
)


@contextmanager
def served(app: str, environment: Mapping[str, str]) -> Iterator[http.client.HTTPConnection]:
    """Yield a connection to one gunicorn process that serves *app* with the portal's worker settings."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        # Otherwise a short response waits 40 ms for a delayed ACK, making the baseline the slowest page.
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        args = f"--bind fd://{listener.fileno()} -k gthread --threads 4 --keep-alive 600 --no-control-socket"
        server = subprocess.Popen(
            [sys.executable, "-m", "gunicorn", "--log-level", "warning", *args.split(), app],
            cwd=ROOT,
            env={**os.environ, **environment},
            pass_fds=[listener.fileno()],
        )
        try:
            with closing(http.client.HTTPConnection(*listener.getsockname(), timeout=60)) as connection:
                yield connection
        finally:
            server.terminate()
            server.wait(40)


@dataclass
class Page:
    """A page to load, with the user's session cookie."""

    connection: http.client.HTTPConnection
    path: str
    cookie: str = ""

    def seconds(self) -> float:
        """Load the page and return the seconds it took."""
        started = time.perf_counter()
        self.connection.request("GET", self.path, headers={"Host": "localhost", "Cookie": self.cookie})
        response = self.connection.getresponse()
        response.read()
        elapsed = time.perf_counter() - started
        assert response.status == 200, (self.path, response.status)
        self.cookie = response.getheader("Set-Cookie", self.cookie).partition(";")[0]
        return elapsed


@dataclass
class Installation:
    """An association under gunicorn: its database, its pages and their statement counts by name."""

    database: db.Database
    pages: dict[str, Page]
    statements: dict[str, int]


def _open(stack: ExitStack, folder: Path, size: Size) -> Installation:
    with open_installation(folder, size) as (app, association):
        connection, database = (
            stack.enter_context(served("wsgi:app", settings(folder, size))),
            db.get_database(),
        )
        stack.callback(database.dispose)
        pages = {
            name: Page(connection, path, f"rensho={cookie_for(app, user)}" if user else "")
            for name, (path, user) in list_pages(association).items()
        }
        counts = count_page_queries(app, association)
        return Installation(database, pages, {name: count.statements for name, count in counts.items()})


def _time_loads(pages: Sequence[tuple[db.Database, Page]], rounds: int, repeats: int) -> list[Attempts]:
    """Return each page's mean time per round. Pages are interleaved, and every load follows a commit."""
    for _, page in (*pages, *pages):
        page.seconds()

    def time_load(database: db.Database, page: Page) -> float:
        commit_unrelated_write(database)
        return page.seconds()

    means = [[fmean(time_load(*pair) for _ in range(repeats)) for pair in pages] for _ in range(rounds)]
    return list(map(Attempts, zip(*means, strict=True)))


def rows(folder: Path, *, trial: bool) -> Iterator[Result]:
    """Yield the worst page for each goal, then the table of all pages."""
    small, large, rounds, repeats = (TRIAL, TRIAL, 1, 2) if trial else (SMALL, LARGEST, 7, 10)
    page_rows = []
    with ExitStack() as stack:
        many, few = _open(stack, folder, large), _open(stack, folder, small)
        minimal = stack.enter_context(served("tests.bench.baseline_app:create()", settings(folder, small)))
        for name in few.pages:
            pages = [
                (few.database, Page(minimal, "/")),
                *((installation.database, installation.pages[name]) for installation in (few, many)),
            ]
            baseline, ours, at_scale = _time_loads(pages, rounds, repeats)
            statements = max(few.statements[name], many.statements[name])
            page_rows.append(
                (
                    Row(Goal.statements, Attempts([statements], ""), 15, note=name),
                    Row(Goal.growth, at_scale, 2, str(small), ours, note=name),
                    Row(Goal.overhead, ours, 10, "Flask, Jinja and one query", baseline, note=name),
                )
            )
    for column in zip(*page_rows, strict=True):
        yield max(column, key=lambda row: row.result.middle)
    yield "\n".join([PAGES_HEAD, *(_format_page(*page) for page in page_rows)])


def _format_page(statements: Row, growth: Row, overhead: Row) -> str:
    results = (statements.ours, overhead.ours, overhead.result, growth.ours, growth.result)
    return format_line([statements.note, *(Attempts([result.middle], result.unit) for result in results)])
