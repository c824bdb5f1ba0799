"""Assemble the background workers from every feature's job handlers and schedules."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

from sqlalchemy.orm import Session

from portal import db
from portal.audit import attesting
from portal.desk.forgetting import read_retention_period
from portal.jobs.worker import Due, Handler, Periodic, Worker
from portal.kernel.act import Act
from portal.letters.house import House
from portal.members import service as members
from portal.notifications import delivery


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
    from portal.api import calling
    from portal.audit import log
    from portal.errands import service as errands
    from portal.identity import service as identity
    from portal.letters import issuing
    from portal.signoffs import rounds

    def seal(act: Act, payload: Mapping[str, Any]) -> None:
        issuing.seal(act, issue_id=payload["issue_id"], house=house)

    def checkpoint(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(log.sign_checkpoint, act, key=house.log_key)

    def unsigned(session: Session, _act: Act) -> bool:
        signed = log.latest_checkpoint(session)
        return signed is None or signed.size != log.size(session)

    def close_rounds(act: Act, _payload: Mapping[str, Any]) -> None:
        rounds.close_due_rounds(act)

    def warn_of_ends(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(members.warn, act)

    def queue_webhooks(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(calling.queue_calls, act)

    second = timedelta(seconds=1)
    handlers: dict[str, Handler] = {
        "letters.seal": seal,
        errands.TELL: errands.teller(),
        identity.RESET_JOB: identity.mail_link,
    }
    return handlers, [
        Periodic("audit.checkpoint", second, checkpoint, partial(db.read, unsigned)),
        Periodic("api.webhooks", 2 * second, queue_webhooks, partial(db.read, calling.is_behind)),
        Periodic("members.warn", timedelta(hours=1), warn_of_ends, partial(db.read, members.is_ending)),
        Periodic(
            "signoffs.close", 30 * second, close_rounds, lambda act: bool(db.read(rounds.due_rounds, act))
        ),
    ]


def _mail() -> Periodic:
    def deliver(act: Act, _payload: Mapping[str, Any]) -> bool:
        return delivery.deliver_due(act.at, clock=lambda: datetime.now(UTC)) > 0

    is_waiting = partial(db.read, delivery.is_waiting)
    return Periodic("notifications.deliver", timedelta(seconds=1), deliver, is_waiting)


def _webhook_work(house: House) -> dict[str, Handler]:
    from portal.api import calling

    return {calling.JOB: calling.deliverer(house.settings.secrets)}


def _long_work(house: House) -> dict[str, Handler]:
    from portal.api import exporting
    from portal.correspondence import casefile
    from portal.desk import tables
    from portal.errands import service as errands
    from portal.letters import archiving, bundling, drafts, embargo
    from portal.works import background as works
    from portal.works import changes, exports
    from portal.works import service as lists

    def archive(act: Act, payload: Mapping[str, Any]) -> None:
        archiving.archive(act, issue_id=payload["issue_id"], number=payload["number"], house=house)

    return {
        archiving.ARCHIVE: archive,
        embargo.PUBLISH: embargo.publisher,
        lists.INDEX: lists.indexer,
        lists.TELL: lists.tell_of_claims,
        errands.DO: errands.doer(
            {
                works.READ: works.reader(house.passing),
                works.CONFIRM: works.confirm,
                works.SUBMIT: works.submit,
                works.LOOK: works.look,
                works.REMARKS: works.remarker(house.passing),
                exports.EXPORT: exports.exporter(house.passing),
                changes.CHANGES: changes.writer(house.passing),
                bundling.BUNDLE: bundling.bundler(house),
                casefile.CASE_FILE: casefile.filer(house),
                drafts.DRAFT: drafts.drafter(house),
                exporting.EXPORT: exporting.exporter(house),
                tables.TABLES: tables.tabler(house.passing),
            }
        ),
    }


def _unhurried(house: House) -> list[Periodic]:
    from portal.api import repeating, tokens

    def revoke_tokens(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(tokens.revoke_forfeited, act)

    def forget_answers(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(repeating.sweep, act)

    def attest(act: Act, _payload: Mapping[str, Any]) -> None:
        attesting.attest(act, house.attesters)

    def is_owed(act: Act) -> bool:
        return bool(db.read(attesting.owed, act, parties=house.attesters))

    return [
        # Before the events of accounts are swept, which it reads.
        Periodic("api.revoke", timedelta(hours=1), revoke_tokens, partial(db.read, tokens.has_forfeited)),
        *_sweeping(house),
        Periodic("audit.attest", timedelta(hours=1), attest, is_owed),
        Periodic("api.sweep", timedelta(hours=1), forget_answers, partial(db.read, repeating.is_past)),
    ]


def _sweeping(house: House) -> list[Periodic]:
    from portal.backup.named import named
    from portal.backup.owning import may_sweep
    from portal.desk import forgetting
    from portal.drafting.waiting import Waiting
    from portal.errands import service as errands
    from portal.signoffs import reminding
    from portal.works import service as works

    def sweep(act: Act, _payload: Mapping[str, Any]) -> None:
        errands.sweep(act, house.passing, kept=read_retention_period("files"))
        db.run(works.sweep, act)

    def forget(act: Act, _payload: Mapping[str, Any]) -> None:
        db.run(forgetting.forget, act)

    def remind(act: Act, _payload: Mapping[str, Any]) -> bool:
        return members.remind_due(act) > 0

    def is_due(act: Act) -> bool:
        return bool(db.read(members.due_reminders, act))

    def forget_word_files(act: Act, _payload: Mapping[str, Any]) -> None:
        word_files.sweep(act)

    def remind_of_votes(act: Act, _payload: Mapping[str, Any]) -> bool:
        return reminding.remind_due(act) > 0

    def is_vote_due(act: Act) -> bool:
        return bool(db.read(reminding.due_reminders, act))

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
            lambda act: db.read(errands.is_past, act, kept=read_retention_period("files")),
        ),
        Periodic("desk.forget", hour, forget, partial(db.read, forgetting.is_due)),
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
