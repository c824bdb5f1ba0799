"""``python -m tests.faults.load``: load-test two web nodes, a worker and PostgreSQL on this machine.

It first measures concurrent sign-offs, each with its evidence, log entry and queued receipt: whole visits,
then the form alone, within the five minutes that a step-up proof lasts. It also reports how long the worker
takes to send the mail. It then measures the public verification page while other clients flood the sign-in
page and hold connections open.
"""

import argparse
import math
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from urllib.request import urlopen

from deploy.loopback import Topology, find_program, wait_until
from portal.config.settings import ROOT
from tests.faults.clients import SocketClient
from tests.faults.workload import (
    NODES,
    AcknowledgedWork,
    SimulatedUsers,
    WorkloadAudit,
    count_unsent_mail,
    temporary_folder,
)
from tests.support.client import hidden_fields

WARM_UP_SECONDS = 5.0
"""Warm-up seconds before measuring."""


@dataclass(frozen=True)
class ResponseTimes:
    """The response times collected during a period of *seconds*."""

    seconds: float
    times: Sequence[float]

    @property
    def rate(self) -> float:
        """Responses per second."""
        return len(self.times) / self.seconds

    def ms(self, share: float) -> float:
        """Return the *share* quantile of response times in milliseconds, or infinity if there are none."""
        return 1000 * sorted(self.times)[int(share * (len(self.times) - 1))] if self.times else math.inf

    def __str__(self) -> str:
        return (
            f"{len(self.times)} answers in {self.seconds:.0f} s: {self.rate:.1f}/s, p50 {self.ms(0.5):.0f} ms, "
            f"p95 {self.ms(0.95):.0f} ms, slowest {self.ms(1):.0f} ms"
        )


@contextmanager
def portal(clients: int) -> Iterator[SimulatedUsers]:
    """Start the topology with a vote that is open to *clients* companies."""
    with (
        temporary_folder() as folder,
        SimulatedUsers.start(Topology(folder, NODES, "postgres", apart=False), companies=clients) as users,
    ):
        yield users


@dataclass(frozen=True)
class SignoffLoadResult:
    """Timings of *forms* and whole *visits*, the receipts still *waiting*, and the *seconds* to send them."""

    forms: ResponseTimes
    visits: ResponseTimes
    waiting: int
    seconds: float

    def __str__(self) -> str:
        return (
            f"sign-offs: {self.forms}\nwhole visits (page, code, sign-off, receipt): {self.visits}\n"
            f"{self.waiting} receipts waited at the end; the worker had sent them {self.seconds:.0f} s later"
        )


def sign_offs(
    users: SimulatedUsers, seconds: float
) -> tuple[SignoffLoadResult, AcknowledgedWork, WorkloadAudit]:
    """Measure whole visits for a third of *seconds*, then repeated sign-offs for *seconds*."""

    def measure(seconds: float) -> ResponseTimes:
        time.sleep(min(WARM_UP_SECONDS, seconds))
        work.seconds.clear()
        started = time.monotonic()
        time.sleep(seconds)
        return ResponseTimes(time.monotonic() - started, list(work.seconds))

    users.visits = True  # Visits first: later, each company's page would read hundreds of answers.
    with users.working() as work:
        wait_until(
            "every signatory’s first sign-off", lambda: len(work.signed) >= len(users.coalition.signatories)
        )
        visits = measure(seconds / 3)
        users.visits = False
        forms = measure(seconds)
    waiting = count_unsent_mail()
    sending = wait_until("the mail", lambda: not count_unsent_mail(), 60 + 10 * seconds)
    return SignoffLoadResult(forms, visits, waiting, sending), work, users.audit()


