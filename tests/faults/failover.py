"""``python -m tests.faults.failover``: lose the primary database during a vote, and promote the standby.

First the standby is lost with its disk and rebuilt; meanwhile writes are rejected and reads work. With
``--silent`` the primary does not close its connections, as in a power failure. That option has the same
requirements as `hosts`.
"""

import argparse
import logging
import signal
import sys
import time
from contextlib import nullcontext
from dataclasses import dataclass

from deploy.loopback import Topology, wait_until
from tests.faults.hosts import Hosts
from tests.faults.workload import NODES, AcknowledgedWork, SimulatedUsers, WorkloadAudit, temporary_folder

MAX_DOWNTIME = 15.0
"""Seconds after the promotion within which every signatory must succeed again."""


@dataclass(frozen=True)
class Outage:
    """The effects of an outage.

    Without the standby, *refused* sign-offs were rejected and the reads took *reading* seconds. *away* is the
    downtime in seconds after the promotion.
    """

    refused: int
    reading: float
    away: float

    def __str__(self) -> str:
        return (
            f"without the standby {self.refused} sign-offs were rejected with a clear error; three pages and the check of a "
            f"letter took {self.reading:.1f} s\neverybody had signed again {self.away:.1f} s after the promotion"
        )


def lose_the_standby(users: SimulatedUsers) -> tuple[int, float]:
    """Kill and rebuild the standby. Return the number of rejections and the seconds that reads took."""
    topology, read = users.topology, users.reader()
    topology.kill("standby")
    rejected, seconds = users.await_refusals("because of a database problem"), read()
    wait_until("the alarm", lambda: not topology.answers())
    (topology.folder / "standby" / "copied.whole").unlink()
    topology.start_standby()
    users.await_everybody()
    return rejected, seconds


def run_failover(letters: int, *, silent: bool = False) -> tuple[Outage, AcknowledgedWork, WorkloadAudit]:
    """Run one failover and return the outage, the acknowledged work and the audit of it."""
    with (
        temporary_folder() as folder,
        SimulatedUsers.start(
            Hosts(folder, {"primary": "data"}, "pair") if silent else Topology(folder, NODES),
            companies=8,
            letters=letters,
        ) as users,
    ):
        topology = users.topology
        with users.working(pause=0.3, between_letters=None) as work:
            users.await_everybody()
            rejected, read_seconds = lose_the_standby(users)
            users.issue_the_rest()
            time.sleep(0.3)  # Let staff start issuing a letter.
            with topology.cut("data") if isinstance(topology, Hosts) else nullcontext():
                topology.kill("primary")
                time.sleep(1)  # The failure is not noticed at once.
                topology.promote()
                downtime = users.await_everybody()
            wait_until("the portal", topology.answers, 90)
            users.await_the_worker()
        users.stop_nodes()
        return Outage(rejected, read_seconds, downtime), work, users.audit()


def main() -> int:
    """Run the failovers and print the results. Return 1 on loss, duplicates or excess downtime."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--times", type=int, default=5)
    parser.add_argument("--letters", type=int, default=5)
    parser.add_argument("--silent", action="store_true")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the child processes on SIGTERM too.
    logging.getLogger("portal.db").setLevel(logging.ERROR)  # Database outages are expected here.
    passed = True
    for _ in range(options.times):
        outage, work, audit = run_failover(options.letters, silent=options.silent)
        print(outage, work, audit, sep="\n", flush=True)
        passed &= audit.is_clean and outage.away <= MAX_DOWNTIME
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
