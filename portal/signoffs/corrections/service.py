"""Editorial corrections of a text under vote (DESIGN §3.2): one of staff proposes, another confirms.

Every use case here locks the round's row first, as every act in the round does: an answer, the count and a
correction come one after the other.
"""

from __future__ import annotations

import secrets
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import Conflict, FieldError, Forbidden, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.drafting import corrections as drafts
from portal.drafting import service as drafting
from portal.drafting.text import redline
from portal.drafting.text.document import Document, check_text, from_json
from portal.identity import service as identity
from portal.signoffs import emails, tally
from portal.signoffs.amendment_rules import AmendmentView, AnswerValidity
from portal.signoffs.corrections.classifier import ChangeCategory, Finding, findings, slips
from portal.signoffs.dto import RoundView
from portal.signoffs.models import Amendment, Correction, Round
from portal.signoffs.preconditions import MAX_REASON, MOVED
from portal.signoffs.receipts import document as receipt_document
from portal.signoffs.receipts.document import instant
from portal.signoffs.seat_check import is_same_person, require_live_seat

AMENDMENT_FORMAT: Final = "rensho/amendment/1"
CARRIES: Final[Mapping[ChangeCategory, LazyMessage]] = {
    ChangeCategory.structure: msg("A passage, its place, its number or its deadline is another one"),
    ChangeCategory.demand: msg("A demand has other words"),
    ChangeCategory.negation: msg("A negation changes"),
    ChangeCategory.figure: msg("A number, a date or an amount changes"),
    ChangeCategory.force: msg("It changes how far something binds or reaches"),
    ChangeCategory.name: msg("A name or a defined term changes"),
    ChangeCategory.heading: msg("A heading has other words"),
    ChangeCategory.wording: msg("A word is another one"),
    ChangeCategory.marks: msg("Punctuation changes where it may change the meaning"),
}
"""What a finding says to a person."""


@dataclass(frozen=True)
class CorrectionView:
    """A correction that waits for a second person, with all that this person has to look at.

    ``lines``: the redline by language. ``slips``: passages in which only spelling or punctuation changed.
    """

    id: str
    round_id: str
    base_id: str
    document: Document
    digest: str
    reason: str
    proposed_at: datetime
    proposed_by: str
    proposed_by_name: str
    findings: tuple[Finding, ...]
    slips: int
    lines: Mapping[str, tuple[redline.Line, ...]]


def propose(
    session: Session, act: Actor, *, round_id: str, shown: str, texts: Mapping[str, str], reason: str
) -> CorrectionView:
    """Propose *texts* (by language, in the editing format) in place of the text that is voted on.

    *shown* is the digest of the text that was on the screen. Nothing changes before another person confirms
    it. Raises `ValidationError` for what is no correction of spelling, punctuation or layout, `StaleDataError` where the text
    moved, `Conflict` where another correction waits or the vote is over.
    """
    require_permission(act, Permission.correction_propose)
    row = db.lock(session, Round, round_id)
    view = tally.round_view(session, row)
    _require_open(view, act)
    if shown != view.revision_digest:
        raise StaleDataError(MOVED["revision"])
    if _waiting(session, round_id) is not None:
        raise Conflict(msg("Another correction waits for a second person. Confirm it or take it back first."))
    if (wrong := check_text(" ".join(reason.split()), MAX_REASON)) is not None:
        raise ValidationError([FieldError("reason", wrong)])
    document = drafts.corrected(session, view.revision_id, texts)
    old = drafting.revision_of(session, view.revision_id)
    if document.digest == old.digest:
        raise Conflict(msg("Nothing is corrected yet: the text is the one that is voted on."))
    refused = {
        (one.language, one.carries, one.before, one.after): one
        for one in findings(old.document, document, _names(session, view))
        if one.refused
    }
    if refused:
        raise ValidationError(
            [FieldError(f"text_{one.language}", told(one)) for one in refused.values()],
            msg("This is more than a correction of spelling, punctuation or layout."),
        )
    drafts.ask_counsel(session, act, letter_id=view.letter_id, document=document)
    new = Correction(
        id=new_id(),
        round_id=round_id,
        base_id=view.revision_id,
        document=document.as_json(),
        digest=document.digest,
        reason=reason.strip(),
        proposed_at=act.at,
        proposed_by=_person(act),
    )
    session.add(new)
    session.flush()
    log.append(session, act, "signoffs:correction:proposed", new.id, {"round": round_id})
    emails.to_staff(
        session,
        act,
        template="signoffs/correction",
        round_=view,
        roles=(Role.case_manager, Role.counsel),
        about=new.id,
        context={"person": act.person_name, "reason": new.reason},
    )
    return _view(session, new)


