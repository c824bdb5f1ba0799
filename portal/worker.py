"""Assemble the background workers from every feature's job handlers and schedules."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

from sqlalchemy.orm import Session

from portal import db
from portal.audit import attestation
from portal.core.actor import Act
from portal.jobs.worker import Due, Handler, Periodic, Worker
from portal.letters.installation import House
from portal.members import service as members
from portal.notifications import delivery
from portal.privacy.purge import read_retention_period


def make_worker(house: House) -> Worker:
    """The worker that does everything, one after the other."""
    handlers, schedule = _prompt_work(house)
    handlers |= _long_work(house) | _webhook_work(house)
    return Worker(handlers, [_mail(), *schedule, *_unhurried(house)], endless=_ENDLESS)


def make_workers(house: House) -> tuple[Worker, ...]:
    """Four workers, each for a thread of its own, that do everything between them.

    One is for what somebody waits for and is soon done; one for what takes long, so that a large
    file that is read holds up no message, no sealing and no checkpoint; one for webhooks and one for
    mail, whose receivers may keep them waiting.
    """
    handlers, schedule = _prompt_work(house)
    return (
        Worker(handlers, schedule, endless=_ENDLESS),
        Worker(_long_work(house), _unhurried(house), endless=_ENDLESS),
        Worker(_webhook_work(house)),
        Worker({}, [_mail()]),
    )


_ENDLESS = frozenset({"letters.seal", "letters.archive"})  # a letter that has its number must become a letter


def _prompt_work(house: House) -> tuple[dict[str, Handler], list[Periodic]]:
    from portal.api.webhooks import delivery
    from portal.audit import log
    from portal.identity import service as identity
    from portal.letters.issuance import service as issuance
    from portal.signoffs.rounds import closing
    from portal.tasks import service as tasks

    def seal(act: Act, payload: Mapping[str, Any]) -> None:
        issuance.seal(act, issue_id=payload["issue_id"], house=house)

    def checkpoint(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(log.sign_checkpoint, act, key=house.log_key)

    def unsigned(session: Session, _act: Act) -> bool:
        signed = log.latest_checkpoint(session)
        return signed is None or signed.size != log.size(session)

    def close_rounds(act: Act, _payload: Mapping[str, Any]) -> None:
        closing.close_due_rounds(act)

    def warn_of_ends(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(members.warn, act)

    def queue_webhooks(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(delivery.queue_calls, act)

    second = timedelta(seconds=1)
    handlers: dict[str, Handler] = {
        "letters.seal": seal,
        tasks.TELL: tasks.teller(),
        identity.RESET_JOB: identity.mail_link,
    }
    return handlers, [
        Periodic("audit.checkpoint", second, checkpoint, partial(db.read, unsigned)),
        Periodic("api.webhooks", 2 * second, queue_webhooks, partial(db.read, delivery.is_behind)),
        Periodic("members.warn", timedelta(hours=1), warn_of_ends, partial(db.read, members.is_ending)),
        Periodic(
            "signoffs.close", 30 * second, close_rounds, lambda act: bool(db.read(closing.due_rounds, act))
        ),
    ]


def _mail() -> Periodic:
    def deliver(act: Act, _payload: Mapping[str, Any]) -> bool:
        return delivery.deliver_due(act.at, clock=lambda: datetime.now(UTC)) > 0

    is_waiting = partial(db.read, delivery.is_waiting)
    return Periodic("notifications.deliver", timedelta(seconds=1), deliver, is_waiting)


def _webhook_work(house: House) -> dict[str, Handler]:
    from portal.api.webhooks import delivery

    return {delivery.JOB: delivery.deliverer(house.settings.secrets)}


def _long_work(house: House) -> dict[str, Handler]:
    from portal.api import exports as api_exports
    from portal.correspondence.escalation import case_file
    from portal.dashboard import exports as dashboard_exports
    from portal.letters import embargo
    from portal.letters.bundles import tasks as bundle_tasks
    from portal.letters.issuance import archive as issuance_archive
    from portal.letters.issuance import preview
    from portal.tasks import service as tasks
    from portal.works import exports
    from portal.works import service as lists
    from portal.works import tasks as works_tasks
    from portal.works.submissions import changes

    def archive(act: Act, payload: Mapping[str, Any]) -> None:
        issuance_archive.archive(act, issue_id=payload["issue_id"], number=payload["number"], house=house)

    return {
        issuance_archive.ARCHIVE: archive,
        embargo.PUBLISH: embargo.publisher,
        lists.INDEX: lists.indexer,
        lists.TELL: lists.tell_of_claims,
        tasks.DO: tasks.doer(
            {
                works_tasks.READ: works_tasks.reader(house.passing),
                works_tasks.CONFIRM: works_tasks.confirm,
                works_tasks.SUBMIT: works_tasks.submit,
                works_tasks.LOOK: works_tasks.look,
                works_tasks.REMARKS: works_tasks.remarker(house.passing),
                exports.EXPORT: exports.exporter(house.passing),
                changes.CHANGES: changes.writer(house.passing),
                bundle_tasks.BUNDLE: bundle_tasks.bundler(house),
                case_file.CASE_FILE: case_file.filer(house),
                preview.DRAFT: preview.drafter(house),
                api_exports.EXPORT: api_exports.exporter(house),
                dashboard_exports.TABLES: dashboard_exports.tabler(house.passing),
            }
        ),
    }


def _unhurried(house: House) -> list[Periodic]:
    from portal.api.auth import tokens
    from portal.api.rest import idempotency

    def revoke_tokens(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(tokens.revoke_forfeited, act)

    def forget_answers(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(idempotency.sweep, act)

    def attest(act: Act, _payload: Mapping[str, Any]) -> None:
        attestation.attest(act, house.attesters)

    def is_owed(act: Act) -> bool:
        return bool(db.read(attestation.owed, act, parties=house.attesters))

    return [
        # Before the events of accounts are swept, which it reads.
        Periodic("api.revoke", timedelta(hours=1), revoke_tokens, partial(db.read, tokens.has_forfeited)),
        *_sweeping(house),
        Periodic("audit.attest", timedelta(hours=1), attest, is_owed),
        Periodic("api.sweep", timedelta(hours=1), forget_answers, partial(db.read, idempotency.is_past)),
    ]


def _sweeping(house: House) -> list[Periodic]:
    from portal.drafting.docx.staging import Waiting
    from portal.ops.backup.file_refs import named
    from portal.ops.backup.ownership import may_sweep
    from portal.privacy import purge
    from portal.signoffs.rounds import reminders
    from portal.tasks import service as tasks
    from portal.works import service as works

    def sweep(act: Act, _payload: Mapping[str, Any]) -> None:
        tasks.sweep(act, house.passing, kept=read_retention_period("files"))
        db.run(works.sweep, act)

    def forget(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(purge.forget, act)

    def remind(act: Act, _payload: Mapping[str, Any]) -> bool:
        return members.remind_due(act) > 0

    def is_due(act: Act) -> bool:
        return bool(db.read(members.due_reminders, act))

    def forget_word_files(act: Act, _payload: Mapping[str, Any]) -> None:
        word_files.sweep(act)

    def remind_of_votes(act: Act, _payload: Mapping[str, Any]) -> bool:
        return reminders.remind_due(act) > 0

    def is_vote_due(act: Act) -> bool:
        return bool(db.read(reminders.due_reminders, act))

    def sweep_files(act: Act, _payload: Mapping[str, Any]) -> None:
        if not may_sweep(act, house=house):
            return
        house.files.sweep(partial(db.read, named, act, where=db.KEPT), act.at)
        house.passing.sweep(partial(db.read, named, act, where=db.PASSING), act.at)

    hour, day, word_files = timedelta(hours=1), timedelta(days=1), Waiting(house.passing)
    return [
        Periodic("drafting.sweep", hour, forget_word_files, _now_and_then(hour, word_files.is_past)),
        Periodic("files.sweep", day, sweep_files, _now_and_then(hour, house.files.may_have_orphans)),
        Periodic(
            "errands.sweep",
            hour,
            sweep,
            lambda act: db.read(tasks.is_past, act, kept=read_retention_period("files")),
        ),
        Periodic("desk.forget", hour, forget, partial(db.read, purge.is_due)),
        Periodic("members.remind", timedelta(minutes=10), remind, is_due),
        Periodic("signoffs.remind", timedelta(minutes=10), remind_of_votes, is_vote_due),
    ]


def _now_and_then(every: timedelta, due: Due) -> Due:
    """*due*, but asked only so often: it looks through files, which may be at the other end of a line."""
    last: list[datetime] = []

    def seldom(act: Act) -> bool:
        if last and abs(act.at - last[0]) < every:
            return False
        last[:] = [act.at]
        return due(act)

    return seldom
