"""Copy the newest signed checkpoint to the backup folder.

After the data is lost, the copy shows how far the log had grown since the last backup.

The copy follows the log within seconds.
"""

import logging
from datetime import timedelta
from hashlib import sha256
from pathlib import Path
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log, merkle
from portal.audit.keys import LogKey
from portal.audit.signed_note import Checkpoint, NoteError, verify_checkpoint
from portal.core.actor import Actor
from portal.core.errors import PortalError
from portal.core.files import write_file_atomically
from portal.core.i18n.messages import msg
from portal.ops.backup.schedule import describe_failure
from portal.ops.system import records
from portal.ops.system.records import Operation

logger = logging.getLogger(__name__)

CHECKPOINT_FILE: Final = "checkpoint.last"
RETRY_DELAY: Final = timedelta(minutes=1)


def is_copy_due(folder: Path, actor: Actor) -> bool:
    """Return True if the copy is out of date, or it is time to retry after a failure."""
    failure = db.read(records.get_records, actor).get(Operation.checkpoint_failure)
    if failure is not None:
        return abs(actor.at - failure.at) >= RETRY_DELAY
    latest = db.fetch(log.get_latest_checkpoint)
    try:
        return latest is not None and (folder / CHECKPOINT_FILE).read_bytes() != latest.text.encode()
    except OSError:
        return True


def copy_checkpoint(key: LogKey, folder: Path, actor: Actor) -> None:
    """Bring the copy in *folder* up to date. A failure is logged and recorded, not raised."""
    if not is_copy_due(folder, actor):
        return
    try:
        _write_copy(key, folder / CHECKPOINT_FILE, actor)
    except (OSError, PortalError) as error:
        logger.exception("The checkpoint could not be copied to the backup folder.")
        db.run(records.save_record, actor, Operation.checkpoint_failure, describe_failure(error))
    else:
        if Operation.checkpoint_failure in db.read(records.get_records, actor):
            db.run(records.delete_record, actor, Operation.checkpoint_failure)


def _write_copy(key: LogKey, path: Path, actor: Actor) -> None:
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    if path.exists():
        previous = path.read_bytes()
        try:
            checkpoint = verify_checkpoint(previous.decode(errors="replace"), *key.verifiers)
        except NoteError:
            # It belongs to another log, such as the one that was lost, and may be its only trace.
            archive_path = path.with_name(f"checkpoint.{sha256(previous).hexdigest()[:12]}.old")
            write_file_atomically(archive_path, previous, 0o600, replace=True)
        else:
            db.read(_require_extension, actor, checkpoint)
    # Read it last, so that it is at least as new as the one that it replaces.
    if latest := db.fetch(log.get_latest_checkpoint):
        write_file_atomically(path, latest.text.encode(), 0o600, replace=True)


def _require_extension(session: Session, _actor: Actor, old: Checkpoint) -> None:
    """Raise `PortalError` unless the log extends *old*, as it does not after restoring an older backup."""
    size = log.get_log_size(session)
    if old.size == 0:
        return
    if old.size > size or not merkle.verify_consistency(
        old.size,
        size,
        old.root,
        log.get_root_hash(session, size),
        log.build_consistency_proof(session, old.size, size),
    ):
        raise PortalError(
            msg(
                "The folder contains a checkpoint that this log does not match. The database may have been "
                "restored from an older backup."
            )
        )