def waiting(session: Session, act: Actor, *, round_id: str) -> CorrectionView | None:
    """The correction that waits for a second person; None where none does."""
    require_permission(act, Permission.correction_propose)
    row = _waiting(session, round_id)
    return None if row is None else _view(session, row)


def end(session: Session, act: Actor, *, round_id: str, correction_id: str, reason: str) -> None:
    """Take the own correction back, or turn somebody else's down. Raises `StaleDataError` where it no longer waits."""
    require_permission(act, Permission.correction_propose)
    db.lock(session, Round, round_id)
    row = _waiting(session, round_id)
    if row is None or row.id != correction_id:
        raise StaleDataError(GONE)
    if (wrong := check_text(" ".join(reason.split()), MAX_REASON)) is not None:
        raise ValidationError([FieldError("reason", wrong)])
    row.ended_at, row.ended_by, row.end_reason = act.at, _person(act), reason.strip()
    session.flush()
    log.append(session, act, "signoffs:correction:ended", row.id, {"round": round_id})


GONE: Final = msg("This correction no longer waits: it was confirmed, or taken back. Look at the vote again.")


def confirm(
    session: Session,
    act: Actor,
    *,
    round_id: str,
    correction_id: str,
    shown: str,
    accepted: Collection[str],
    window: timedelta,
) -> AmendmentView:
    """Let the correction join the vote: the text voted on is the corrected one from now on.

    *shown* is the digest of the corrected text that was on the screen, *accepted* the keys of the findings
    that the person has looked at and takes for slips, *window* how long members may object. Every member on
    the roll is told. Pressed twice, it has joined once.

    Raises `Forbidden` for who proposed it, also by another account of that name; `ValidationError` while a finding is
    not accepted; `StaleDataError` where the correction or the text moved; `Conflict` where the vote is over, or would
    be before the time to object is.
    """
    require_permission(act, Permission.correction_confirm, about=step_up_binding(correction_id, shown))
    row = db.lock(session, Round, round_id)
    drafting.hold(session, row.letter_id)
    made = tally.amendments(session, round_id)
    joined = session.scalar(sa.select(Amendment.id).where(Amendment.correction_id == correction_id))
    if joined is not None:
        return next(one for one in made if one.id == joined)
    view = tally.round_view(session, row)
    _require_open(view, act)
    found = _waiting(session, round_id)
    if found is None or (found.id, found.digest, found.base_id) != (correction_id, shown, view.revision_id):
        raise StaleDataError(GONE)
    one = _view(session, found)
    if is_same_person(act, one.proposed_by, one.proposed_by_name):
        raise Forbidden(msg("You proposed this correction; another person of the association confirms it."))
    authority = require_live_seat(session, act, Permission.correction_confirm)
    missing = [finding for finding in one.findings if finding.key not in accepted or finding.refused]
    if missing:
        raise ValidationError(
            [FieldError("accepted", told(finding)) for finding in missing],
            msg("Look at each of these changes, and say that it is only a slip."),
        )
    until = act.at + window
    if until > row.deadline:
        raise Conflict(
            msg("The time to object would end after the vote. Extend the deadline first, then confirm.")
        )
    _join(session, act, view, one, until, authority)
    return tally.amendments(session, round_id)[-1]


