"""The system checks, shared by ``rensho doctor`` and the status page.

Quick checks only read a few rows. Full checks write a test file, make connections or read all data.

A check fails if a job keeps failing, the seal is unusable or revoked, a backup has failed, is late or lacks
files, or email cannot be sent. There are warnings about week-old work without a backup, an expiring seal,
backups without keys (the command only), work that has waited 15 minutes (email: an hour), and an email server
with a local base URL, whose links members cannot open.
"""

import shutil
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from functools import partial
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import integrity, log
from portal.audit.hold import HOLD_MESSAGE, find_hold
from portal.audit.public_log import list_public_entries
from portal.audit.recovery import find_recovery_since
from portal.config.settings import Settings
from portal.core.actor import Actor
from portal.core.extras import READINGS
from portal.core.i18n.messages import LazyMessage, msg, msg_plural, multilingual_message
from portal.jobs import queue
from portal.letters.installation import Installation
from portal.letters.seal import revocation
from portal.letters.seal.signer import REVOKED, SELF_MADE_NOTICE
from portal.letters.verification import service as verification
from portal.notifications import diagnostics
from portal.notifications.graph.sign_in import describe_failure
from portal.notifications.leases import has_due_message
from portal.notifications.queue_status import get_queue_status
from portal.ops import mail_sign_in
from portal.ops.backup import file_refs, schedule
from portal.ops.backup.restored_disk import DENIED_LOG_KIND, LOG_SUBJECT
from portal.ops.monitoring import health
from portal.ops.system import records
from portal.ops.system.records import Operation, Record
from portal.rehearsal.demo import check_demo_accounts

MAX_WORKER_DELAY: Final = timedelta(minutes=15)
"""How long work may wait before the worker is presumed to have stopped."""
_MIN_FREE_BYTES: Final = 500_000_000
_FULL_HEALTH_CHECKS: Final = frozenset({"files", "log"})
"""``files`` writes a file. ``log`` needs a transaction of its own, which a GET request does not have."""


class Level(StrEnum):
    """The severity of a finding, most severe first. Only an error makes ``rensho doctor`` fail."""

    error = "error"
    warning = "warning"
    passed = "passed"


@dataclass(frozen=True)
class Finding:
    """The result of a check."""

    level: Level
    message: LazyMessage

    @classmethod
    def from_result(cls, is_ok: bool, message: LazyMessage) -> Finding:
        return cls(Level.passed if is_ok else Level.error, message)


def run_quick_checks(installation: Installation, actor: Actor, *, for_operator: bool) -> Iterator[Finding]:
    """Yield the findings of the quick checks. *actor* is the system actor.

    *for_operator* includes advice about the server's variables, and the errors of failing jobs, which may
    contain credentials or anyone's data.
    """
    installation = installation.current()
    names = {check.name for check in health.HEALTH_CHECKS} - _FULL_HEALTH_CHECKS
    yield from _run_health_checks(installation, actor, names)
    if problem := installation.unreadable_settings.get("mail"):  # The seal check reports the other groups.
        yield Finding(Level.error, problem)
    if db.fetch(find_hold):
        yield Finding(Level.error, HOLD_MESSAGE)
    yield from _check_seal_expiry(installation, actor)
    yield from _check_jobs(actor, for_operator=for_operator)
    yield from _check_mail_queue(installation, actor)
    yield from check_worker(installation.settings, actor)
    yield from check_backups(installation.settings, actor)
    if for_operator:
        yield from check_backup_keys(installation.settings, actor)
    yield from check_disk_space(installation.settings)


def check_disk_space(settings: Settings) -> Iterator[Finding]:
    """Warn while there is still space to queue an email. A small disk may be four fifths full."""
    usage = shutil.disk_usage(settings.data_dir)
    if usage.free < min(_MIN_FREE_BYTES, usage.total / 5):
        yield Finding(
            Level.warning,
            msg(
                "The server’s disk has %(size)s MB left. Enlarge it or free some space: nobody can sign once "
                "it is full.",
                size=usage.free // 1_000_000,
            ),
        )


