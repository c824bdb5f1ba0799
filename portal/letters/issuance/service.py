"""Issuing a letter, exactly once (DESIGN §3.4).

*Reserve* is one transaction: lock the round, count again, freeze the record, take the number.
*Seal* renders, signs and stores both editions and registers them in a second transaction; it may be
repeated by any number of workers, and only the first result is registered.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import chain
from typing import Any, Final
from zoneinfo import ZoneInfo

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.drafting import service as drafting
from portal.jobs import queue
from portal.letters.installation import Installation
from portal.letters.issuance import archive
from portal.letters.issuance.snapshot import naming_of, record_of, work_json, work_of
from portal.letters.models import TRANSITIONS, Edition, Issue, IssueState, LetterNumber
from portal.letters.pdf.glyph_check import unprintable_name
from portal.letters.pdf.letter import letter_pdf
from portal.letters.record import images
from portal.letters.record import schema as records
from portal.letters.seal.signer import BadSealKey, seal_pdf
from portal.letters.seal.timestamps import Authority, NoTimestamp, those_that_answer
from portal.letters.service import EditionView, IssueView, view_of
from portal.letters.verification.steps import ISSUED
from portal.lib.pdf.text.font_fallback import shown
from portal.members import service as members
from portal.notifications import outbox
from portal.signoffs import tally
from portal.signoffs.rounds import closing
from portal.tasks import service as tasks
from portal.tasks.service import NextLink, Step

SEAL: Final = "letters.seal"
"""The kind of job that seals a reserved issue."""
_SIGNING: Final = Step(msg("Sign it, and have the time certified"), 2)
SEALING: Final = (
    Step(msg("Set the addressee edition"), 3),
    _SIGNING,
    Step(msg("Set the public edition"), 3),
    _SIGNING,
    Step(msg("Register both editions in the log")),
)
"""Its steps: two for each edition in turn, then the last."""


# --- reserve --------------------------------------------------------------------------------------


def reserve(session: Session, act: Actor, *, letter_id: str, house: Installation) -> IssueView:
    """Freeze the carried, countersigned letter under a new reference number; sealing follows by a job.

    The same call again gives the same issue. Raises `Conflict` where the round does not hold (any
    more): not carried, quorum broken by a withdrawal, a countersignature missing.
    """
    require_permission(act, Permission.letter_issue, about=step_up_binding(letter_id))
    frozen = closing.freeze_for_issue(session, act, letter_id=letter_id)
    existing = session.scalars(sa.select(Issue).where(Issue.letter_id == letter_id)).one_or_none()
    if existing is not None:
        if existing.state == IssueState.reserved:  # asked for again: seal at once, not after a long delay
            queue.requeue(session, SEAL, seal_key(existing.id), {"issue_id": existing.id}, act.at)
        return view_of(session, existing)
    if (problem := house.sealer.problem(act.at)) is not None:
        raise Conflict(problem)  # before a number is taken that nothing would follow
    issue_id = new_id()
    reference = _next_reference(session, act, house)
    full, listed = record_of(session, act, frozen, reference, house)
    if (bad := unprintable_name(full)) is not None:
        raise Conflict(
            msg(
                "The letter cannot be printed with “%(text)s” in it: no typeface has the character %(code)s. "
                "Write this another way.",
                text=shown(bad[0]),
                code=bad[1],
            )
        )
    issue = Issue(
        id=issue_id,
        letter_id=letter_id,
        campaign_id=frozen.campaign_id,
        round_id=frozen.round_id,
        reference=reference,
        state=IssueState.reserved,
        record=full,
        works=[work_json(one) for one in listed],
        reserved_at=act.at,
        reserved_by=act.person_id,
    )
    session.add(issue)
    session.flush()
    queue.add(session, SEAL, seal_key(issue_id), {"issue_id": issue_id}, act.at)
    tasks.follow(
        session,
        act,
        kind=SEAL,
        key=seal_key(issue_id),
        title=msg("Seal %(reference)s", reference=reference),
        steps=SEALING,
        onward=NextLink(f"/issues/{issue_id}", msg("To the letter")),
    )
    log.append(
        session,
        act,
        "letters:letter:reserved",
        issue_id,
        {"reference": reference, "commitment": records.commitment(full), "revision": frozen.revision_digest},
    )
    return view_of(session, issue)


@dataclass(frozen=True)
class Preview:
    """What issuing now would give: how many approve, and how many each edition names."""

    subject: Mapping[str, str]
    approved: int
    addressee: int
    public: int
    countersignatures: int


def preview(session: Session, act: Actor, *, letter_id: str) -> Preview:
    """The figures shown before a letter is issued. Raises `Conflict` where no round carries it."""
    require_permission(act, Permission.letter_issue, to_look=True)
    drafting.letter_of(session, letter_id)
    round_ = tally.carried_round(session, letter_id)
    if round_ is None:
        raise Conflict(msg("The letter is not carried by a vote, or the officers sent it back."))
    stand = tally.current_signoffs(session, round_.id, act.at)
    counted = tally.signed(round_.rule, stand)
    naming_ = [naming_of(one) for one in counted]
    part = round_.countersigning
    return Preview(
        subject=round_.subject,
        approved=len(counted),
        addressee=sum(one in records.SHOWN[records.Edition.addressee] for one in naming_),
        public=sum(one in records.SHOWN[records.Edition.public] for one in naming_),
        countersignatures=len(part.signatures) if part else 0,
    )


def _next_reference(session: Session, act: Actor, house: Installation) -> str:
    """The next number of the year, gap-free: the counter's row is locked until the commit."""
    year = act.at.astimezone(ZoneInfo(house.settings.timezone)).year
    session.execute(db.insert(session, LetterNumber).values(year=year, last=0).on_conflict_do_nothing())
    counter = db.lock(session, LetterNumber, year)
    counter.last += 1
    code = members.association(session).code
    return f"{code}-{'R-' if house.settings.rehearsal else ''}{year}-{counter.last:04d}"


