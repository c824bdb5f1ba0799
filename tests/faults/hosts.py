"""``python -m tests.faults.hosts``: run on three hosts and cut each off the network in turn.

The hosts are network namespaces on this machine; the proxy and the clients are outside them. Requires root
and ``ip`` (Debian, Ubuntu: iproute2).
"""

import argparse
import logging
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final, Literal, Self

from deploy.loopback import Topology, find_program, wait_until
from tests.faults.workload import NODES, AcknowledgedWork, SimulatedUsers, WorkloadAudit, temporary_folder

HOSTS: Final[Mapping[str, str]] = {
    "web1": "web",
    "web2": "web",
    "worker1": "worker",
    "primary": "data",
    "bucket": "data",
}
"""The host of each process. Other processes run outside the namespaces."""
NETWORKS = ("198.51.100", "203.0.113", "192.0.2")
"""The /24 prefixes to choose from, reserved for documentation by RFC 5737."""


def ip(*arguments: str) -> None:
    """Run ``ip`` with these arguments. Raises `subprocess.CalledProcessError`."""
    subprocess.run([find_program("ip"), *arguments], check=True, capture_output=True)


def _free_network() -> str:
    """Return a prefix that neither this machine nor another run uses."""
    routes = subprocess.run([find_program("ip"), "route"], check=True, capture_output=True, text=True).stdout
    return next(prefix for prefix in NETWORKS if f"{prefix}." not in routes)


def can_create_namespaces() -> bool:
    """Return True if network namespaces can be created. In a container, even root often may not."""
    namespace = f"r{os.getpid()}-may"
    try:
        ip("netns", "add", namespace)
        ip("-n", namespace, "link", "set", "lo", "up")
        ip("netns", "del", namespace)
    except OSError, subprocess.CalledProcessError:
        return False
    return True


class Hosts(Topology):
    """A topology in which the processes named in *hosts* run in separate network namespaces."""

    def __init__(
        self,
        folder: Path,
        hosts: Mapping[str, str] = HOSTS,
        database: Literal["pair", "postgres"] = "postgres",
    ) -> None:
        super().__init__(folder, NODES, database)
        self.hosts, self.mark, self.network = hosts, f"r{os.getpid()}", _free_network()
        self.numbers = {name: number for number, name in enumerate(sorted(set(hosts.values())), start=2)}

    def at(self, name: str) -> str:
        """Return the IP address of the process's host."""
        return f"{self.network}.{self.numbers[self.hosts[name]]}" if name in self.hosts else super().at(name)

    def within(self, name: str) -> Sequence[str]:
        """Return the command prefix that starts a process in its host's namespace."""
        if name not in self.hosts:
            return ()
        prefix = (find_program("ip"), "netns", "exec", f"{self.mark}-{self.hosts[name]}")
        if name == "primary" and (owner := self.owner):
            return (*prefix, find_program("setpriv"), f"--reuid={owner}", "--clear-groups")
        return prefix

    def __enter__(self) -> Self:
        """Create the network, then start all processes."""
        self._end.callback(self._remove_network)
        try:
            self._create_network()
        except BaseException:
            self._end.close()
            raise
        return super().__enter__()

    def _create_network(self) -> None:
        ip("link", "add", self.mark, "type", "bridge")
        ip("addr", "add", f"{self.network}.1/24", "dev", self.mark)
        ip("link", "set", self.mark, "up")
        for host, number in self.numbers.items():
            namespace = f"{self.mark}-{host}"
            ip("netns", "add", namespace)
            ip("link", "add", self._cable(host), "type", "veth", "peer", "name", "eth0", "netns", namespace)
            ip("link", "set", self._cable(host), "master", self.mark, "up")
            ip("-n", namespace, "addr", "add", f"{self.network}.{number}/24", "dev", "eth0")
            ip("-n", namespace, "link", "set", "eth0", "up")
            ip("-n", namespace, "link", "set", "lo", "up")

    def _cable(self, host: str) -> str:
        return f"{self.mark}{host[0]}{self.numbers[host]}"

    def _remove_network(self) -> None:
        for host in self.numbers:
            subprocess.run(
                [find_program("ip"), "netns", "del", f"{self.mark}-{host}"], check=False, capture_output=True
            )
        subprocess.run([find_program("ip"), "link", "del", self.mark], check=False, capture_output=True)

    @contextmanager
    def cut(self, host: str) -> Iterator[None]:
        """Disconnect a host until the block exits."""
        ip("link", "set", self._cable(host), "down")
        try:
            yield
        finally:
            ip("link", "set", self._cable(host), "up")


def run_partitions(
    cuts: int, *, seconds: float, letters: int
) -> tuple[list[str], AcknowledgedWork, WorkloadAudit]:
    """Cause network partitions of up to *seconds*. Return them, the acknowledged work and its audit."""
    rng = random.Random(0)
    with (
        temporary_folder() as folder,
        SimulatedUsers.start(Hosts(folder), companies=8, letters=letters) as users,
    ):
        topology, partitions = users.topology, list[str]()
        with users.working(pause=0.05) as work:
            wait_until("the first sign-offs", lambda: len(work.signed) >= 8)
            for number in range(cuts):
                host = sorted(topology.numbers)[number % 3]
                length = rng.uniform(0.3, 1) * seconds
                with topology.cut(host):
                    time.sleep(length)
                partitions.append(f"{host} {length:.0f} s")
                partitions[-1] += f" (everybody had signed {users.await_everybody():.1f} s later)"
                wait_until("the portal", topology.answers, 90)
                users.await_staff()
                users.await_the_worker()
        users.stop_nodes()
        return partitions, work, users.audit()


def main() -> int:
    """Run the test and print the results. Return 1 if anything was lost or duplicated."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cuts", type=int, default=30)
    parser.add_argument("--seconds", type=float, default=40)
    parser.add_argument("--letters", type=int, default=10)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the child processes on SIGTERM too.
    logging.getLogger("portal.db").setLevel(logging.ERROR)  # Database outages are expected here.
    partitions, work, audit = run_partitions(options.cuts, seconds=options.seconds, letters=options.letters)
    print(f"{len(partitions)} partitions: {', '.join(partitions)}\n{work}\n{audit}")
    return 0 if audit.is_clean else 1


if __name__ == "__main__":
    sys.exit(main())
