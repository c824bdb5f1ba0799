"""Decide which nightly backups to delete.

A backup's name starts with a hash of the installation's id, so installations that share a folder never delete
each other's backups. An installation that was restored from a backup has a new id, and leaves those of the
original alone. A backup from the period that a recovery lost is never deleted.

After a recovery in place, backups on the data's disk that are older than the restored data are deleted.
"""

import logging
import re
from collections.abc import Collection
from datetime import datetime
from hashlib import sha256
from pathlib import Path

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.audit.commitment import format_entry_time
from portal.audit.recovery import Recovery, list_recoveries
from portal.core.actor import Actor
from portal.ops.backup.ownership import RESTORED_LOG_KIND
from portal.ops.system.records import Record


def format_prefix(installation_id: str) -> str:
    """Return the start of the names of an installation's nightly backups."""
    return f"rensho-{sha256(installation_id.encode()).hexdigest()[:12]}"


def delete_old_backups(
    newest: Path, actor: Actor, *, keep: int, shares_disk: bool, previous: Record | None
) -> None:
    """Leave *keep* backups. *newest* is always one of them, even if the clock was set back.

    On the data's disk, also delete those that are older than the data that a recovery in place restored.
    *previous* is the record of the nightly backup before *newest*.
    """
    prefixes = {newest.stem.rpartition("-")[0]}
    recoveries = db.read(list_recoveries, actor)
    gaps = [db.read(_get_gap, actor, recovery, previous) for recovery in recoveries]
    old = sorted(_find_deletable(newest, prefixes, gaps), reverse=True)[keep - 1 :]
    if gaps and shares_disk:
        # Until a backup is restored, the id is the log's key, which each recovery replaces.
        if not db.read(log.list_log_entries, actor, kind=RESTORED_LOG_KIND, limit=1):
            prefixes |= {format_prefix(vkey) for recovery in recoveries for vkey in recovery.former[0].vkeys}
        old += [path for path, at in _find_deletable(newest, prefixes, gaps).items() if at <= gaps[-1][0]]
    for path in old:
        try:
            path.unlink(missing_ok=True)
        except OSError:  # The new backup is good; write-once storage rejects every deletion.
            logging.getLogger(__name__).warning(
                "The old backup %s could not be deleted.", path, exc_info=True
            )


def _get_gap(
    session: Session, actor: Actor, recovery: Recovery, previous: Record | None
) -> tuple[datetime, datetime]:
    """Return the times between which a backup may hold data that *recovery* lost."""
    start, end = recovery.backup_at, recovery.at.replace(microsecond=0)  # File names have whole seconds.
    last = log.get_log_entry(session, actor, position=recovery.restored_entries - 1)
    # A hold dates the data by its last log entry, which may be months old. Nothing is backed up during a
    # hold, so the restored data is at least as recent as the last backup that it has a record of.
    if previous and previous.at < end and last and format_entry_time(last.at) == format_entry_time(start):
        start = max(start, previous.at)
    return start, end


def _find_deletable(
    newest: Path, prefixes: Collection[str], gaps: Collection[tuple[datetime, datetime]]
) -> dict[Path, datetime]:
    """Return the time of each other backup beside *newest* that has one of *prefixes* and is in no gap."""
    pattern = re.compile(r"(.+)-(\d{8}T\d{6}Z)\.rensho")
    times = {
        path: datetime.fromisoformat(match[2])
        for path in newest.parent.iterdir()
        if path != newest and (match := pattern.fullmatch(path.name)) and match[1] in prefixes
    }
    return {path: at for path, at in times.items() if not any(start < at < end for start, end in gaps)}
