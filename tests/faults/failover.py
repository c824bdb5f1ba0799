"""The database's machine is lost in the midst of a vote, and its standby takes over: ``python -m tests.faults.failover``."""

import argparse
import signal
import sys
import tempfile
import time
from pathlib import Path

from deploy.loopback import Topology, wait
from tests.faults.at_work import Count, People, Work, count, finish
from tests.faults.coalition import assemble, at_a_node

NODES = ("web1", "web2", "worker1")


def campaign(letters: int, *, noticed: float = 1.0) -> tuple[float, Work, Count]:
    """Seconds from the promotion to the first sign-off acknowledged after it; the work; what of it is there.

    *noticed*: seconds until somebody promotes the standby.
    """
    with (
        tempfile.TemporaryDirectory(prefix="rensho-") as name,
        Topology(Path(name), NODES) as topology,
        at_a_node(topology) as app,
    ):
        coalition = assemble(app.extensions["rensho-house"], companies=8, letters=letters)
        people = People(topology, app, coalition)
        with people.working(pause=0.05) as work:
            wait("the first sign-offs", lambda: len(work.signed) >= 16 and work.issued)
            topology.kill("primary")
            time.sleep(noticed)
            topology.promote()
            promoted, before = time.monotonic(), len(work.signed)
            wait("a sign-off", lambda: len(work.signed) > before)
            away = time.monotonic() - promoted
            wait("the portal", topology.answers, 90)
            people.await_the_worker()
        for node in NODES:
            topology.kill(node)
        finish(app)
        return away, work, count(app, coalition, work)


def main() -> int:
    """Run it as often as asked and print what came of it; 1 where anything was lost, doubled, or away too long."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--times", type=int, default=5)
    parser.add_argument("--letters", type=int, default=5)
    given = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that all that was started ends with it
    fine = True
    for _ in range(given.times):
        away, work, found = campaign(given.letters)
        print(f"answers again {away:.1f} s after the promotion\n{work}\n{found}", flush=True)
        fine &= found.is_clean and away <= 15
    return 0 if fine else 1


if __name__ == "__main__":
    sys.exit(main())