def run_full_checks(installation: Installation, actor: Actor) -> Iterator[Finding]:
    """Yield the findings of the other checks as each finishes; reading all files may take hours."""
    installation = installation.current()
    yield from _run_health_checks(installation, actor, _FULL_HEALTH_CHECKS)
    if installation.settings.mail != "inbox" and "mail" not in installation.unreadable_settings:
        problem = diagnostics.check_mail_server(installation.settings)
        yield Finding.from_result(problem is None, problem or msg("The email server is responding."))
    yield from _check_revocation(installation)
    yield from db.read(_verify_log, actor, installation)
    digests = db.fetch(file_refs.list_required_digests)
    for result in file_refs.verify_stored_files(digests, installation.files):
        yield Finding.from_result(*result)
    if warning := check_demo_accounts(actor):
        yield Finding(Level.warning, warning)
    if not READINGS.is_installed():
        yield Finding(Level.warning, READINGS.install_hint)


def _run_health_checks(installation: Installation, actor: Actor, names: Collection[str]) -> Iterator[Finding]:
    for check in health.HEALTH_CHECKS:
        if check.name in names:
            result = check.find(installation, actor.at)
            yield Finding.from_result(result.good, result.message)


def _check_seal_expiry(installation: Installation, actor: Actor) -> Iterator[Finding]:
    """Warn about an expiring or self-made seal. The ``seal`` health check reports an unusable one."""
    if installation.sealer.problem(actor.at) is None:
        for is_ok, message in verification.check_seal_health(installation, actor.at):
            level = Level.error if message is installation.sealer.limitation else Level.warning
            is_unsuitable = message is SELF_MADE_NOTICE and not installation.settings.local
            yield Finding(Level.passed if is_ok and not is_unsuitable else level, message)


def _check_revocation(installation: Installation) -> Iterator[Finding]:
    sealer = installation.sealer
    if not revocation.has_revocation_source(sealer.certificate_der):
        return
    status = revocation.fetch_status(sealer.certificate_der, sealer.known_issuers, sealer.egress_policy)
    if status.is_revoked:
        yield Finding(Level.error, REVOKED)
    elif status.error is not None:
        yield Finding(
            Level.warning,
            msg(
                "Could not check whether the seal certificate is revoked (%(reason)s). Check that the "
                "portal can reach its certificate authority.",
                reason=status.error,
            ),
        )


def _check_jobs(actor: Actor, *, for_operator: bool) -> Iterator[Finding]:
    failing = db.read(queue.list_failing_jobs, actor)
    if for_operator:
        for job in failing:
            yield Finding(Level.error, msg("A background task is failing: %(job)s", job=job))
    elif failing:
        yield Finding(
            Level.error,
            msg_plural(
                "%(n)s background task is failing. Run “rensho doctor” on the server to see the cause.",
                "%(n)s background tasks are failing. Run “rensho doctor” on the server to see the cause.",
                len(failing),
            ),
        )


def _check_mail_queue(installation: Installation, actor: Actor) -> Iterator[Finding]:
    settings = installation.settings
    if settings.mail == "inbox" and not settings.local:
        yield Finding(
            Level.error,
            msg("No email server is set up, so no emails are sent. Add one in Settings."),
        )
    if warning := diagnostics.check_links(settings):
        yield Finding(Level.warning, warning)
    status = db.read(get_queue_status, actor)
    if status.paused_since is not None:
        reason = status.reason or ""
        advice = describe_failure(reason) if settings.uses_graph else None
        yield Finding(Level.error, msg("Sending emails is paused. %(reason)s", reason=advice or reason))
    elif problem := mail_sign_in.find_problem(settings, db.read(records.get_records, actor)):
        yield Finding(Level.error, problem)


def check_worker(settings: Settings, actor: Actor) -> Iterator[Finding]:
    """Yield a warning if work has waited for so long that the worker has probably stopped."""
    if db.read(_has_overdue_work, actor, is_mail_held=settings.lacks_mail_server):
        yield Finding(Level.warning, msg("Background tasks are overdue. Check that the worker is running."))


