"""Staff records what a company said outside the portal; a second one of the staff confirms it. Use cases.

What is entered counts for nothing until another person has looked at the evidence. It is about the text,
the frame, the consents and the works list of the moment at which it was entered: where one of them has
moved, it is not confirmed. What the company's own signatory has answered here is never replaced by what
staff heard: a word given with two factors outweighs one that somebody else wrote down. The signatory
replaces what was recorded by answering, or takes it back, as any answer of the company's.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.members import service as members
from portal.members.authority_rules import same_name
from portal.members.seats.authority import Files
from portal.signoffs import tally
from portal.signoffs.answers import preparation
from portal.signoffs.answers.service import place, placed_by, receipt_of
from portal.signoffs.consents import from_json
from portal.signoffs.dto import ReceiptView, RoundView, SignoffView
from portal.signoffs.models import Decision, HeardOutcome, OfflineAnswer, RollEntry, Round, Signoff
from portal.signoffs.offline import emails
from portal.signoffs.offline.validation import (
    Heard,
    as_said,
    evidence_name,
    evidence_problems,
    evidence_type,
    heard_problems,
)
from portal.signoffs.preconditions import (
    MAX_REASON,
    Submission,
    contents_of,
    decision_of,
    require_current,
    require_open,
    submission_now,
)
from portal.signoffs.receipts.document import DisplayedDigests, instant
from portal.signoffs.seat_check import is_same_person, require_live_seat

RECORDED: Final = "signoffs:act:recorded"
"""The log's entry that an act was recorded by staff; it stands beside the one of any act."""
OWN_ANSWER: Final = msg(
    "The company’s own signatory has answered here. Only the company changes or withdraws that answer."
)


@dataclass(frozen=True)
class HeardView:
    """An answer that staff entered. ``content`` as `preparing.content`; ``files`` with name, size and digest.

    ``state``: *waiting* for a second one of the staff, *confirmed* or *returned*.
    """

    id: str
    round_id: str
    member_id: str
    names: Mapping[str, str]
    heard: Mapping[str, str]
    content: Mapping[str, Any]
    shown: Mapping[str, str | None]
    files: tuple[Mapping[str, Any], ...]
    person_id: str
    person_name: str
    at: datetime
    state: str
    signoff_id: str | None
    decided_by: str
    decided_at: datetime | None
    reason: str

    @property
    def digest(self) -> str:
        """Of all that whoever confirms has looked at."""
        shown = [dict(one) for one in self.files]
        return digest_of([self.id, dict(self.heard), dict(self.content), dict(self.shown), shown])


# --- entering ---------------------------------------------------------------------------------------


def enter(
    session: Session,
    act: Actor,
    *,
    round_id: str,
    member_id: str,
    heard: Heard,
    decision: Decision | str,
    shown: DisplayedDigests,
    uploads: Sequence[members.Upload],
    files: Files,
    key: str,
    consents: Mapping[str, Any] | None = None,
    reason: str = "",
    reservation: Mapping[str, str] | None = None,
) -> HeardView:
    """Write down what a company said; it waits for a second one of the staff, who is told.

    The same *key* again gives the same. Raises `NotFound` for who is not on the roll, `Stale` where what was
    *shown* has moved, `Conflict` where the company has answered itself, or another entry waits, `ValidationError` for
    what is missing: of the decision, of who said it when and how, or of the evidence.
    """
    require_permission(act, Permission.answer_record)
    row = db.lock(session, Round, round_id)
    line = session.get(RollEntry, (round_id, member_id))
    if line is None:
        raise NotFound(msg("This company is not on the roll of this vote."))
    again = session.scalar(
        sa.select(OfflineAnswer).where(OfflineAnswer.round_id == round_id, OfflineAnswer.key == key)
    )
    if again is not None:
        return _view(session, again)
    _require_apart(session, act, member_id, heard.name)
    view = tally.round_view(session, row)
    require_open(view, act)
    require_current(view, submission_now(session, view.campaign_id, member_id), shown)
    _require_nothing_newer(session, round_id, member_id, heard.at)
    if any(one.state == "waiting" for one in _views(session, round_id, member_id)):
        raise Conflict(msg("An answer of this company waits already. Have it confirmed or sent back first."))
    says = _content(
        session,
        act,
        view=view,
        heard=heard,
        uploads=uploads,
        decision=decision,
        consents=consents,
        reason=reason,
        reservation=reservation,
    )
    new = OfflineAnswer(
        id=new_id(),
        round_id=round_id,
        member_id=member_id,
        key=key,
        heard=_said(heard),
        content=says,
        shown=shown.as_json(),
        files=[_kept(one, files) for one in uploads],
        person_id=act.person_id,
        person_name=act.person_name,
        at=act.at,
    )
    session.add(new)
    session.flush()
    log.append(session, act, "signoffs:answer:heard", new.id, {"round": round_id})
    emails.to_confirm(session, act, round_=view, heard_id=new.id)
    return _view(session, new)


