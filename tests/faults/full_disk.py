"""``python -m tests.faults.full_disk``: fill the disk while eight users sign, then free it.

The database, files, keys and logs are on a small separate file system. Mounting it requires root.
"""

import argparse
import errno
import logging
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from deploy.loopback import Topology, find_program, wait_until
from tests.faults.workload import NODES, AcknowledgedWork, SimulatedUsers, WorkloadAudit


@contextmanager
def small_disk() -> Iterator[Path]:
    """Mount a 300 MB file system. Raises `subprocess.CalledProcessError` if that is not permitted."""
    with tempfile.TemporaryDirectory(prefix="rensho-") as name:
        subprocess.run([find_program("mount"), "-t", "tmpfs", "-o", "size=300m", "tmpfs", name], check=True)
        try:
            yield Path(name)
        finally:
            subprocess.run([find_program("umount"), "--lazy", name], check=True)


def can_mount_disk() -> bool:
    """Return True if mounting is permitted. In a container, even root often may not."""
    try:
        with small_disk():
            return True
    except OSError, subprocess.CalledProcessError:
        return False


@contextmanager
def fill_disk(disk: Path) -> Iterator[None]:
    """Fill all free space on *disk* until the block exits."""
    with tempfile.TemporaryFile(dir=disk, buffering=0) as ballast:
        try:
            while ballast.write(bytes(1 << 20)):
                pass
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
        yield


def run_full_disk(database: str, times: int) -> tuple[int, AcknowledgedWork, WorkloadAudit]:
    """Return the number of sign-offs rejected for lack of space, the acknowledged work and its audit."""
    settings = {"RENSHO_LOG": "json", "RENSHO_METRICS_TOKEN": "t" * 40}  # These also write to the disk.
    with (
        small_disk() as disk,
        SimulatedUsers.start(
            Topology(disk, NODES, database, apart=False, settings=settings), companies=8, letters=2
        ) as users,
    ):
        topology, rejected = users.topology, 0
        with users.working(pause=0.3, between_letters=None) as work:
            users.await_everybody()
            read, processes = users.reader(), topology.living()
            for _ in range(times):
                if database == "postgres":
                    # PostgreSQL stops if it cannot create a file for its write-ahead log, so start one now.
                    topology.sql("SELECT pg_switch_wal(); CHECKPOINT")
                with fill_disk(disk):
                    users.issue_the_rest()
                    rejected += users.await_refusals("storage is full")
                    read()
                users.await_everybody()
                wait_until("the portal", topology.answers)
                users.await_the_worker()
            assert topology.living() == processes, "a process has died"
        users.stop_nodes()
        return rejected, work, users.audit()


def main() -> int:
    """Run the test and print the results. Return 1 if anything was lost or duplicated."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--database", choices=("sqlite", "postgres"), default="sqlite")
    parser.add_argument("--times", type=int, default=5)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the child processes on SIGTERM too.
    logging.getLogger("portal.db").setLevel(logging.CRITICAL)  # Disk-full errors are expected here.
    rejected, work, audit = run_full_disk(options.database, options.times)
    print(
        f"full {options.times} times on {options.database}: {rejected} sign-offs rejected clearly; pages and verification "
        f"kept working; no process restarted\n{work}\n{audit}"
    )
    return 0 if audit.is_clean else 1


if __name__ == "__main__":
    sys.exit(main())
