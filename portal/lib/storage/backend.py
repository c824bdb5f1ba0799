"""Where bytes are kept under a name: what every kind of place can do, and the folder of this machine."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, Protocol

from portal.core.i18n.messages import LazyMessage, msg


class OutOfReach(OSError):  # noqa: N818 - it reads as what happened
    """The place does not answer, or takes nothing more; nothing was changed.

    Not a `Refused`: the worker tries again what failed by it, and gives up what is refused.
    """

    sentence: Final[LazyMessage] = msg(
        "The files of this portal cannot be reached at the moment, and nothing was changed. "
        "Try again in a few minutes."
    )


@dataclass(frozen=True)
class Kept:
    """A name that is taken, and since when (UTC)."""

    name: str
    since: datetime


class Place(Protocol):
    """Bytes by name; a name is one or several parts with slashes between. All raise `OutOfReach`."""

    def write(self, name: str, data: bytes) -> None:
        """Have *data* under *name*: for good when this returns, and never seen half-written.

        Where as many bytes are there already, they are taken to be these: names are digests.
        """

    def read(self, name: str) -> bytes | None:
        """The bytes; None if there are none."""

    def remove(self, name: str) -> None:
        """Have nothing under *name*."""

    def names(self) -> Iterator[Kept]:
        """Everything there, what lies `below` too, in no particular order."""

    def below(self, name: str) -> Place:
        """The part of this place whose names begin with *name* and a slash."""


@dataclass(frozen=True)
class Folder:
    """A folder of this machine, made with the first file."""

    path: Path

    def write(self, name: str, data: bytes) -> None:
        path = self.path / name
        try:
            _make(path.parent)
            if _size(path) != len(data):
                _write_whole(path, data)
            # Also where the file was there: whoever wrote it may not have come so far yet.
            _sync(path.parent)
            _sync(path.parent.parent)
        except OSError as error:
            raise OutOfReach(f"{path} cannot be written: {error}") from error

    def read(self, name: str) -> bytes | None:
        try:
            return (self.path / name).read_bytes()
        except FileNotFoundError:
            return None
        except OSError as error:
            raise OutOfReach(f"{self.path / name} cannot be read: {error}") from error

    def remove(self, name: str) -> None:
        (self.path / name).unlink(missing_ok=True)

    def names(self) -> Iterator[Kept]:
        for folder, _folders, files in os.walk(self.path):
            for file in files:
                path = Path(folder, file)
                try:
                    since = datetime.fromtimestamp(path.stat().st_mtime, UTC)
                except FileNotFoundError:  # removed meanwhile
                    continue
                yield Kept(path.relative_to(self.path).as_posix(), since)

    def below(self, name: str) -> Folder:
        return Folder(self.path / name)


def _size(path: Path) -> int | None:
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return None


def _make(folder: Path) -> None:
    """Make *folder* and those above it; a folder is there for good once the one above it is on disk."""
    if not folder.is_dir():
        _make(folder.parent)
        folder.mkdir(exist_ok=True)
        _sync(folder.parent)


def _write_whole(path: Path, data: bytes) -> None:
    handle, temporary = tempfile.mkstemp(dir=path.parent, prefix=".")
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        Path(temporary).replace(path)
    except BaseException:
        Path(temporary).unlink(missing_ok=True)
        raise


def _sync(folder: Path) -> None:
    handle = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
