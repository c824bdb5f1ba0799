"""Hand a new installation over from ``rensho up`` to a restore, and its files back afterwards.

A hosting platform offers a console only while ``rensho up`` is alive, but a server with the discarded keys
must not touch the restored data. The server therefore holds a lock, and a restore asks for it by taking a
second one. Both are on key files, which exist even on a read-only node. The data folder's own lock belongs to
the SQLite write queue.
"""

import fcntl
import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from portal.config import Settings


@contextmanager
def _lock(path: Path, mode: int) -> Iterator[None]:
    with path.open("r+b" if mode == fcntl.LOCK_EX else "rb") as file:  # As NFS requires.
        fcntl.flock(file, mode)
        yield


def hold_server_lock(settings: Settings) -> AbstractContextManager[None]:
    """Make `stop_server` wait until the block ends."""
    return _lock(settings.keys_dir / "log.seed", fcntl.LOCK_SH)


def stop_server(settings: Settings) -> None:
    """Ask any ``rensho up`` on this data folder to stop serving, and wait until it has."""
    with (
        _lock(settings.keys_dir / "log.origin", fcntl.LOCK_EX),
        _lock(settings.keys_dir / "log.seed", fcntl.LOCK_EX),
    ):
        pass


def is_restore_waiting(settings: Settings) -> bool:
    """Return whether another process is in `stop_server`."""
    try:
        with _lock(settings.keys_dir / "log.origin", fcntl.LOCK_SH | fcntl.LOCK_NB):
            return False
    except OSError as error:
        return isinstance(error, BlockingIOError)


def return_files_to_owner(settings: Settings) -> None:
    """As root, give the restored files to the owner of the keys folder, who runs the portal."""
    owner = settings.keys_dir.stat()
    if os.geteuid() == 0 and owner.st_uid != 0:
        for top in (
            settings.keys_dir,
            settings.files_dir,
            settings.temp_files_dir,
            *settings.data_dir.glob("rensho.db*"),
        ):
            for path in filter(Path.exists, (top, *top.rglob("*"))):
                os.lchown(path, owner.st_uid, owner.st_gid)
