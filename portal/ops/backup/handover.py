"""Hand a new installation over from ``rensho up`` to a restore, and its files back afterwards.

A hosting platform offers a console only while ``rensho up`` is alive, but a server with the discarded keys
must not touch the restored data. The server therefore holds a lock, and a restore asks for it by taking a
second one. Both are on key files, which exist even on a read-only node. The data folder's own lock belongs to
the SQLite write queue.

A backup from the setup page is restored by ``rensho up`` itself. Its passphrase comes through a pipe, so that
it is never on disk.
"""

import fcntl
import json
import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Final

from portal.config.settings import Settings

_PIPE_VARIABLE: Final = "_RENSHO_UPLOAD_PIPE"


@dataclass(frozen=True)
class Upload:
    """A request to restore the uploaded backup. ``language`` is that of the progress page."""

    passphrase: str = field(repr=False)
    language: str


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


@contextmanager
def accept_uploads() -> Iterator[int]:
    """Let a web server that is started in the block call `send_upload`. Yield the pipe to receive from."""
    reader, writer = os.pipe()
    os.set_blocking(reader, False)
    os.set_inheritable(writer, True)
    os.environ[_PIPE_VARIABLE] = str(writer)
    try:
        yield reader
    finally:
        del os.environ[_PIPE_VARIABLE]
        os.close(reader)
        os.close(writer)


def can_send_upload() -> bool:
    """Return whether ``rensho up`` started this web server."""
    return _PIPE_VARIABLE in os.environ


def send_upload(upload: Upload) -> None:
    """Ask ``rensho up`` to stop serving and restore the uploaded backup."""
    os.write(int(os.environ[_PIPE_VARIABLE]), json.dumps(asdict(upload)).encode())


def receive_upload(pipe: int) -> Upload | None:
    """Return the request that is waiting in *pipe*, if any."""
    try:
        return Upload(**json.loads(os.read(pipe, 1 << 16)))
    except BlockingIOError:
        return None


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
