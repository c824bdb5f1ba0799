"""Processes killed at random moments while eight people sign: ``python -m tests.faults.kill --kills 500 --database sqlite``."""

import argparse
import os
import random
import signal
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

from deploy.loopback import Topology, children, wait
from tests.faults.coalition import assemble, at_a_node
from tests.faults.workload import PATIENCE, Count, People, Work, count, finish, mail_server

CLIENTS = 8
NODES = ("web1", "web2", "worker1")


def strike(topology: Topology, work: Work, kills: int, dice: random.Random) -> Counter[str]:
    """Kill *kills* times a node, or one of a web node's processes; by name.

    Only what has got as far as working is killed, and only while sign-offs are acknowledged: to kill a
    process that still loads the program shows nothing.
    """
    done: Counter[str] = Counter()
    while done.total() < kills:
        ended = [name for name in NODES if topology.processes[name].poll() is not None]
        assert not ended, f"{ended} ended without being killed, after {done.total()} kills"
        before = len(work.signed)
        wait("a sign-off", lambda before=before: len(work.signed) > before, PATIENCE)
        time.sleep(dice.uniform(0, 0.5))
        (name,) = dice.choices(NODES, weights=(2, 2, 1))
        pid = topology.processes[name].pid
        at_work = [one for one in (children(pid) if name.startswith("web") else [pid]) if _has_threads(one)]
        if not at_work:
            continue
        if name.startswith("web") and dice.random() < 0.9:  # its master starts another
            os.kill(dice.choice(at_work), signal.SIGKILL)
            done[f"a process of {name}"] += 1
        else:
            topology.kill(name)
            topology.start(name)
            done[name] += 1
    return done


def _has_threads(pid: int) -> bool:
    """A web process has them from its first request on, a worker once it has begun."""
    try:
        return len(list(Path(f"/proc/{pid}/task").iterdir())) > 1
    except OSError:
        return False


def campaign(database: str, kills: int, *, letters: int, seed: int = 0) -> tuple[Counter[str], Work, Count]:
    """What was killed, what people had acknowledged meanwhile, and what of it is there."""
    with (
        tempfile.TemporaryDirectory(prefix="rensho-") as name,
        mail_server() as (mail, arrived),
        Topology(
            Path(name), NODES, "sqlite" if database == "sqlite" else "postgres", apart=False,
            # With the program loaded in a node's master, a process that is killed is soon at work again.
            settings={"GUNICORN_CMD_ARGS": "--preload", "RENSHO_MAIL": mail, "RENSHO_MAIL_FROM": "a@faults.example"},
        ) as topology,
        at_a_node(topology) as app,
    ):  # fmt: skip
        coalition = assemble(app.extensions["rensho-house"], companies=CLIENTS, letters=letters)
        people = People(topology, app, coalition)
        with people.working(pause=0.05, between_letters=kills / letters / 2) as work:
            wait("the first sign-offs", lambda: len(work.signed) >= CLIENTS)
            killed = strike(topology, work, kills, random.Random(seed))
            wait("the portal", topology.answers, 90)
            people.await_the_worker()
        for node in NODES:
            topology.kill(node)
        finish(app)
        return killed, work, count(app, coalition, work, arrived)


def main() -> int:
    """Run it and print what came of it; 1 where anything was lost or doubled."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=500)
    parser.add_argument("--database", choices=("sqlite", "postgres"), default="sqlite")
    parser.add_argument("--letters", type=int, default=20)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    given = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that all that was started ends with it
    print(f"seed {given.seed}", flush=True)
    killed, work, found = campaign(given.database, given.kills, letters=given.letters, seed=given.seed)
    print(f"{killed.total()} SIGKILLs on {given.database}: {dict(killed)}\n{work}\n{found}")
    return 0 if found.is_clean else 1


if __name__ == "__main__":
    sys.exit(main())