def _has_overdue_work(session: Session, actor: Actor, *, is_mail_held: bool) -> bool:
    """Return True if a job, an email or an unsigned log entry has waited for `MAX_WORKER_DELAY`."""
    earlier = replace(actor, at=actor.at - MAX_WORKER_DELAY)
    if queue.get_job_backlog(session, earlier).waiting:
        return True
    # A rate limit can hold back a large batch for longer.
    long_ago = replace(actor, at=actor.at - 4 * MAX_WORKER_DELAY)
    if not is_mail_held and has_due_message(session, long_ago):
        return True
    checkpoint, newest = log.get_latest_checkpoint(session), list_public_entries(session, actor, limit=1)
    is_signed = checkpoint is not None and checkpoint.size >= log.get_log_size(session)
    return bool(newest) and not is_signed and newest[0].at < earlier.at and not find_hold(session)


def _verify_log(session: Session, _actor: Actor, installation: Installation) -> list[Finding]:
    result = integrity.verify_log(session, installation.log_key)
    if result.is_intact:
        return [Finding(Level.passed, msg("The log is intact (%(n)s entries).", n=log.get_log_size(session)))]
    return [Finding(Level.error, problem) for problem in result.problems]


# --- Backups ---

GRACE_PERIOD: Final = timedelta(hours=6)
"""How long after its scheduled time a backup is overdue."""
MAX_MANUAL_AGE: Final = timedelta(days=7)
"""How long work may be in no backup that could replace a lost disk."""
BACKUP_OVERDUE: Final = msg("The scheduled backup is overdue. Check that the worker is running.")
_NOT_WORK: Final = (
    # Signing in.
    "api:token:used",
    "identity:factor:",
    "identity:link:",
    "identity:passkey:",
    "identity:password:",
    "identity:proof:",
    "identity:recovery:",
    "identity:reset:",
    "identity:session:",
    "signoffs:code:sent",
    # Housekeeping, exports and reminders.
    "backup:installation:",
    "correspondence:notification:",
    "desk:data:forgotten",
    "desk:person:exported",
    "jobs:",
    "letters:letter:archived",
    "members:authority:warned",
    "members:invitation:reminded",
    "notifications:",
    "ops:backup:",
    "ops:rollback:",
    "signoffs:request:reminded",
    "signoffs:round:reminded",
)
"""Prefixes of the log entries that call for no backup. Any other entry is work."""


def check_backups(settings: Settings, actor: Actor) -> Iterator[Finding]:
    """Report failed, overdue and incomplete backups, and old work that a lost disk would take with it.

    Only the recorded results are read, because the worker alone may have access to the folder.
    """
    stored = db.read(records.get_records, actor)
    last = schedule.find_last_backup(stored)
    if settings.backup_dir is not None:
        yield from _check_schedule(settings, stored, actor)
    if last is not None:
        yield Finding(Level.passed, msg("The last backup was created at %(at)s.", at=_format_time(last.at)))
    if problem := describe_unsaved_work(stored, actor):
        yield Finding(Level.warning, problem)
    if problem := describe_missing_files(last):
        yield Finding(Level.error, problem)


def check_backup_keys(settings: Settings, actor: Actor) -> Iterator[Finding]:
    """Warn if the backups that the server makes lack the keys. A downloaded backup always has them."""
    stored = db.read(records.get_records, actor)
    last, nightly = schedule.find_last_backup(stored), stored.get(Operation.scheduled_backup)
    shares_disk = nightly is not None and nightly.details["shares_disk"]  # Then keys would not help.
    if settings.backup_dir is not None and not settings.backup_passphrase and not shares_disk:
        yield Finding(
            Level.warning, msg("Nightly backups do not include the keys. Set RENSHO_BACKUP_PASSPHRASE.")
        )
    elif settings.backup_dir is None and last is not None and not last.details["has_keys"]:
        yield Finding(
            Level.warning,
            msg(
                "Backups do not include the keys, so they are not enough to recover from a lost disk. Set "
                "RENSHO_BACKUP_PASSPHRASE (--keys for a manual backup), or store a copy of the “keys” folder."
            ),
        )


