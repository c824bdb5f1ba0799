"""Issue a letter exactly once (invariant 4).

*Reserving* is one transaction: it locks the round, recounts, freezes the record and assigns the reference.
*Sealing* renders, signs and stores both editions, then registers them in a second transaction. It is
idempotent: any number of workers may repeat it, and only the first result is registered.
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
"""The job kind that seals a reserved issue."""
_SIGNING: Final = Step(msg("Sign it, and have the time certified"), 2)
SEALING: Final = (
    Step(msg("Set the addressee edition"), 3),
    _SIGNING,
    Step(msg("Set the public edition"), 3),
    _SIGNING,
    Step(msg("Register both editions in the log")),
)
"""The progress steps of sealing: two for each edition, then registration."""


# --- Reserving ---


def reserve(session: Session, act: Actor, *, letter_id: str, house: Installation) -> IssueView:
    """Freeze a carried, countersigned letter under a new reference and enqueue the job that seals it.

    This is idempotent: a repeated call returns the same issue. Raise `Conflict` if the round was not carried,
    a withdrawal broke the quorum, or a countersignature is missing.
    """
    require_permission(act, Permission.letter_issue, about=step_up_binding(letter_id))
    frozen = closing.freeze_for_issue(session, act, letter_id=letter_id)
    existing = session.scalars(sa.select(Issue).where(Issue.letter_id == letter_id)).one_or_none()
    if existing is not None:
        if existing.state == IssueState.reserved:  # A repeated request retries sealing without the backoff.
            queue.requeue(session, SEAL, seal_key(existing.id), {"issue_id": existing.id}, act.at)
        return view_of(session, existing)
    if (problem := house.sealer.problem(act.at)) is not None:
        raise Conflict(problem)  # Fail before assigning a reference that could not be sealed.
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
        works=[work_json(work) for work in listed],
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
    """The number of approvals, and of members that each edition would name, if the letter were issued now."""

    subject: Mapping[str, str]
    approved: int
    addressee: int
    public: int
    countersignatures: int


def preview(session: Session, act: Actor, *, letter_id: str) -> Preview:
    """Return the counts shown before issuing. Raise `Conflict` if no round has carried the letter."""
    require_permission(act, Permission.letter_issue, to_look=True)
    drafting.letter_of(session, letter_id)
    round_ = tally.carried_round(session, letter_id)
    if round_ is None:
        raise Conflict(msg("The letter is not carried by a vote, or the officers sent it back."))
    signoffs = tally.current_signoffs(session, round_.id, act.at)
    counted = tally.signed(round_.rule, signoffs)
    consents = [naming_of(signoff) for signoff in counted]
    part = round_.countersigning
    return Preview(
        subject=round_.subject,
        approved=len(counted),
        addressee=sum(consent in records.SHOWN[records.Edition.addressee] for consent in consents),
        public=sum(consent in records.SHOWN[records.Edition.public] for consent in consents),
        countersignatures=len(part.signatures) if part else 0,
    )


def _next_reference(session: Session, act: Actor, house: Installation) -> str:
    """Assign the year's next reference. The counter stays locked until commit, so there are no gaps."""
    year = act.at.astimezone(ZoneInfo(house.settings.timezone)).year
    session.execute(db.insert(session, LetterNumber).values(year=year, last=0).on_conflict_do_nothing())
    counter = db.lock(session, LetterNumber, year)
    counter.last += 1
    code = members.association(session).code
    return f"{code}-{'R-' if house.settings.rehearsal else ''}{year}-{counter.last:04d}"


# --- Sealing ---


def seal_key(issue_id: str) -> str:
    """Return the key shared by an issue's seal job and the tasks that report its progress."""
    return f"{SEAL}:{issue_id}"


def seal(act: Actor, *, issue_id: str, house: Installation) -> None:
    """Render, sign, store and register both editions of a reserved issue. Do nothing if it is sealed.

    Only the last step runs in a transaction. A crash before it leaves the issue *reserved*, and the job is
    retried. Raise `SealKeyError` if the key is currently unusable.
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
    """Seal both editions with the first authority that timestamps both, or else without timestamps.

    The letter prints whether it is timestamped, so both editions are rendered again if an authority fails
    partway.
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
    """Render, seal and store both editions, and return each with its projection."""
    sealed: list[tuple[EditionView, Mapping[str, Any]]] = []
    for number, edition in enumerate(records.Edition):
        progress.step(2 * number)
        projection, schedule = records.project(full, edition, listed)
        # Use the current keys, which may have been rotated since the issue was reserved.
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
    """Return the reason shown by PDF viewers: what was sealed and who countersigned it."""
    officers = ", ".join(
        next(iter(signature["names"].values()), "") for signature in full["countersignatures"]
    )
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
        return  # Another worker won the race. The files stored by this one are harmless orphans.
    description = msg("The letter %(reference)s", reference=issue.reference)
    issue.state = transition(TRANSITIONS, issue.state, IssueState.sealed, description)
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
    """Email the association's users, and those of the members on the roll, that the letter is issued."""
    companies = members.live_seats_of(
        session, (line.member_id for line in tally.roll(session, issue.round_id))
    )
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
