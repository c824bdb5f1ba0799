"""Benchmark the ten main pages after a write, with 36 members and with 2,000."""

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
from portal.config.settings import ROOT
from tests.bench.association import (
    LARGEST,
    SMALL,
    TRIAL,
    Size,
    count_page_queries,
    list_visits,
    open_installation,
    settings,
)
from tests.bench.measurement import Attempts, Result
from tests.bench.query_counter import commit_unrelated_write
from tests.bench.table import format_line

PAGES_HEAD = "| Page | Statements | 36 members | 2,000 members |\n|---|---:|---:|---:|"


@contextmanager
def served(environment: Mapping[str, str], source: Path = ROOT) -> Iterator[http.client.HTTPConnection]:
    """Yield a connection to one gunicorn process that serves the portal with its worker settings."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        # Otherwise a short response waits 40 ms for a delayed ACK.
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        args = f"--bind fd://{listener.fileno()} -k gthread --threads 4 --keep-alive 600 --no-control-socket"
        server = subprocess.Popen(
            [sys.executable, "-m", "gunicorn", "--log-level", "warning", *args.split(), "wsgi:app"],
            cwd=source,
            env={**os.environ, **environment, "PYTHONPATH": str(source)},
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
    size: int = 0
    """The bytes of the last response."""

    def seconds(self) -> float:
        """Load the page and return the seconds it took."""
        started = time.perf_counter()
        self.connection.request("GET", self.path, headers={"Host": "localhost", "Cookie": self.cookie})
        response = self.connection.getresponse()
        self.size = len(response.read())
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
        connection = stack.enter_context(served(settings(folder, size)))
        database = db.get_database()
        stack.callback(database.dispose)
        pages = {name: Page(connection, *visit) for name, visit in list_visits(app, association).items()}
        counts = count_page_queries(app, association)
        return Installation(database, pages, {name: count.statements for name, count in counts.items()})


def time_loads(pages: Sequence[tuple[db.Database, Page]], rounds: int, repeats: int) -> list[Attempts]:
    """Return each page's mean time per round. Pages are interleaved, and every load follows a commit."""
    for _, page in (*pages, *pages):
        page.seconds()

    def time_load(database: db.Database, page: Page) -> float:
        commit_unrelated_write(database)
        return page.seconds()

    means = [[fmean(time_load(*pair) for _ in range(repeats)) for pair in pages] for _ in range(rounds)]
    return list(map(Attempts, zip(*means, strict=True)))


def rows(folder: Path, *, trial: bool) -> Iterator[Result]:
    """Yield the table of all pages."""
    small, large, rounds, repeats = (TRIAL, TRIAL, 1, 2) if trial else (SMALL, LARGEST, 7, 10)
    lines = [PAGES_HEAD]
    with ExitStack() as stack:
        many, few = _open(stack, folder, large), _open(stack, folder, small)
        for name in few.pages:
            pages = [(installation.database, installation.pages[name]) for installation in (few, many)]
            medians = [Attempts([times.middle]) for times in time_loads(pages, rounds, repeats)]
            lines.append(format_line([name, max(few.statements[name], many.statements[name]), *medians]))
    yield "\n".join(lines)