# --- seal -----------------------------------------------------------------------------------------


def seal_key(issue_id: str) -> str:
    """The key of the job that seals an issue, and of the errands that show how it goes."""
    return f"{SEAL}:{issue_id}"


def seal(act: Actor, *, issue_id: str, house: Installation) -> None:
    """Render, sign, store and register both editions of a reserved issue; nothing if that is done.

    Runs outside any transaction until the last step; a crash anywhere before it leaves the issue
    *reserved*, and the job is tried again. Raises `BadSealKey` where the key cannot seal now.
    """
    full, listed, state = db.read(_reserved, act, issue_id=issue_id)
    if state != IssueState.reserved:
        return
    if (problem := house.sealer.problem(act.at)) is not None:
        raise BadSealKey(problem)
    progress = tasks.Doing(seal_key(issue_id), act.at)
    sealed = _stamped_alike(act, full, listed, house, progress)
    progress.step(len(SEALING) - 1)
    db.run(_register, act, issue_id=issue_id, sealed=sealed, archived=bool(house.settings.tsa_urls))


def _stamped_alike(
    act: Actor,
    full: Mapping[str, Any],
    listed: list[records.ScheduledWork],
    house: Installation,
    progress: Any,
) -> list[tuple[EditionView, Mapping[str, Any]]]:
    """Both editions with a time stamp of the first authority that gives one for each; else both without.

    The letter says in print which it is. So one that falls silent in between means: print both again.
    """
    for authority in those_that_answer(house.settings.tsa_urls):
        try:
            return _editions(act, full, listed, house, progress, authority)
        except NoTimestamp:
            continue
    return _editions(act, full, listed, house, progress, None)


