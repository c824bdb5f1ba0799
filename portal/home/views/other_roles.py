"""Show an officer who also signs for a company what awaits them in the role that they are not using."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from typing import Any

from flask import url_for
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage
from portal.core.permissions import Permission, Role
from portal.home import letter_list
from portal.home.member_letters import list_member_letters
from portal.identity.sso.providers import may_act_for
from portal.members.seats.service import list_person_seats
from portal.signoffs.requests import mailbox
from portal.web.context import SignedInUser, current_actor, get_signed_in_user
from portal.web.parameters import COMPANY_PARAMETER


@dataclass(frozen=True)
class OtherRoleTask:
    """A task for a ``company``, or else the association. ``seat_id`` is the seat to switch to, if any."""

    subject: Mapping[str, str]
    company: Mapping[str, str] | None
    label: LazyMessage
    url: str
    _: KW_ONLY
    seat_id: str | None
    recipient: Mapping[str, str] | None = None


def list_other_role_tasks() -> list[OtherRoleTask]:
    actor, user = current_actor(), get_signed_in_user()
    may_have_both = Role.officer in actor.roles or (actor.member_id and user.seats != 1)
    return (
        db.read(_load_tasks, actor, user)
        if may_have_both and user.is_strong and not user.is_code_session
        else []
    )


def _load_tasks(session: Session, actor: Actor, user: SignedInUser) -> list[OtherRoleTask]:
    roles = mailbox.list_roles(session, actor, token=user.token) if actor.is_staff else []
    signers = [mailbox.act_as(actor, role) for role in roles]
    tasks = (
        list(_iter_company_tasks(session, replace(actor, roles=frozenset()), signers, None))
        if signers
        else []
    )
    seats = list_person_seats(session, user.person_id)
    for seat in seats:
        if seat.has_left or not may_act_for(session, session_id=user.session_id, member_id=seat.member_id):
            continue
        other = replace(actor, member_id=seat.member_id, roles=seat.roles, grant=None)
        if actor.is_staff and Role.signatory in seat.roles:
            listed = [(task.company, task.subject) for task in tasks]
            found = _iter_company_tasks(session, other, (), seat.id)
            tasks += [task for task in found if (task.company, task.subject) not in listed]
        elif not actor.is_staff and Role.officer in seat.roles:
            tasks += _iter_officer_tasks(session, other, seat.id if len(seats) > 1 else None)
    return tasks


def _iter_company_tasks(
    session: Session, actor: Actor, signers: Sequence[Actor], seat_id: str | None
) -> Iterator[OtherRoleTask]:
    for row in list_member_letters(session, actor, signers):
        if task := row.task:
            yield OtherRoleTask(
                row.subject,
                row.company,
                task.label,
                _build_url(task.link.endpoint, task.link.arguments),
                seat_id=seat_id,
                recipient=row.recipient,
            )


def _iter_officer_tasks(session: Session, actor: Actor, seat_id: str | None) -> Iterator[OtherRoleTask]:
    campaign_ids = letter_list.list_campaign_ids(session, actor)
    for row in letter_list.load_rows(session, actor, campaign_ids, actor.at.date(), with_rounds=False):
        for task in row.tasks:
            if task.permission is Permission.countersignature_place:
                yield OtherRoleTask(
                    row.status.campaign.title,
                    None,
                    task.label,
                    _build_url(task.endpoint, {**task.values, COMPANY_PARAMETER: ""}),
                    seat_id=seat_id,
                    recipient=row.recipient,
                )


def _build_url(endpoint: str, values: Mapping[str, Any]) -> str:
    return url_for(endpoint, **values)
