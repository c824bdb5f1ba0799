"""``python -m tests.faults.kill``: kill processes at random moments while companies sign by link and code.

Run it on an idle machine. A killed process's leases are expired at once, instead of after up to four minutes.
"""

import argparse
import os
import random
import signal
import sys
import time
from collections import Counter
from datetime import UTC, datetime
from pathlib import Path

import sqlalchemy as sa
from sqlalchemy.orm import Session

from deploy.loopback import Topology, list_child_pids, wait_until
from portal import db
from portal.core.actor import Actor, system_actor
from portal.jobs.models import Job
from portal.notifications.models import Message, MessageState
from tests.faults.coalition import use_standard_assurance
from tests.faults.signing import LinkSigners, Mailboxes
from tests.faults.workload import (
    NODES,
    RETRY_TIMEOUT,
    AcknowledgedWork,
    WorkloadAudit,
    mail_server,
    temporary_folder,
)


def kill_at_random(
    topology: Topology, work: AcknowledgedWork, kills: int, rng: random.Random
) -> Counter[str]:
    """Kill a node or one of its web workers *kills* times, and return the counts by name.

    Only processes that have started working are killed, and only while sign-offs are being acknowledged.
    Killing a process that is still loading would prove nothing.
    """
    counts, before, started = Counter[str](), 0, time.monotonic()
    while counts.total() < kills and not work.broken:
        ended = [name for name in NODES if topology.processes[name].poll() is not None]
        assert not ended, f"{ended} ended without being killed, after {counts.total()} kills"
        wait_until("a sign-off", lambda before=before: len(work.signed) > before, RETRY_TIMEOUT)
        time.sleep(rng.uniform(0, 0.5))
        (name,) = rng.choices(NODES, weights=(2, 2, 1))
        pid = topology.processes[name].pid
        active = [
            process
            for process in (list_child_pids(pid) if name.startswith("web") else [pid])
            if _has_threads(process)
        ]
        if not active:
            continue
        if name.startswith("web") and rng.random() < 0.9:  # Its master starts a replacement.
            os.kill(rng.choice(active), signal.SIGKILL)
            counts[f"a process of {name}"] += 1
        else:
            topology.kill(name)
            if name.startswith("worker"):
                db.run(_expire_leases, system_actor(datetime.now(UTC)), pid=pid)
            topology.start(name)
            counts[name] += 1
        before = len(work.signed)
        print(f"{time.monotonic() - started:4.0f} s: kill {counts.total()} ({name}); {work}", file=sys.stderr)
    return counts


def _expire_leases(session: Session, actor: Actor, *, pid: int) -> None:
    """Skip the minutes for which the only worker's jobs and email stay leased after its death.

    Otherwise an emailed code would expire in the queue, by design, if the worker is killed repeatedly.
    """
    session.execute(sa.update(Job).where(Job.lease_owner.contains(f":{pid}:")).values(lease_until=actor.at))
    is_leased = sa.and_(Message.state == MessageState.queued, Message.attempts > 0)
    session.execute(sa.update(Message).where(is_leased).values(next_at=actor.at))


def _has_threads(pid: int) -> bool:
    """Return True once a web worker has had a request, or a background worker has started."""
    try:
        return len(list(Path(f"/proc/{pid}/task").iterdir())) > 1
    except OSError:
        return False


def run_kills(
    database: str, kills: int, *, seed: int = 0
) -> tuple[Counter[str], AcknowledgedWork, WorkloadAudit]:
    """Return the kill counts, the acknowledged work and its audit."""
    mailboxes = Mailboxes()
    with temporary_folder() as folder, mail_server(mailboxes.receive) as (mail, arrived):
        # With the application preloaded in the master, a killed worker is replaced quickly.
        settings = {
            "GUNICORN_CMD_ARGS": "--preload",
            "RENSHO_MAIL": mail,
            "RENSHO_MAIL_FROM": "a@faults.example",
        }
        topology = Topology(folder, NODES, database, apart=False, settings=settings)
        with LinkSigners.start(topology, companies=3) as users:
            users.mailboxes = mailboxes
            use_standard_assurance()
            with users.working() as work:
                wait_until("the first letter", lambda: bool(work.issued or work.broken), RETRY_TIMEOUT)
                killed = kill_at_random(topology, work, kills, random.Random(seed))
                wait_until("the portal", topology.answers, 90)
                users.await_the_worker()
            users.stop_nodes()
            return killed, work, users.audit(arrived)


def main() -> int:
    """Run the test and print the results. Return 1 if anything was lost or duplicated."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=100)
    parser.add_argument("--database", choices=("sqlite", "postgres"), default="sqlite")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the child processes on SIGTERM too.
    print(f"seed {options.seed}", flush=True)
    killed, work, audit = run_kills(options.database, options.kills, seed=options.seed)
    print(f"{killed.total()} SIGKILLs on {options.database}: {dict(killed)}\n{work}\n{audit}")
    return 0 if audit.is_clean else 1


if __name__ == "__main__":
    sys.exit(main())
