"""An answer is prepared by one person and signed by another: "hand to the signatory".

Anybody of the company who works on the case may prepare; what is prepared commits nobody. Where the
association wants two people (its setting ``two_people``), an answer is signed as somebody else prepared it,
about what is on the signatory's screen now, or it is refused.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, Forbidden
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.members import service as members
from portal.signoffs import emails, tally
from portal.signoffs.consents import Consents
from portal.signoffs.models import Decision, PreparedAnswer, Round
from portal.signoffs.preconditions import (
    contents_of,
    decision_of,
    require_current,
    require_open,
    roll_line_of,
    submission_now,
)
from portal.signoffs.receipts.document import DisplayedDigests, instant
from portal.signoffs.seat_check import is_same_person


@dataclass(frozen=True)
class Prepared:
    """An answer that waits for its signatory: what it says, by whom it was prepared, about which digests."""

    id: str
    person_id: str
    person_name: str
    content: Mapping[str, Any]
    shown: Mapping[str, str | None]
    at: datetime

    def is_about(self, shown: DisplayedDigests) -> bool:
        """Whether it was prepared looking at just this."""
        return dict(self.shown) == shown.as_json()


def content(
    decision: Decision, given: Consents | None, reason: str, objection: Mapping[str, str] | None
) -> dict[str, Any]:
    """What an answer says, as JSON: two answers are the same if this is."""
    return {
        "decision": decision.value,
        "consents": None if given is None else given.as_json(),
        "reason": " ".join(reason.split()) if decision is Decision.decline else "",
        "reservation": None if objection is None else dict(objection),
    }


def prepare(
    session: Session,
    act: Actor,
    *,
    round_id: str,
    decision: Decision | str,
    shown: DisplayedDigests,
    consents: Mapping[str, Any] | None = None,
    reason: str = "",
    reservation: Mapping[str, str] | None = None,
) -> Prepared:
    """Keep an answer for the signatory, in place of what was prepared before; it commits nobody.

    Raises what `acts.sign` raises for an answer that is not whole, not current, or comes too late.
    """
    require_permission(act, Permission.answer_prepare, member_id=act.member_id)
    row = db.lock(session, Round, round_id)
    line = roll_line_of(session, act, row)
    if act.person_id is None:
        raise Forbidden(msg("An answer is prepared by a person."))
    decision = decision_of(decision)
    view = tally.round_view(session, row)
    require_open(view, act)
    require_current(view, submission_now(session, view.campaign_id, line.member_id), shown)
    given, objection = contents_of(session, view, decision, consents, reason, reservation)
    new = PreparedAnswer(
        id=new_id(),
        round_id=round_id,
        member_id=line.member_id,
        person_id=act.person_id,
        content=content(decision, given, reason, objection),
        shown=shown.as_json(),
        at=act.at,
    )
    session.add(new)
    session.flush()
    log.append(session, act, "signoffs:answer:prepared", new.id, {"round": round_id})
    signatories = members.live_seats(session, line.member_id, Role.signatory)
    emails.prepared(session, act, round_=view, prepared_id=new.id, seats=signatories)
    return _view(session, new)


def latest(session: Session, round_id: str, member_id: str) -> Prepared | None:
    """The answer that was prepared last for a member. Access is the caller's."""
    row = db.first(_latest(session, round_id, member_id))
    return None if row is None else _view(session, row)


@db.prepared
def _latest(round_id: str, member_id: str) -> sa.Select[PreparedAnswer]:
    query = sa.select(PreparedAnswer).where(
        PreparedAnswer.round_id == round_id, PreparedAnswer.member_id == member_id
    )
    return query.order_by(PreparedAnswer.at.desc(), PreparedAnswer.id.desc()).limit(1)


def _view(session: Session, row: PreparedAnswer) -> Prepared:
    name = identity.people(session, [row.person_id])[row.person_id].name
    return Prepared(row.id, row.person_id, name, row.content, row.shown, row.at)


def two_people(session: Session, act: Actor) -> bool:
    """Whether the association wants preparer and signatory to be two people."""
    found = members.find_association(session, act)
    return found is not None and bool(found.settings.get("two_people"))


def on_what(
    session: Session,
    act: Actor,
    *,
    round_id: str,
    member_id: str,
    shown: DisplayedDigests,
    says: Mapping[str, Any],
) -> dict[str, Any] | None:
    """Who prepared the answer that is signed now, for its evidence; None where nobody else did, and need not.

    *says* is its `content`. Raises `Conflict` where two people are wanted and it was not prepared by somebody
    else, about what is shown, and just so.
    """
    last = latest(session, round_id, member_id)
    fits = last is not None and last.is_about(shown) and dict(last.content) == dict(says)
    own = last is not None and is_same_person(act, last.person_id, last.person_name)
    if last is not None and fits and not own:
        person = {"id": last.person_id, "name": last.person_name}
        return {"id": last.id, "person": person, "at": instant(last.at)}
    if Role.system in act.roles or not two_people(session, act):
        return None
    if last is None or not last.is_about(shown):
        raise Conflict(
            msg(
                "The association wants two people: a colleague prepares the answer to what is on this page, "
                "then you sign it. Nobody has prepared one yet."
            )
        )
    if own:
        raise Conflict(
            msg(
                "The association wants two people, and you prepared this answer yourself. "
                "Have a colleague prepare it, or have another signatory sign it."
            )
        )
    raise Conflict(
        msg(
            "The association wants two people: sign the answer as %(name)s prepared it, "
            "or have it prepared anew with your changes.",
            name=last.person_name,
        )
    )