def _editions(
    act: Actor,
    full: Mapping[str, Any],
    listed: list[records.ScheduledWork],
    house: Installation,
    progress: Any,
    authority: Authority | None,
) -> list[tuple[EditionView, Mapping[str, Any]]]:
    """Both editions rendered, sealed and stored, each with its projection."""
    sealed: list[tuple[EditionView, Mapping[str, Any]]] = []
    for number, edition in enumerate(records.Edition):
        progress.step(2 * number)
        projection, schedule = records.project(full, edition, listed)
        # As it is sealed and logged now: the keys may have been changed since the number was taken.
        projection["seal"] = {**house.seal_facts(), "timestamped": authority is not None}
        projection["log"] = house.log_facts()
        unsealed = letter_pdf(projection, schedule, images.fetched(projection, house.files.get))
        progress.step(2 * number + 1)
        pdf = seal_pdf(unsealed, house.sealer, reason=_reason(full, edition), at=act.at, authority=authority)
        view = EditionView(
            edition=edition.value,
            file_digest=house.files.put(pdf),
            size=len(pdf),
            projection_digest=digest_of(projection),
            schedule_digest=house.files.put(schedule),
            projection=projection,
        )
        sealed.append((view, projection))
    return sealed


def _reserved(
    session: Session, _act: Actor, *, issue_id: str
) -> tuple[Mapping[str, Any], list[records.ScheduledWork], IssueState]:
    issue = session.get(Issue, issue_id)
    if issue is None:
        raise NotFound
    return issue.record, [work_of(row) for row in issue.works], issue.state


def _reason(full: Mapping[str, Any], edition: records.Edition) -> str:
    """The signature's reason, for viewers that show it: what was sealed and who countersigned."""
    officers = ", ".join(next(iter(one["names"].values()), "") for one in full["countersignatures"])
    text = f"{full['reference']}, {edition.value} edition; countersigned by {officers}"
    return f"REHEARSAL 予行 – not a letter. {text}" if full["rehearsal"] else text


def _register(
    session: Session,
    act: Actor,
    *,
    issue_id: str,
    sealed: list[tuple[EditionView, Mapping[str, Any]]],
    archived: bool = False,
) -> None:
    issue = db.lock(session, Issue, issue_id)
    if issue.state != IssueState.reserved:
        return  # another worker was first; the files stored here are orphans and say nothing
    what = msg("The letter %(reference)s", reference=issue.reference)
    issue.state = transition(TRANSITIONS, issue.state, IssueState.sealed, what)
    issue.sealed_at = act.at
    for view, projection in sealed:
        session.add(
            Edition(
                issue_id=issue_id,
                edition=view.edition,
                file_digest=view.file_digest,
                size=view.size,
                projection=projection,
                projection_digest=view.projection_digest,
                schedule_digest=view.schedule_digest,
                registered_at=act.at,
            )
        )
    full = issue.record
    payload = {
        "reference": issue.reference,
        "rehearsal": full["rehearsal"],
        "revision": full["revision"]["digest"],
        "commitment": records.commitment(full),
        "editions": {
            view.edition: {
                "file": view.file_digest,
                "projection": view.projection_digest,
                "schedule": view.schedule_digest,
            }
            for view, _ in sealed
        },
    }
    if "supplements" in full:
        payload["supplements"] = full["supplements"]["reference"]
    log.append(session, act, ISSUED, issue_id, payload)
    if archived:
        archive.plan(session, issue_id=issue_id, number=1, at=act.at + archive.AFTER)
    tasks.finish(
        session, act, key=seal_key(issue_id), said=msg("%(reference)s is issued.", reference=issue.reference)
    )
    _announce(session, act, issue)


def _announce(session: Session, act: Actor, issue: Issue) -> None:
    """Tell every person of the members on the roll, and of the association, that the letter is there."""
    companies = members.live_seats_of(session, (one.member_id for one in tally.roll(session, issue.round_id)))
    for seat in chain(members.live_seats(session, None), *companies.values()):
        outbox.add(
            session,
            act,
            key=f"letters/issued:{issue.id}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template="letters/issued",
            context={
                "reference": issue.reference,
                "issue_id": issue.id,
                "subject": issue.record["subject"],
                "member": dict(seat.member_names or {}),
                "reader": seat.person_name,
            },
        )
