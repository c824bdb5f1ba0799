"""Benchmark the ten main pages under gunicorn: against a minimal page, and 2,000 members against 36."""

import http.client
import os
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean, quantiles

from portal import db
from portal.config import ROOT
from tests.bench.association import LARGEST, SMALL, TRIAL, Size, open_installation, pages_of, settings
from tests.bench.measurement import Attempts, Row
from tests.bench.query_counter import count_queries, invalidate_query_cache
from tests.faults.clients import cookie_for
from tests.support.sessions import client_for

LABELS = {
    "stranger's home": "public home",
    "check a letter": "verify a letter",
    "board": "campaign status",
    "member's home": "member home",
    "sign-off": "signing page",
}
"""Labels for the table, where they differ from the names in `ten_pages`."""


@contextmanager
def served(app: str, environment: Mapping[str, str]) -> Iterator[http.client.HTTPConnection]:
    """Yield a connection to one gunicorn process that serves *app* with the portal's worker settings."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        # Otherwise a short response waits 40 ms for a delayed ACK, making the baseline the slowest page.
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        args = f"--bind fd://{listener.fileno()} -k gthread --threads 4 --keep-alive 600 --no-control-socket"
        server = subprocess.Popen(
            [sys.executable, "-m", "gunicorn", "--log-level", "warning", *args.split(), app],
            cwd=ROOT, env={**os.environ, **environment}, pass_fds=[listener.fileno()],
        )  # fmt: skip
        try:
            with closing(http.client.HTTPConnection(*listener.getsockname(), timeout=60)) as connection:
                yield connection
        finally:
            server.terminate()
            server.wait(40)


@dataclass
class Page:
    """A page to load, with the user's session cookie."""

    line: http.client.HTTPConnection
    path: str
    cookie: str = ""

    def seconds(self) -> float:
        """Load the page and return the seconds it took."""
        begun = time.perf_counter()
        self.line.request("GET", self.path, headers={"Host": "localhost", "Cookie": self.cookie})
        answer = self.line.getresponse()
        answer.read()
        taken = time.perf_counter() - begun
        assert answer.status == 200, (self.path, answer.status)
        self.cookie = answer.getheader("Set-Cookie", self.cookie).partition(";")[0]
        return taken


def _open(stack: ExitStack, folder: Path, size: Size) -> tuple[db.Database, dict[str, Page]]:
    with open_installation(folder, size) as (app, coalition):
        line, database = stack.enter_context(served("wsgi:app", settings(folder, size))), db.get_database()
        stack.callback(database.dispose)
        return database, {
            name: Page(line, path, f"rensho={cookie_for(app, who)}" if who else "")
            for name, (path, who) in pages_of(coalition).items()
        }


def _time_loads(pages: Sequence[Page], rounds: int, each: int) -> list[Sequence[list[float]]]:
    """Time *each* loads per page and round. The pages alternate every ten loads."""
    for page in (*pages, *pages):
        page.seconds()
    timings = [[list[float]() for _ in range(rounds)] for _ in pages]
    for turn in range(rounds * each // 10):
        for page, own in zip(pages, timings, strict=True):
            own[turn % rounds] += [page.seconds() for _ in range(10)]
    return timings


def _summarize(rounds: Sequence[list[float]], figure: Callable[[list[float]], float]) -> Attempts:
    return Attempts([figure(times) for times in rounds])


def _p95(times: list[float]) -> float:
    return quantiles(times, n=20, method="inclusive")[-1]


def _after_a_write(database: db.Database, page: Page, times: int) -> Attempts:
    taken = []
    for _ in range(times):
        invalidate_query_cache(database)
        taken.append(page.seconds())
    return Attempts(taken)


def _statements(folder: Path, size: Size) -> Iterator[Row]:
    with open_installation(folder, size) as (app, coalition):
        for name, (path, who) in pages_of(coalition).items():
            client = client_for(app, who.person_id, who.seat_id) if who else app.test_client()
            client.get(path)
            with count_queries() as warm:
                client.get(path)
            invalidate_query_cache(db.get_database())
            with count_queries() as cold:
                client.get(path)
            label = f"{LABELS.get(name, name)}, warm: statements ({cold.statements} after a write)"
            yield Row(label, Attempts([warm.statements], ""), 12)


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure with one client and one process, so the ratio of mean times is that of throughput."""
    small, large, rounds, each = (TRIAL, TRIAL, 1, 10) if trial else (SMALL, LARGEST, 5, 100)
    with ExitStack() as stack:
        large_base, many = _open(stack, folder, large)
        small_base, few = _open(stack, folder, small)
        floor = Page(
            stack.enter_context(served("tests.bench.baseline_app:create()", settings(folder, small))), "/"
        )
        times = {name: _time_loads((floor, few[name], many[name]), rounds, each) for name in few}
        for name, (least, ours, _) in times.items():
            yield Row(
                f"{LABELS.get(name, name)}, warm", _summarize(ours, fmean), 3,
                "Flask, Jinja, one query", _summarize(least, fmean), limit="Page rendering",
            )  # fmt: skip
        for name, (_, ours, grown) in times.items():
            yield Row(
                f"{LABELS.get(name, name)}, warm, {large}: p95",
                _summarize(grown, _p95),
                1.5,
                str(small),
                _summarize(ours, _p95),
            )
        for name in few:
            yield Row(
                f"{LABELS.get(name, name)}, after a write, {large}",
                _after_a_write(large_base, many[name], rounds), None,
                str(small), _after_a_write(small_base, few[name], rounds),
            )  # fmt: skip
    yield from _statements(folder, small)
