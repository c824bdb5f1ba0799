"""The database's machine is lost in the midst of a vote, and its standby takes over: ``python -m tests.faults.failover``.

Before that the standby itself is lost with its disk, and made anew: meanwhile nothing is saved, and all can be read.
With ``--silent`` the primary does not even hang up, as when the power fails; that needs what `hosts` needs.
"""

import argparse
import logging
import signal
import sys
import tempfile
import time
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path

from deploy.loopback import Topology, wait
from tests.faults.coalition import assemble, at_a_node
from tests.faults.hosts import NODES, Hosts
from tests.faults.workload import Count, People, Work, count, finish, in_inboxes

LONGEST = 15.0
"""Seconds after the promotion within which everybody has to be heard again."""


@dataclass(frozen=True)
class Outage:
    """Without the standby: how many were *refused*, and the seconds for *reading*. Seconds *away* after the promotion."""

    refused: int
    reading: float
    away: float

    def __str__(self) -> str:
        return (
            f"without the standby {self.refused} sign-offs were refused in words; three pages and the check of a "
            f"letter took {self.reading:.1f} s\neverybody had signed again {self.away:.1f} s after the promotion"
        )


def lose_the_standby(people: People) -> tuple[int, float]:
    """How many were refused while it was gone, and for how many seconds somebody read meanwhile."""
    topology, read = people.topology, people.reader()
    topology.kill("standby")
    refused, seconds = people.await_refusals("second copy"), read()
    wait("the alarm", lambda: not topology.answers())
    (topology.folder / "standby" / "copied.whole").unlink()
    topology.start_standby()
    people.await_everybody()
    return refused, seconds


def campaign(letters: int, *, silent: bool = False, noticed: float = 1.0) -> tuple[Outage, Work, Count]:
    """How it went; the work; what of it is there. *noticed*: seconds until somebody promotes the standby."""
    with (
        tempfile.TemporaryDirectory(prefix="rensho-") as name,
        Hosts(Path(name), {"primary": "data"}, "pair") if silent else Topology(Path(name), NODES) as topology,
        at_a_node(topology) as app,
    ):
        coalition = assemble(app.extensions["rensho-house"], companies=8, letters=letters)
        people = People(topology, app, coalition)
        with people.working(pause=0.3, between_letters=None) as work:
            people.await_everybody()
            refused, reading = lose_the_standby(people)
            people.issue_the_rest()
            time.sleep(0.3)  # a letter is under way
            with topology.cut("data") if isinstance(topology, Hosts) else nullcontext():
                topology.kill("primary")
                time.sleep(noticed)
                topology.promote()
                away = people.await_everybody()
            wait("the portal", topology.answers, 90)
            people.await_the_worker()
        for node in NODES:
            topology.kill(node)
        finish(app)
        return Outage(refused, reading, away), work, count(app, coalition, work, in_inboxes(topology.folder))


def main() -> int:
    """Run it as often as asked and print what came of it; 1 where anything was lost, doubled, or away too long."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--times", type=int, default=5)
    parser.add_argument("--letters", type=int, default=5)
    parser.add_argument("--silent", action="store_true")
    given = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that all that was started ends with it
    logging.getLogger("portal.db").setLevel(logging.ERROR)  # that the database is gone is what is tried
    fine = True
    for _ in range(given.times):
        outage, work, found = campaign(given.letters, silent=given.silent)
        print(outage, work, found, sep="\n", flush=True)
        fine &= found.is_clean and outage.away <= LONGEST
    return 0 if fine else 1


if __name__ == "__main__":
    sys.exit(main())