def _content(
    session: Session,
    act: Actor,
    *,
    view: RoundView,
    heard: Heard,
    uploads: Sequence[members.Upload],
    decision: Decision | str,
    consents: Mapping[str, Any] | None,
    reason: str,
    reservation: Mapping[str, str] | None,
) -> dict[str, Any]:
    """What the answer says (`preparing.content`). Raises `ValidationError` with all that is missing at once."""
    problems = [
        *heard_problems(heard, opened_at=view.opened_at, now=act.at),
        *evidence_problems([(one.name, one.data) for one in uploads]),
    ]
    try:
        chosen = decision_of(decision)
        given, objection = contents_of(session, view, chosen, as_said(consents or {}), reason, reservation)
    except ValidationError as error:
        raise ValidationError([*error.problems, *problems]) from error
    if problems:
        raise ValidationError(problems)
    return preparation.content(chosen, given, reason, objection)


def _said(heard: Heard) -> dict[str, str]:
    return {
        "name": heard.name.strip(),
        "office": heard.office.strip(),
        "channel": str(heard.channel),
        "at": instant(heard.at),
    }


def _kept(one: members.Upload, files: Files) -> dict[str, Any]:
    """What is known of a file; its bytes are in the store before a row names them."""
    kind = evidence_type(one.data)
    assert kind is not None  # evidence_problems
    return {
        "name": evidence_name(one.name, kind),
        "media_type": kind,
        "size": len(one.data),
        "sha256": files.put(one.data),
    }


def _require_apart(session: Session, act: Actor, member_id: str, said_by: str) -> None:
    """Nobody records or confirms for a company at which they have a seat, nor their own word."""
    if any(seat.person_id == act.person_id for seat in members.live_seats(session, member_id)):
        raise Forbidden(
            msg("You have a seat at this company. Somebody else of the staff records its answer.")
        )
    if same_name(act.person_name, said_by):
        raise Forbidden(msg("Nobody records their own word. Ask a colleague."))


def _require_nothing_newer(session: Session, round_id: str, member_id: str, said_at: datetime) -> None:
    """Stop where the company has answered here itself, or has said something else since."""
    acts = tally.history(session, round_id, member_id)
    if not acts:
        return
    last = acts[-1]
    if last.recorded is None and last.voice is not None:
        raise Conflict(OWN_ANSWER)
    if said_at < _said_at(last):
        raise Conflict(msg("The company has said something else since. Its latest word counts."))


def _said_at(last: SignoffView) -> datetime:
    return last.at if last.recorded is None else datetime.fromisoformat(last.recorded["said_at"])


# --- deciding ---------------------------------------------------------------------------------------


def confirm(session: Session, act: Actor, *, heard_id: str, shown: str) -> ReceiptView:
    """A second one of the staff has looked at the evidence: the answer is placed, and the company is told.

    *shown* is the digest (`HeardView.digest`) of what was on the screen. Pressed again it gives the same
    receipt. Raises `Forbidden` for whoever entered it, also by another seat or account of that name; `Stale`
    where text, frame, consents or works list have moved since it was entered; `Conflict` where the vote is
    over, the answer was sent back, or the company has answered itself meanwhile.
    """
    require_permission(act, Permission.answer_confirm, about=step_up_binding(heard_id, shown))
    row, found, view = _locked(session, heard_id, shown)
    if view.state == "returned":
        raise Conflict(msg("This answer was sent back. Enter it anew."))
    if view.signoff_id is not None:
        return receipt_of(session, session.get_one(Signoff, view.signoff_id))
    _require_another(session, act, view)
    require_live_seat(session, act, Permission.answer_confirm)
    round_ = tally.round_view(session, row)
    require_open(round_, act)
    submission = submission_now(session, round_.campaign_id, view.member_id)
    require_current(round_, submission, DisplayedDigests(**found.shown))
    _require_nothing_newer(session, row.id, view.member_id, datetime.fromisoformat(view.heard["at"]))
    placed = _place(session, act, round_, view, submission)
    _decide(session, act, view, signoff_id=placed.signoff.id)
    told = {"round": row.id, "act": placed.signoff.digest}
    log.append(session, act, RECORDED, placed.signoff.id, told)
    emails.recorded(session, act, round_=round_, heard=view.heard, signoff=placed.signoff)
    return placed


def send_back(session: Session, act: Actor, *, heard_id: str, shown: str, reason: str) -> HeardView:
    """The evidence does not show it, or it was entered wrongly; whoever entered it may take it back too."""
    require_permission(act, Permission.answer_record)
    _row, found, view = _locked(session, heard_id, shown)
    if view.state != "waiting":
        raise Conflict(msg("This answer has been decided on already."))
    if not reason.strip():
        raise ValidationError([FieldError("reason", msg("Say why, in a few words."))])
    if len(reason.strip()) > MAX_REASON:
        raise ValidationError([FieldError("reason", msg("At most %(n)s characters.", n=MAX_REASON))])
    _decide(session, act, view, reason=reason.strip())
    log.append(session, act, "signoffs:answer:returned", heard_id, {"round": view.round_id})
    decided = _view(session, found)
    round_ = tally.round_view(session, session.get_one(Round, view.round_id))
    emails.returned(session, act, round_=round_, heard_id=heard_id, to=view.person_id, reason=decided.reason)
    return decided