def describe_unsaved_work(stored: Mapping[str, Record], actor: Actor) -> LazyMessage | None:
    """Return a message if work older than `MAX_MANUAL_AGE` is in no backup that could replace a lost disk."""
    off_disk = {name: record for name, record in stored.items() if not record.details.get("shares_disk")}
    with_keys = {name: record for name, record in off_disk.items() if record.details.get("has_keys")}
    if not _lacks_old_work(schedule.find_last_backup(with_keys), actor):
        return None
    if (last := schedule.find_last_backup(off_disk)) and not _lacks_old_work(last, actor):
        return msg("The latest backup on another disk lacks the keys, so it could not replace a lost disk.")
    return msg(
        "Changes made over a week ago are in no downloaded backup. They would be lost if the disk failed."
    )


def _lacks_old_work(backup: Record | None, actor: Actor) -> bool:
    # The log's size is exact, whereas a letter that is sealed during a backup is dated before it. A restored
    # backup, or one made by an earlier version, has only its time.
    size = backup.details.get("entries", 0) if backup else 0
    after = backup.at if backup and not size else None
    oldest = db.fetch(partial(log.find_first_entry_time, start=size, after=after, ignore=_NOT_WORK))
    return oldest is not None and actor.at - oldest >= MAX_MANUAL_AGE


def describe_missing_files(last: Record | None) -> LazyMessage | None:
    """Return a message if the *last* backup is incomplete."""
    if last is None or not last.details["missing"]:
        return None
    return msg_plural(
        "The last backup lacks %(n)s missing or damaged file. Keep the older backups.",
        "The last backup lacks %(n)s missing or damaged files. Keep the older backups.",
        last.details["missing"],
    )


def find_schedule_problem(
    settings: Settings, stored: Mapping[str, Record], actor: Actor
) -> LazyMessage | None:
    """Return a message if the scheduled backup has failed or is overdue."""
    if settings.backup_dir is None:
        return None
    last, attempt = stored.get(Operation.scheduled_backup), stored.get(Operation.backup_attempt)
    if attempt is not None and "error" in attempt.details:
        reason = multilingual_message(attempt.details["error"])
        return msg("The scheduled backup failed and will be retried. %(reason)s", reason=reason)
    cutoff = actor.at - GRACE_PERIOD
    if attempt and (attempt.at >= cutoff or db.read(queue.is_job_running, actor, kind=schedule.BACKUP_JOB)):
        if datetime.fromisoformat(attempt.details["since"]) >= cutoff:
            return None  # The worker is catching up.
        return msg("The scheduled backup started over six hours ago and has not finished.")
    return BACKUP_OVERDUE if _is_overdue(settings, last, attempt, actor) else None


def _check_schedule(settings: Settings, stored: Mapping[str, Record], actor: Actor) -> Iterator[Finding]:
    if problem := find_schedule_problem(settings, stored, actor):
        yield Finding(Level.error, problem)
    if failure := stored.get(Operation.checkpoint_failure):
        reason = multilingual_message(failure.details["error"])
        yield Finding(
            Level.error,
            msg("The latest checkpoint could not be copied to the backup folder. %(reason)s", reason=reason),
        )


def _is_overdue(settings: Settings, last: Record | None, attempt: Record | None, actor: Actor) -> bool:
    cutoff = actor.at - GRACE_PERIOD
    if last is None:  # The first backup is due as soon as a worker starts.
        return attempt is not None and datetime.fromisoformat(attempt.details["since"]) < cutoff
    due = db.read(schedule.get_last_backup_time, replace(actor, at=cutoff), settings=settings)
    return last.at < due and not db.fetch(_was_held_or_restored, cutoff)


def _was_held_or_restored(session: Session, since: datetime) -> bool:
    """Return True if the worker cannot be blamed for a missed backup, because the data has just come back."""
    denied_at = log.find_entry_time(session, DENIED_LOG_KIND, LOG_SUBJECT)
    return bool(
        find_hold(session) or find_recovery_since(session, since) or (denied_at and denied_at >= since)
    )


def _format_time(at: datetime) -> str:
    return f"{at:%Y-%m-%d %H:%M} UTC"