def _join(
    session: Session,
    act: Actor,
    view: RoundView,
    one: CorrectionView,
    until: datetime,
    authority: Mapping[str, Any] | None,
) -> None:
    """Revision, amendment, log entry and the members' notices."""
    before = view.revision_digest
    revision = drafts.publish(session, act, letter_id=view.letter_id, document=one.document, note=one.reason)
    amendment_id, number = new_id(), len(view.amendments) + 1
    document = {
        "format": AMENDMENT_FORMAT,
        "id": amendment_id,
        "salt": secrets.token_hex(16),
        "round": {"id": view.id, "number": view.number, "letter": view.letter_id},
        "number": number,
        "before": before,
        "after": revision.digest,
        "reason": one.reason,
        "findings": [finding.as_json() for finding in one.findings],
        "object_until": instant(until),
        "proposed": {
            "person": {"id": one.proposed_by, "name": one.proposed_by_name},
            "at": instant(one.proposed_at),
        },
        "evidence": receipt_document.evidence(act, authority),
    }
    new = Amendment(
        id=amendment_id,
        round_id=view.id,
        number=number,
        correction_id=one.id,
        before_id=view.revision_id,
        before_digest=before,
        revision_id=revision.id,
        revision_digest=revision.digest,
        object_until=until,
        act=document,
        digest=digest_of(document),
        at=act.at,
        proposed_by=one.proposed_by,
        confirmed_by=_person(act),
    )
    session.add(new)
    session.flush()
    log.append(session, act, "signoffs:amendment:joined", new.id, {"round": view.id, "act": new.digest})
    now = tally.round_view(session, session.get_one(Round, view.id))
    given = tally.answers(session, view.id)
    how = tally.bearings(session, view.id, given, act.at)
    for line in tally.roll(session, view.id):
        bearing = how.get(line.member_id)
        approves = line.member_id in given and given[line.member_id].approves
        context = {
            "reason": one.reason,
            "until": instant(until),
            "approves": approves,
            "waits": bearing is AnswerValidity.waits,
            "stale": bearing is AnswerValidity.stale,
        }
        emails.to_members(
            session,
            act,
            template="signoffs/corrected",
            round_=now,
            member_ids=[line.member_id],
            about=new.id,
            context=context,
        )


# --- inside ---------------------------------------------------------------------------------------


def told(finding: Finding) -> LazyMessage:
    """A finding as a sentence, with the words as they were and as they would be."""
    return msg(
        "%(what)s: “%(before)s” → “%(after)s”",
        what=CARRIES[finding.carries],
        before=_short(finding.before),
        after=_short(finding.after),
    )


def _short(text: str) -> str:
    return (text if len(text) <= 160 else text[:160] + "…") or "—"


def _require_open(view: RoundView, act: Actor) -> None:
    if not view.takes_acts(act.at):
        raise Conflict(msg("This vote is over; its text is not corrected any more."))


def _person(act: Actor) -> str:
    if act.person_id is None:
        raise Forbidden(msg("A correction takes two people."))
    return act.person_id


def _waiting(session: Session, round_id: str) -> Correction | None:
    """The proposed correction that has neither joined the vote nor ended."""
    return session.scalars(
        sa.select(Correction)
        .outerjoin(Amendment, Amendment.correction_id == Correction.id)
        .where(Correction.round_id == round_id, Correction.ended_at.is_(None), Amendment.id.is_(None))
        .order_by(Correction.id)
    ).first()


def _view(session: Session, row: Correction) -> CorrectionView:
    old, new = drafting.revision_of(session, row.base_id).document, from_json(row.document)
    names = _names(session, tally.round_view(session, session.get_one(Round, row.round_id)))
    return CorrectionView(
        row.id,
        row.round_id,
        row.base_id,
        new,
        row.digest,
        row.reason,
        row.proposed_at,
        row.proposed_by,
        identity.people(session, [row.proposed_by])[row.proposed_by].name,
        findings(old, new, names),
        slips(old, new, names),
        {one: redline.compare(old, new, one) for one in new.languages},
    )


def _names(session: Session, view: RoundView) -> frozenset[str]:
    """Names of members, association, addressee and product: a letter less in one of them is no slip."""
    product = drafting.letter_of(session, view.letter_id).brief["product"]["names"]
    some = [view.frame["addressee"]["names"], view.frame["association"]["names"], product]
    some += [line.names for line in tally.roll(session, view.id)]
    return frozenset(name for names in some for name in names.values() if name)
