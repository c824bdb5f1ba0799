"""Back up a running installation to a single file.

The order of steps keeps the backup consistent. First a checkpoint is signed, which covers everything
acknowledged so far. Then the database is read from one snapshot. The files are copied last; each was stored
before the row that refers to it.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.letters.installation import Installation
from portal.lib.storage.store import FileStore
from portal.ops.backup import dump, key_encryption
from portal.ops.backup.archive import Writer, written
from portal.ops.backup.file_refs import named, registered


@dataclass(frozen=True)
class Written:
    """The contents of a backup. ``missing`` lists required files that were absent or damaged."""

    entries: int
    rows: int
    files: int
    missing: tuple[str, ...]


def write(path: Path, act: Actor, *, house: Installation, passphrase: str | None = None) -> Written:
    """Write a backup to *path*. The keys are included, encrypted, only if *passphrase* is given.

    *path* is left unchanged unless the backup succeeds. Raises `PortalError` or `OSError`.
    """
    checkpoint = db.run(log.sign_checkpoint, act, key=house.log_key)
    keys = None if passphrase is None else key_encryption.seal(_keys(house, checkpoint.text), passphrase)
    with (
        written(path) as (writer, manifest),
        dump.snapshot(db.current()) as connection,
        Session(connection) as session,
    ):
        rows = {
            name: writer.lines(f"tables/{name}.jsonl", dump.lines(connection, name)) - 1
            for name in dump.names(connection)
        }
        required = registered(session)
        stored = named(session, act, where=db.KEPT) & frozenset(house.files.digests())
        missing = tuple(_files(writer, "files", house.files, stored | required))
        temporary = named(session, act, where=db.PASSING) & frozenset(house.passing.digests())
        # A temporary file may expire during the backup.
        gone = frozenset(_files(writer, "passing", house.passing, temporary))
        if keys is not None:
            writer.data("keys", keys)
        salt = os.urandom(16)
        entries = log.size(session)
        manifest |= {
            "made_at": act.at.isoformat(),
            "revision": dump.revision(connection),
            "log": {"entries": entries, "root": log.root(session).hex(), "key": house.log_key.vkey},
            "checkpoint": checkpoint.text,
            "rows": rows,
            "missing": missing,
            "secret": {
                "salt": salt.hex(),
                "fingerprint": key_encryption.fingerprint(house.settings.secret_key, salt),
            },
        }
    files = len(stored | required) - len(missing) + len(temporary - gone)
    return Written(entries, sum(rows.values()), files, missing)


def _keys(house: Installation, checkpoint: str) -> dict[str, bytes]:
    """Return the files of the key directory, with the backup's checkpoint as the last signed one."""
    key_files = {path.name: path.read_bytes() for path in house.settings.keys_dir.iterdir() if path.is_file()}
    return key_files | {"checkpoint.last": checkpoint.encode(), "secret": house.settings.secret_key.encode()}


def _files(writer: Writer, folder: str, store: FileStore, digests: frozenset[str]) -> Iterator[str]:
    """Copy the files into the backup, and yield the digests of those that cannot be read."""
    for digest in sorted(digests):
        try:
            writer.data(f"{folder}/{digest.removeprefix('sha256:')}", store.get(digest))
        except NotFound:
            yield digest