def measure_baseline() -> float:
    """Return the requests per second of "hello world" on two gunicorn workers. Requires ``wrk``."""
    wrk = find_program("wrk")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        arguments = f"-m gunicorn -w 2 -b fd://{listener.fileno()} --no-control-socket --log-level warning"
        command = [sys.executable, *arguments.split(), "tests.bench.baseline_app:hello()"]
        url = f"http://127.0.0.1:{listener.getsockname()[1]}/"
        with subprocess.Popen(command, cwd=ROOT, pass_fds=[listener.fileno()]) as server:
            try:
                urlopen(url, timeout=120).close()  # Wait until it has started.
                for seconds in (2, 3):  # The first run is a warm-up.
                    output = subprocess.check_output([wrk, "-t1", "-c8", f"-d{seconds}", url], text=True)
            finally:
                server.terminate()
    return float(output.partition("Requests/sec:")[2].split()[0])


# --- Verification under hostile load ---


def verify_page(
    users: SimulatedUsers, seconds: float, *, slow: int, flood: int
) -> tuple[ResponseTimes, Counter[int]]:
    """Time repeated loads of ``/verify``. Also return the status counts of the sign-in flood.

    Meanwhile *slow* connections send one byte per second, and *flood* clients guess passwords as fast as they
    can.
    """
    stop, statuses = threading.Event(), Counter[int]()
    topology = users.topology

    def guess(number: int) -> None:
        browser = SocketClient(topology.url, topology.trust)
        while not stop.is_set():
            page = browser.get("/sign-in")
            fields = {
                **hidden_fields(page.text),
                "email": f"nobody{number}@faults.example",
                "password": "x" * 12,
            }
            statuses[browser.post("/sign-in", fields).status] += 1

    with ExitStack() as stack:
        connections = [stack.enter_context(_open_connection(topology)) for _ in range(slow)]
        threads = [threading.Thread(target=_trickle, args=(connections, stop), daemon=True)]
        threads += [threading.Thread(target=guess, args=(index,), daemon=True) for index in range(flood)]
        for thread in threads:
            thread.start()
        visitor, times = SocketClient(topology.url, topology.trust), []
        started = time.monotonic()
        while (now := time.monotonic()) < started + seconds:
            assert visitor.get("/verify").status == 200
            times.append(time.monotonic() - now)
            time.sleep(0.05)
        if flood:
            wait_until("password guessing to be rate limited", lambda: statuses[429] > 0)
        stop.set()
        for thread in threads:
            thread.join(60)
    return ResponseTimes(seconds, times), statuses


def _open_connection(topology: Topology) -> ssl.SSLSocket:
    plain = socket.create_connection(("localhost", topology.ports["proxy"]), 30)
    return topology.trust.wrap_socket(plain, server_hostname="localhost")


def _trickle(connections: Sequence[ssl.SSLSocket], stop: threading.Event) -> None:
    """Send an endless request on each connection, dropping those that the server closes."""
    still_open = list(connections)
    for byte in b"GET /verify HTTP/1.1\r\nHost: localhost\r\nX-Slow: " + b"x" * 100_000:
        for connection in list(still_open):
            try:
                connection.send(bytes([byte]))
            except OSError:
                still_open.remove(connection)
        if stop.wait(1):
            return


def main() -> int:
    """Run both tests and print the results. Return 1 if a goal is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clients", type=int, default=16)
    parser.add_argument("--seconds", type=float, default=30)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the child processes on SIGTERM too.
    with portal(options.clients) as users:
        baseline = measure_baseline()
        print(f"Flask’s “hello” on this machine: {baseline:.0f}/s", flush=True)
        result, work, audit = sign_offs(users, options.seconds)
        print(f"{options.clients} people at once\n{result}\n{work}\n{audit}", flush=True)
        unloaded, _ = verify_page(users, options.seconds / 3, slow=0, flood=0)
        print(f"/verify: {unloaded}", flush=True)
        under_attack, statuses = verify_page(users, options.seconds, slow=200, flood=8)
        print(
            f"/verify with 200 slow connections and 8 guessing passwords ({dict(statuses)}): {under_attack}"
        )
    goals = {
        "no error": not work.again,
        "nothing lost or duplicated": audit.is_clean,
        "/verify within a second at p95": under_attack.ms(0.95) < 1000,
    }
    for goal, is_met in goals.items():
        print(f"{'met' if is_met else 'MISSED':7} {goal}")
    return 0 if all(goals.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
