"""Everything of an installation into one file, while it runs.

The order makes it whole: first a checkpoint is signed, so that all that was acknowledged until then is
under a signature; then the database is read as it is at one moment; then come the files, each of which was
there before the row that names it.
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
    """What a backup holds. ``missing``: files that should be there, and are not or are damaged."""

    entries: int
    rows: int
    files: int
    missing: tuple[str, ...]


def write(path: Path, act: Actor, *, house: Installation, passphrase: str | None = None) -> Written:
    """Write the backup to *path*; the keys are in it only with a *passphrase*, which seals them.

    Nothing is at *path* (or what was there before) unless all went well. Raises `Refused`, `OSError`.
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
        must = registered(session)
        kept = named(session, act, where=db.KEPT) & frozenset(house.files.digests())
        missing = tuple(_files(writer, "files", house.files, kept | must))
        passing = named(session, act, where=db.PASSING) & frozenset(house.passing.digests())
        # One whose days are over may go meanwhile.
        gone = frozenset(_files(writer, "passing", house.passing, passing))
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
    files = len(kept | must) - len(missing) + len(passing - gone)
    return Written(entries, sum(rows.values()), files, missing)


def _keys(house: Installation, checkpoint: str) -> dict[str, bytes]:
    """The folder of the keys; what it remembers of the log is what the backup holds of it."""
    found = {path.name: path.read_bytes() for path in house.settings.keys_dir.iterdir() if path.is_file()}
    return found | {"checkpoint.last": checkpoint.encode(), "secret": house.settings.secret_key.encode()}


def _files(writer: Writer, folder: str, store: FileStore, digests: frozenset[str]) -> Iterator[str]:
    """Write the files, one after the other; the digests of those that cannot be had."""
    for digest in sorted(digests):
        try:
            writer.data(f"{folder}/{digest.removeprefix('sha256:')}", store.get(digest))
        except NotFound:
            yield digest
