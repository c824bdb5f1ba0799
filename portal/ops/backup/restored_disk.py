"""Notice that the disk may have gone back in time, and take an administrator's answer.

`portal.audit.hold` describes what waits meanwhile. After a Yes, `recovery.recover_in_place` ends the hold.
An interrupted recovery is resumed.

On a restored disk, ``checkpoint.last`` goes back too, and the only remaining sign looks the same as a power
cut, so a person must decide. If the disk was restored, the old key signs the entries from before the hold,
which the lost history shares.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.audit.hold import Hold, find_hold, is_recovery_due, store_hold
from portal.audit.public_log import list_public_entries
from portal.config.settings import Settings
from portal.core.actor import Actor, require_permission, step_up_binding, system_actor
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.identity import cleanup
from portal.jobs.registry import throttle_check
from portal.letters import embargo
from portal.members.registry.service import find_association
from portal.ops.backup.running_mark import read_mark, remove_mark, write_mark

BINDING: Final = "recover"
"""Step-up binding label."""
DENIED_LOG_KIND: Final = "ops:rollback:denied"
LOG_SUBJECT: Final = "installation"
_MAX_GAP: Final = timedelta(minutes=15)
"""The longest time between the last mark and a start that is taken for an ordinary restart."""
_LOCK: Final = "ops:hold"


@contextmanager
def watch_disk(settings: Settings) -> Iterator[Callable[[Actor], object]]:
    """On SQLite, start a hold if one is needed, and mark the portal as running until the block ends.

    Yield a function to poll, which renews the mark and returns whether a recovery is due.
    """
    if not db.get_database().is_sqlite:
        yield lambda _actor: False
        return

    def renew(actor: Actor) -> bool:
        write_mark(settings, actor.at)
        return False

    started = system_actor(datetime.now(UTC))
    hold_if_interrupted(settings, started)
    renew_if_due = throttle_check(timedelta(minutes=1), renew)
    renew_if_due(started)
    try:
        yield throttle_check(
            timedelta(seconds=1), lambda actor: renew_if_due(actor) or db.fetch(is_recovery_due)
        )
    finally:
        remove_mark(settings)


def hold_if_interrupted(settings: Settings, actor: Actor) -> None:
    """Start a hold if a public portal was last marked as running long ago. Call it before any worker runs."""
    marked_at = read_mark(settings)
    if (
        marked_at
        and actor.at - marked_at > _MAX_GAP
        and not (settings.local or settings.demo or settings.rehearsal)
    ):
        db.run(_start_hold, actor)


def _start_hold(session: Session, actor: Actor) -> None:
    if find_hold(session) or not find_association(session, actor):
        return
    (last,) = list_public_entries(session, actor, limit=1)
    store_hold(session, Hold(log.get_log_size(session), last.at))
    # The copy may have revived sessions that had ended, so the administrator must sign in again.
    cleanup.revoke_all_sessions(session, actor)


def deny_rollback(session: Session, actor: Actor) -> None:
    """End the hold, because the disk was not restored. Raises `Conflict` if a recovery has been confirmed."""
    require_permission(actor, Permission.association_edit)
    db.acquire_advisory_lock(session, _LOCK)
    if (hold := find_hold(session)) is None:
        return
    if hold.is_confirmed:
        raise Conflict(msg("An administrator has already started the recovery."))
    store_hold(session, None)
    embargo.requeue_publications(session, actor)
    log.append(session, actor, DENIED_LOG_KIND, LOG_SUBJECT, {})


def confirm_rollback(session: Session, actor: Actor, *, data_at: datetime | None = None) -> None:
    """Make a recovery due. Requires step-up.

    Without a hold, *data_at* must be the time that the data went back to, or this raises `ValidationError`.
    """
    require_permission(actor, Permission.association_govern, binding=step_up_binding(BINDING))
    db.acquire_advisory_lock(session, _LOCK)
    if (hold := find_hold(session)) is None:
        if data_at is None or data_at > actor.at:
            message = msg("Enter the past date and time that the disk was restored to.")
            raise ValidationError([FieldError("data_at", message)])
        checkpoint = log.get_latest_checkpoint(session)
        hold = Hold(checkpoint.size if checkpoint else 0, data_at)
    store_hold(session, replace(hold, is_confirmed=True))
    log.append(session, actor, "ops:rollback:confirmed", LOG_SUBJECT, {})
