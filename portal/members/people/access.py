"""End an email address's access to a company. Every page, import and API call does so through `end_access`.

Signature requests belong to a higher layer. Their `IS_CURRENT` reads the ending through `has_ended`, so
links, codes and sessions stop working at once. A job then revokes the requests and passes them on.

An ending applies to requests with older ids, so the clocks of web nodes must agree to within the time between
sending a letter and correcting an address.
"""

from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import find_person
from portal.jobs import queue
from portal.members.invitations.revocation import revoke_locked_invitation
from portal.members.merged_entries import list_with_merged
from portal.members.models import EndedAccess, Invitation, InvitationState, Member, Seat
from portal.members.people.appointments import dismiss_signer
from portal.members.seats.ending import end_locked_seat

ACCESS_ENDED_JOB: Final = "signoffs.settle_ended_access"


def end_access(
    session: Session,
    actor: Actor,
    member_id: str,
    email: str,
    *,
    pass_to_contact: bool = False,
    binding: str | None = None,
) -> None:
    """End the address's links, codes, code sessions and invitations for the company, in every case.

    It can be sent new requests. With *pass_to_contact*, the worker gives the letters for which it was the
    signer to whoever is then the company's contact. The caller must check the permission to edit members.

    Pages pass *binding*, the binding of their step-up, which lets the worker invite the successor. If
    `needs_step_up`, that raises `StepUpRequiredError` without a proof. A seat stays until `remove_account`.
    """
    confirmed_contact = None
    if binding is not None and needs_step_up(session, member_id, email):
        require_permission(actor, Permission.invitation_send, member_id=member_id, binding=binding)
        confirmed_contact = get_contact_binding(session, member_id)
    key, member_ids = address_key(email), list_with_merged(session, member_id)
    endings = [EndedAccess(id=new_id(), member_id=entry, email_key=key, at=actor.at) for entry in member_ids]
    session.add_all(endings)
    dismiss_signer(session, member_id, email)
    invitations = sa.select(Invitation).filter_by(
        member_id=member_id, email_key=key, state=InvitationState.pending
    )
    for invitation in session.scalars(invitations.with_for_update()).all():
        revoke_locked_invitation(session, actor, invitation)
    ending_id = endings[0].id
    payload = {
        "ending_id": ending_id,
        "pass_to_contact": pass_to_contact,
        "by": actor.person_id,
        "confirmed_contact": confirmed_contact,
    }
    queue.enqueue_job(session, ACCESS_ENDED_JOB, f"{ACCESS_ENDED_JOB}:{ending_id}", payload, actor.at)
    log.append(session, actor, "members:access:ended", member_id, {"ending": ending_id})


def remove_account(session: Session, actor: Actor, member_id: str, email: str, *, binding: str) -> None:
    """End the address's seat at the company, if any. Call it after `end_access`, with the same step-up."""
    if seat := find_seat(session, member_id, email, lock=True):
        require_permission(actor, Permission.seat_manage, member_id=member_id, to_look=True)
        require_permission(actor, Permission.invitation_send, member_id=member_id, binding=binding)
        end_locked_seat(session, actor, seat)


def needs_step_up(session: Session, member_id: str, email: str) -> bool:
    """Return True if the address has, or was invited to, a role that a successor may need."""
    offered = sa.select(Invitation.roles).filter_by(member_id=member_id, email_key=address_key(email))
    return bool(find_seat(session, member_id, email)) or any(session.scalars(offered).all())


def find_seat(session: Session, member_id: str, email: str, *, lock: bool = False) -> Seat | None:
    """Return the active seat at the member of the account with this address, if any."""
    person = find_person(session, email)
    query = sa.select(Seat).filter_by(member_id=member_id, person_id=person and person.id, ended_at=None)
    return session.scalar(query.with_for_update() if lock else query)


def get_contact_binding(session: Session, member_id: str) -> str:
    """Return a digest of the member's contact, so that a step-up for one contact serves no later one."""
    member = session.get_one(Member, member_id)
    return step_up_binding(member_id, member.contact_email, member.contact_name, member.contact_title)


def has_ended(
    member_id: sa.SQLColumnExpression[Any],
    email_key: sa.SQLColumnExpression[Any],
    since_id: sa.SQLColumnExpression[Any],
) -> sa.Exists:
    """Return the condition that the address's access to the member ended after *since_id* was generated."""
    is_later = (
        EndedAccess.member_id == member_id,
        EndedAccess.email_key == email_key,
        EndedAccess.id > since_id,
    )
    return sa.select(EndedAccess.id).where(*is_later).correlate_except(EndedAccess).exists()


def find_ending(session: Session, ending_id: str) -> tuple[str, str] | None:
    """Return the member id and address key of an ending, or None if the person has been erased since."""
    row = session.get(EndedAccess, ending_id)
    return (row.member_id, row.email_key) if row else None
