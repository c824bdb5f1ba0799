"""The file of a backup: a ZIP archive that any program opens, with a manifest of all that is in it.

``manifest.json`` says what there is, with digests; ``tables/NAME.jsonl`` are the tables (`tables`), under
``files/`` and ``passing/`` are files named by their digest, ``keys`` is sealed by a passphrase (`sealed`).
"""

from __future__ import annotations

import hashlib
import json
import os
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from io import TextIOWrapper
from pathlib import Path
from typing import Any, Final
from zipfile import ZIP_DEFLATED, ZIP_STORED, BadZipFile, ZipFile

from portal.core.errors import PortalError
from portal.core.i18n.messages import msg

FORMAT: Final = "rensho/backup/1"
MANIFEST: Final = "manifest.json"
_PART: Final = 1 << 20


class BadBackup(PortalError):
    """The file is no backup, or not whole any more."""


class Writer:
    """Writes the parts of a backup, each with its digest."""

    def __init__(self, archive: ZipFile) -> None:
        self._archive = archive
        self.digests: dict[str, str] = {}

    def lines(self, name: str, lines: Iterable[str]) -> int:
        """A part of many lines, compressed; how many."""
        digest, count = hashlib.sha256(), 0
        with self._archive.open(name, "w", force_zip64=True) as file:
            for count, line in enumerate(lines, start=1):  # noqa: B007 - what it is at the end
                data = line.encode() + b"\n"
                digest.update(data)
                file.write(data)
        self.digests[name] = "sha256:" + digest.hexdigest()
        return count

    def data(self, name: str, data: bytes) -> None:
        """A part as it is."""
        self._archive.writestr(name, data, ZIP_STORED)  # most are compressed already
        self.digests[name] = "sha256:" + hashlib.sha256(data).hexdigest()


@contextmanager
def written(path: Path) -> Iterator[tuple[Writer, dict[str, Any]]]:
    """A new backup at *path*, seen there once it is whole; what is put into the dictionary is its manifest.

    Only whoever runs this may read it. Of two at once to the same *path* the later stays. Raises `OSError`.
    """
    # A name of its own: another backup may be on its way to the same place.
    handle, name = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name[:99]}.", suffix=".part")
    draft = Path(name)
    manifest: dict[str, Any] = {"format": FORMAT}
    try:
        with os.fdopen(handle, "wb") as file:
            with ZipFile(file, "w", ZIP_DEFLATED, compresslevel=1) as archive:
                writer = Writer(archive)
                yield writer, manifest
                manifest["parts"] = writer.digests
                archive.writestr(MANIFEST, json.dumps(manifest, ensure_ascii=False, indent=1))
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
        folder = os.open(path.parent, os.O_RDONLY)
        try:
            os.fsync(folder)
        finally:
            os.close(folder)
    finally:
        draft.unlink(missing_ok=True)


class Reader:
    """A backup that was found whole."""

    def __init__(self, archive: ZipFile, manifest: Mapping[str, Any]) -> None:
        self._archive, self.manifest = archive, manifest

    def names(self, folder: str) -> list[str]:
        """The parts whose name begins with *folder*, without it."""
        return sorted(name.removeprefix(folder) for name in self.manifest["parts"] if name.startswith(folder))

    def data(self, name: str) -> bytes:
        return self._archive.read(name)

    def lines(self, name: str) -> Iterator[str]:
        with self._archive.open(name) as part:
            yield from TextIOWrapper(part, "utf-8", newline="\n")


@contextmanager
def opened(path: Path) -> Iterator[Reader]:
    """The backup at *path*, all of it read and compared with its manifest. Raises `BadBackup`, `OSError`."""
    try:
        archive = ZipFile(path)
    except BadZipFile as error:
        raise BadBackup(msg("%(path)s is no backup of this portal, or was cut short.", path=path)) from error
    with archive:
        try:
            manifest = json.loads(archive.read(MANIFEST))
            if manifest["format"] != FORMAT:
                raise BadBackup(
                    msg("The backup is of a newer portal (%(format)s); use that.", format=manifest["format"])
                )
            parts = dict(manifest["parts"])
        except (KeyError, TypeError, ValueError, BadZipFile) as error:
            raise BadBackup(
                msg("%(path)s is no backup of this portal, or was cut short.", path=path)
            ) from error
        for name, digest in parts.items():
            if _digest(archive, name) != digest:
                raise BadBackup(msg("The backup is damaged: %(part)s is not what was written.", part=name))
        yield Reader(archive, manifest)


def _digest(archive: ZipFile, name: str) -> str | None:
    digest = hashlib.sha256()
    try:
        with archive.open(name) as part:
            while data := part.read(_PART):
                digest.update(data)
    except (KeyError, BadZipFile, EOFError, OSError, ValueError):
        return None
    except Exception as error:  # zlib.error is no subclass of any of these
        if type(error).__module__ == "zlib":
            return None
        raise
    return "sha256:" + digest.hexdigest()
