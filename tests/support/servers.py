"""Start a portal server and a browser, for end-to-end tests and screenshots."""

import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from playwright.sync_api import Browser, sync_playwright

from portal.config.settings import ROOT
from tests.support.cli import build_environment
from tests.support.fast_server import can_fork, forked_server
from tests.support.programs import CHROMIUM, chromium
from tests.support.tiers import PATIENCE


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


@dataclass(frozen=True)
class RunningPortal:
    """A portal running at *url*. *output* is its startup output."""

    url: str
    data: Path
    output: str
    pid: int = 0
    settings: dict[str, str] = field(default_factory=dict)


@contextmanager
def running_portal(
    data: Path,
    *,
    demo: bool = False,
    seconds: float = PATIENCE,
    port: int | None = None,
    workers: int = 2,
    fast: bool = False,
    clock: Path | None = None,
    microsoft_url: str = "",
    **env: str,
) -> Iterator[RunningPortal]:
    """Run ``rensho up`` on *port*, or on a free one, until the block ends.

    *fast* is for tests of pages: it selects `tests.support.fast_server` where possible. Such a server inherits
    this process's clock and Microsoft mock; any other needs *clock*, the file of a
    `tests.support.server_clock.shared_clock`, or the mock's *microsoft_url*.
    """
    port = port or free_port()
    log = data.parent / f"{data.name}.log"
    settings = {"RENSHO_DATA": str(data), "PORT": str(port), "RENSHO_DEMO": "yes" if demo else "no", **env}
    command = [sys.executable, "-m", "portal", "up", "--workers", str(workers)]
    if clock:
        command[2:2] = ["tests.support.server_clock", str(clock)]
    if microsoft_url:
        command[2:2] = ["tests.support.microsoft", microsoft_url]
    with ExitStack() as stack:
        if fast and can_fork():
            process = stack.enter_context(forked_server(log, build_environment(**settings)))
            _wait_until_ready(log, process.is_alive, seconds)
        else:
            process = stack.enter_context(
                running_server(command, log, build_environment(**settings), seconds=seconds)
            )
        yield RunningPortal(f"http://localhost:{port}", data, log.read_text(), process.pid, settings)


def _wait_until_ready(log: Path, is_alive: Callable[[], bool], seconds: float) -> None:
    until = time.monotonic() + seconds
    while "Rensho is running at" not in log.read_text():
        if not is_alive() or time.monotonic() > until:
            raise RuntimeError(f"the portal did not start:\n{log.read_text()}")
        time.sleep(0.05)


@contextmanager
def running_server(
    command: list, log: Path, env: dict[str, str], *, cwd: Path = ROOT, seconds: float = PATIENCE
) -> Iterator[subprocess.Popen]:
    """Start ``rensho up`` or ``rensho demo``, wait until it is ready, and stop it as Ctrl-C would."""
    with log.open("wb") as output:
        process = subprocess.Popen(
            command, cwd=cwd, env=env, stdout=output, stderr=output, start_new_session=True
        )
    try:
        _wait_until_ready(log, lambda: process.poll() is None, seconds)
        yield process
    finally:
        if process.poll() is None:
            process.send_signal(signal.SIGINT)
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)


@contextmanager
def launch_browser(*extra_arguments: str) -> Iterator[Browser]:
    """Launch headless Chromium without background networking."""
    path = chromium()
    assert path, CHROMIUM.missing
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=path,
            # Chromium's sandbox does not start as root. Playwright then passes --no-sandbox.
            chromium_sandbox=os.geteuid() != 0,
            args=[
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--no-first-run",
                "--js-flags=--no-opt --no-maglev",  # No page lives long enough to repay optimising its scripts.
                *extra_arguments,
            ],
        )
        try:
            yield browser
        finally:
            browser.close()
