"""Run ``rensho up`` in a fork of the test process, which has its imports and `tests.support.speedups`."""

import gc
import multiprocessing
import os
import signal
import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing.process import BaseProcess
from pathlib import Path

from portal import db
from portal.__main__ import main
from portal.app import create_app
from portal.cli import server
from portal.config.environment import from_environment
from portal.jobs import worker
from tests.support.cli import restoring_globals
from tests.support.tiers import SOAK


def can_fork() -> bool:
    """Return False in the soak and outside pytest, where the real start-up matters."""
    is_measured = "COVERAGE_PROCESS_START" in os.environ  # A killed server would report no coverage.
    return sys.platform == "linux" and "PYTEST_CURRENT_TEST" in os.environ and not (SOAK or is_measured)


@contextmanager
def forked_server(log: Path, env: dict[str, str]) -> Iterator[BaseProcess]:
    """Start the server with one web worker. The test must have no open connection to its database."""
    with restoring_globals():
        create_app(from_environment(env))  # Here, so that the keys and compiled routes are cached for others.
    log.write_text("")
    open_files = [int(path.name) for path in list(Path("/proc/self/fd").iterdir()) if path.exists()]
    process = multiprocessing.get_context("fork").Process(target=_serve, args=(log, env, open_files))
    process.start()
    try:
        yield process
    finally:
        process.interrupt()
        process.join(20)
        process.kill()


def _serve(log: Path, env: dict[str, str], inherited_files: list[int]) -> None:
    gc.freeze()
    _test_database = db.engines._current  # Closing its connections here would delete its write-ahead log.
    _detach(log, inherited_files)
    os.environ.clear()
    os.environ.update(env)
    server._stop_web = _kill_web
    # Look for work soon after each write, and otherwise as often as in production.
    worker.IDLE_AFTER, worker.IDLE_CHECK_INTERVAL, worker.POLL_INTERVAL = 0, worker.POLL_INTERVAL, 0.05
    main(["up", "--workers", "1"])


def _detach(log: Path, inherited_files: list[int]) -> None:
    """Release the test's terminal, pipes and sockets. Their numbers stay taken, as objects still hold them."""
    os.setsid()
    warnings.resetwarnings()
    null = os.open(os.devnull, os.O_RDWR)
    for number in inherited_files:
        os.dup2(null, number)
    sys.stdout = sys.stderr = log.open("a", buffering=1, encoding="utf-8")


def _kill_web(web: BaseProcess) -> None:
    """Skip the graceful shutdown, which waits five seconds for a browser's idle connections."""
    os.killpg(web.pid, signal.SIGKILL)
    web.join()
