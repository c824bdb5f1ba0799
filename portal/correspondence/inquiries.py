"""A member's own claim about an output: raised with its exhibits, forwarded, answered.

No other member sees any of it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, Forbidden, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.correspondence import validators
from portal.correspondence.dto import Attachment, InquiryView, inquiry_view
from portal.correspondence.models import INQUIRY_STEPS, Inquiry, InquiryExhibit, InquiryState
from portal.correspondence.visibility import require_part
from portal.members import service as members
from portal.notifications import outbox

MOST_EXHIBITS: Final = 10


def of_campaign(session: Session, act: Actor, campaign_id: str) -> tuple[InquiryView, ...]:
    """All inquiries for staff, its own for a member, oldest first (for this room)."""
    query = sa.select(Inquiry).where(Inquiry.campaign_id == campaign_id)
    if not act.is_staff:
        query = query.where(Inquiry.member_id == act.member_id)
    return tuple(inquiry_view(row) for row in session.scalars(query.order_by(Inquiry.raised_at, Inquiry.id)))


def inquiry(session: Session, act: Actor, *, inquiry_id: str) -> InquiryView:
    """One inquiry. Raises `NotFound` where it is another member's."""
    row = session.get(Inquiry, inquiry_id)
    if row is None:
        raise NotFound
    require_permission(act, Permission.correspondence_read, member_id=row.member_id)
    return inquiry_view(row)


def raise_inquiry(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    text: str,
    url: str | None = None,
    exhibits: Sequence[Attachment] = (),
) -> InquiryView:
    """A member's own claim about an output. Raises `NotFound` where it has no part in the campaign."""
    require_permission(act, Permission.inquiry_raise)
    if act.member_id is None:
        raise Forbidden(msg("Only a member raises an inquiry, in its own name."))
    require_part(session, act, campaign_id)
    if len(exhibits) > MOST_EXHIBITS:
        raise ValidationError(
            [FieldError("exhibits", msg("An inquiry takes at most %(n)s files.", n=MOST_EXHIBITS))]
        )
    row = Inquiry(
        id=new_id(),
        campaign_id=campaign_id,
        member_id=act.member_id,
        state=InquiryState.open,
        text=validators.text("text", text),
        url=validators.web_address(url),
        raised_at=act.at,
        raised_by=act.person_id,
    )
    session.add(row)
    session.flush()
    session.add_all(
        InquiryExhibit(inquiry_id=row.id, number=number, file_digest=one.digest, file_name=one.name)
        for number, one in enumerate(exhibits, start=1)
    )
    payload = {"campaign": campaign_id, "exhibits": [one.digest for one in exhibits]}
    log.append(session, act, "correspondence:inquiry:raised", row.id, payload)
    return inquiry_view(row)


def move_member(session: Session, act: Actor, *, twin_id: str, kept_id: str) -> None:
    """Two entries of one member become one: its inquiries go over, so that the answers reach it.

    For `portal.dashboard.member_merge`, after its checks.
    """
    rows = session.scalars(sa.select(Inquiry).where(Inquiry.member_id == twin_id).order_by(Inquiry.id))
    for row in rows.all():
        db.lock(session, Inquiry, row.id).member_id = kept_id
        log.append(session, act, "correspondence:inquiry:moved", row.id, {"member": kept_id})
    session.flush()


def count_inquiries(session: Session, member_id: str) -> int:
    """How many inquiries a member has raised; the caller decides who may know."""
    query = sa.select(sa.func.count()).select_from(Inquiry).where(Inquiry.member_id == member_id)
    return session.scalar(query) or 0


def forward_inquiry(session: Session, act: Actor, *, inquiry_id: str) -> InquiryView:
    """Record that the secretariat has passed it on to the addressee."""
    require_permission(act, Permission.inquiry_handle)
    row = db.lock(session, Inquiry, inquiry_id)
    row.state = transition(INQUIRY_STEPS, row.state, InquiryState.forwarded, msg("This inquiry"))
    row.forwarded_at = act.at
    log.append(session, act, "correspondence:inquiry:forwarded", row.id, {"campaign": row.campaign_id})
    return inquiry_view(row)


def answer_inquiry(session: Session, act: Actor, *, inquiry_id: str, answer: str) -> InquiryView:
    """Record the answer for the member that raised it."""
    require_permission(act, Permission.inquiry_handle)
    row = db.lock(session, Inquiry, inquiry_id)
    row.state = transition(INQUIRY_STEPS, row.state, InquiryState.answered, msg("This inquiry"))
    row.answer = validators.text("answer", answer)
    row.answered_at = act.at
    log.append(session, act, "correspondence:inquiry:answered", row.id, {"campaign": row.campaign_id})
    _tell_answered(session, act, row)
    return inquiry_view(row)


def _tell_answered(session: Session, act: Actor, row: Inquiry) -> None:
    """The answer itself stays in the portal: mail is read by more people."""
    for seat in members.live_seats(session, row.member_id):
        context = {"inquiry_id": row.id, "member": dict(seat.member_names or {}), "reader": seat.person_name}
        outbox.add(
            session,
            act,
            key=f"correspondence/answered:{row.id}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template="correspondence/answered",
            context=context,
        )


def inquiry_exhibits(session: Session, act: Actor, *, inquiry_id: str) -> dict[int, Attachment]:
    """The files of an inquiry by number. Raises `NotFound` where it is another member's."""
    inquiry(session, act, inquiry_id=inquiry_id)
    query = sa.select(InquiryExhibit).where(InquiryExhibit.inquiry_id == inquiry_id)
    rows = session.scalars(query.order_by(InquiryExhibit.number))
    return {row.number: Attachment(row.file_name, row.file_digest) for row in rows}