def _locked(session: Session, heard_id: str, shown: str) -> tuple[Round, OfflineAnswer, HeardView]:
    """The entry as it stands, under the lock of its round (the row that decides)."""
    found = session.get(OfflineAnswer, heard_id)
    if found is None:
        raise NotFound
    row = db.lock(session, Round, found.round_id)
    view = _view(session, found)
    if shown != view.digest:
        raise Conflict(msg("This is not the answer that was on your screen. Load the page again."))
    return row, found, view


def _require_another(session: Session, act: Actor, view: HeardView) -> None:
    """Two people, and not one with two seats or two accounts."""
    if is_same_person(act, view.person_id, view.person_name):
        raise Forbidden(msg("Whoever enters an answer does not confirm it. Ask a colleague."))
    _require_apart(session, act, view.member_id, view.heard["name"])


def _place(
    session: Session, act: Actor, round_: RoundView, view: HeardView, submission: Submission
) -> ReceiptView:
    line = session.get_one(RollEntry, (round_.id, view.member_id))
    key = f"heard-{view.id}"
    says = view.content
    return placed_by(session, line, key) or place(
        session,
        act,
        view=round_,
        line=line,
        decision=Decision(says["decision"]),
        given=from_json(says["consents"]),
        reason=says["reason"],
        objection=says["reservation"],
        submission=submission,
        key=key,
        authority=None,
        recorded=_recorded(act, view),
    )


def _recorded(act: Actor, view: HeardView) -> dict[str, Any]:
    """What the act's evidence says of how it came about: who said it, who entered and who confirmed it."""
    return {
        "id": view.id,
        "channel": view.heard["channel"],
        "said_by": {"name": view.heard["name"], "office": view.heard["office"]},
        "said_at": view.heard["at"],
        "entered": {"person": {"id": view.person_id, "name": view.person_name}, "at": instant(view.at)},
        "confirmed": {"person": {"id": act.person_id, "name": act.person_name}, "at": instant(act.at)},
        "files": [one["sha256"] for one in view.files],
    }


def _decide(
    session: Session, act: Actor, view: HeardView, *, signoff_id: str | None = None, reason: str = ""
) -> None:
    session.add(
        HeardOutcome(
            heard_id=view.id,
            signoff_id=signoff_id,
            reason=reason,
            person_id=act.person_id,
            person_name=act.person_name,
            at=act.at,
        )
    )
    session.flush()


# --- reading ----------------------------------------------------------------------------------------


def of_round(session: Session, act: Actor, *, round_id: str) -> tuple[HeardView, ...]:
    """What staff entered in a vote, oldest first; nothing for who may not read it."""
    if not (act.is_staff and act.may(Permission.heard_read)):
        return ()
    return _views(session, round_id)


def get(session: Session, act: Actor, *, heard_id: str) -> HeardView:
    """One entry: any for the secretariat and the auditor, for a company what was recorded in its name."""
    require_permission(act, Permission.heard_read)
    row = session.get(OfflineAnswer, heard_id)
    if row is None:
        raise NotFound
    view = _view(session, row)
    if not act.is_staff and (view.member_id != act.member_id or view.state != "confirmed"):
        raise NotFound
    return view


def evidence(
    session: Session, act: Actor, *, heard_id: str, number: int, files: Files
) -> tuple[Mapping[str, Any], bytes]:
    """A file that shows what was said, with its bytes; *number* counts from 1."""
    found = get(session, act, heard_id=heard_id).files
    if not 1 <= number <= len(found):
        raise NotFound
    return found[number - 1], files.get(found[number - 1]["sha256"])


@db.cached_query
def _views(session: Session, round_id: str, member_id: str | None = None) -> tuple[HeardView, ...]:
    query = sa.select(OfflineAnswer).where(OfflineAnswer.round_id == round_id).order_by(OfflineAnswer.id)
    if member_id is not None:
        query = query.where(OfflineAnswer.member_id == member_id)
    return tuple(_view(session, row) for row in session.scalars(query))


def _view(session: Session, row: OfflineAnswer) -> HeardView:
    line = session.get_one(RollEntry, (row.round_id, row.member_id))
    view = HeardView(
        row.id,
        row.round_id,
        row.member_id,
        line.names,
        row.heard,
        row.content,
        row.shown,
        tuple(row.files),
        row.person_id,
        row.person_name,
        row.at,
        "waiting",
        None,
        "",
        None,
        "",
    )
    end = session.get(HeardOutcome, row.id)
    if end is None:
        return view
    return replace(
        view,
        state="returned" if end.signoff_id is None else "confirmed",
        signoff_id=end.signoff_id,
        decided_by=end.person_name,
        decided_at=end.at,
        reason=end.reason,
    )
