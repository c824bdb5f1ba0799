"""Read, accept and decline an invitation through its link. Reading changes nothing."""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, Factor, FactorKind
from portal.core.digest import hash_token
from portal.core.errors import Conflict, FieldError, NotFound, PortalError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.core.state_machine import transition
from portal.identity.people.credentials import is_covered_by_sso, set_first_password
from portal.identity.people.service import create_person, find_person, get_people
from portal.identity.sessions import open_session
from portal.identity.sso.login import SsoInvitation
from portal.members.authority_rules import MAX_REASON
from portal.members.dto import AcceptedInvitation, InvitationView, SeatView
from portal.members.invitations.dto import build_invitation_view, find_account
from portal.members.invitations.revocation import describe_invitation, revoke_locked_invitation
from portal.members.invitations.service import (
    get_invitee_name_error,
    require_current_member,
    select_open_invitations,
)
from portal.members.models import INVITATION_MOVES, Invitation, InvitationLink, InvitationState, Member
from portal.members.seats.service import end_handed_over_seat, list_person_seats, make_seat

_TOKEN: Final = re.compile(r"[A-Za-z0-9_-]{43}", re.ASCII)


def _hash_link_token(token: str) -> str:
    """Return the hash of a link's token, or "" (which matches nothing) if the token is malformed."""
    return hash_token(token) if _TOKEN.fullmatch(token) else ""


def _get_by_hash(session: Session, hashed: str, *, lock: bool) -> Invitation:
    """Return the invitation with this hash. Unknown and superseded tokens raise the same `NotFound`."""
    link = session.get(InvitationLink, hashed)
    query = sa.select(Invitation).where(
        Invitation.id == link.invitation_id if link else Invitation.token_hash == hashed
    )
    query = query.with_for_update() if lock else query
    row = session.scalars(query.execution_options(populate_existing=True)).first()
    if row is None:
        raise NotFound(msg("This link is invalid or has expired. Ask the association for a new invitation."))
    return row


def read_invitation(session: Session, _actor: Actor, *, token: str) -> InvitationView:
    """Return the invitation for a link's holder, whatever its state. Read-only.

    Raises `NotFound` if the link is unknown or has been replaced by a newer one.
    """
    hashed = _hash_link_token(token)
    view = build_invitation_view(session, _get_by_hash(session, hashed, lock=False), to_holder=True)
    return replace(view, in_letter_link=_is_letter_link(session, hashed))


def _is_letter_link(session: Session, hashed: str) -> bool:
    return session.get(InvitationLink, hashed) is not None


def lock_open_invitation_by_token(session: Session, actor: Actor, token: str) -> Invitation:
    """Call `lock_open_invitation` with the hash of a link's token."""
    return lock_open_invitation(session, actor, _hash_link_token(token))


def lock_open_invitation(session: Session, actor: Actor, hashed: str) -> Invitation:
    """Lock and return the invitation with this token hash. Raises `Conflict` if the actor cannot answer it.

    A letter's link may have been forwarded, so its holder must be signed in as the invitee or have proved
    the address (`Actor.proven_invitation`).
    """
    row = lock_pending_invitation(session, actor, hashed)
    if _is_letter_link(session, hashed) and actor.proven_invitation != hashed:
        invitee = find_person(session, row.email)
        if invitee is None or invitee.id != actor.person_id:
            raise Conflict(msg("Confirm your email address before you answer this invitation."))
    return row


def lock_pending_invitation(session: Session, actor: Actor, hashed: str) -> Invitation:
    """Like `lock_open_invitation`, for proving the address. The caller must not answer the invitation."""
    row = _get_by_hash(session, hashed, lock=True)
    if row.state is InvitationState.accepted:
        raise Conflict(msg("This invitation has already been accepted. Sign in with your password."))
    if row.state is InvitationState.redirected:
        raise Conflict(
            msg(
                "You have suggested a colleague instead. If you need a new invitation, contact the "
                "association."
            )
        )
    if row.state is not InvitationState.pending:
        raise Conflict(msg("This invitation was declined or revoked. Ask the association for a new one."))
    if actor.at >= row.expires_at:
        raise Conflict(msg("This invitation has expired. Ask the association to resend it."))
    if row.member_id is not None:
        require_current_member(db.lock_row(session, Member, row.member_id))
    return row


def accept_invitation(
    session: Session, actor: Actor, *, token: str, name: str = "", password: str | None = None
) -> AcceptedInvitation:
    """Accept an invitation, once. A new user provides a name and password and is signed in.

    If the invited address has an account, the user must already be signed in to it: the link alone never
    grants access to an existing account. Raises `Conflict` with an explanation otherwise. A person who has
    only ever used emailed codes counts as new.
    """
    row = lock_open_invitation_by_token(session, actor, token)
    person = find_person(session, row.email)
    if actor.person_id is not None and (person is None or person.id != actor.person_id):
        raise Conflict(msg("This invitation is for a different account. Sign out, then open the link again."))
    if actor.person_id is None and find_account(session, row.email) is not None:
        raise Conflict(msg("You already have an account. Sign in, then open the link again."))
    grant = None
    if person is None and (problem := get_invitee_name_error(name or row.name)):
        raise ValidationError([FieldError("name", problem)])
    if person is None or actor.person_id is None:
        if _is_letter_link(session, hash_token(token)) and is_covered_by_sso(
            session, member_id=row.member_id or "", email=row.email
        ):
            raise Conflict(msg("Accept this invitation with your company account."))
        if password is None:
            raise ValidationError([FieldError("password", msg("Choose a password."))])
        if person is None:
            person = create_person(
                session,
                actor,
                email=row.email,
                name=name or row.name,
                language=actor.language,
                password=password,
            )
        else:
            set_first_password(
                session, replace(actor, person_id=person.id), person_id=person.id, password=password
            )
    seat = grant_invited_seat(session, replace(actor, person_id=person.id), row)
    if actor.person_id is None:
        grant = open_session(
            session,
            actor,
            person_id=person.id,
            seat_id=seat.id,
            factors=[Factor(FactorKind.password, actor.at)],
        )
    return AcceptedInvitation(person.id, seat.id, row.member_id, grant)


def find_own_signer_invitation(session: Session, actor: Actor) -> str | None:
    """Return the hash of a letter's link that invites the signed-in user to sign for their company."""
    if actor.person_id is None or actor.member_id is None or actor.grant:
        return None
    email = get_people(session, [actor.person_id])[actor.person_id].email
    query = select_open_invitations(email, actor.member_id, actor.at).join(InvitationLink)
    rows = session.execute(query.add_columns(InvitationLink.token_hash)).all()
    return next((hashed for row, hashed in rows if Role.signatory in row.roles), None)


def accept_own_signer_invitation(session: Session, actor: Actor) -> SeatView | None:
    """Accept the invitation that `find_own_signer_invitation` finds, if any. It needs no link."""
    hashed = find_own_signer_invitation(session, actor)
    return (
        grant_invited_seat(session, actor, lock_open_invitation(session, actor, hashed)) if hashed else None
    )


def grant_invited_seat(session: Session, actor: Actor, row: Invitation) -> SeatView:
    """Give the invited seat to the actor. The caller must have verified that the actor is the invitee."""
    assert actor.person_id is not None
    if not row.roles:
        raise Conflict(msg("This invitation does not create an account. Open its link again to join."))
    row.state = transition(INVITATION_MOVES, row.state, InvitationState.accepted, describe_invitation(row))
    row.answered_at = actor.at
    seat = make_seat(
        session,
        actor,
        person_id=actor.person_id,
        member_id=row.member_id,
        roles=[Role(role) for role in row.roles],
        title=row.title,
        authority=row.authority,
        verified=row.by_staff,
        verified_by=row.invited_by,
        verified_name=row.name or None,
        # After a referral, or a signer's handover that states no basis, the authority must be claimed.
        claim=bool(row.authority) or (row.by_staff and (row.instead_of is None or row.member_id is None)),
        is_replaced=row.is_replaced,
    )
    if row.instead_of is not None and row.instead_of != seat.id:
        end_handed_over_seat(session, actor, row.instead_of, successor_id=seat.id)
    log.append(session, actor, "members:invitation:accepted", row.id, {"seat": seat.id})
    _revoke_redundant_invitations(session, actor, row, seat)
    return seat


def _revoke_redundant_invitations(
    session: Session, actor: Actor, accepted: Invitation, seat: SeatView
) -> None:
    """Revoke the person's other invitations to the company that would add nothing to *seat*."""
    query = sa.select(Invitation).filter_by(
        member_id=accepted.member_id,
        email_key=accepted.email_key,
        state=InvitationState.pending,
        instead_of=None,
    )
    # Waiting could deadlock with a second acceptance, which locks its invitation before the member.
    for other in session.scalars(query.with_for_update(skip_locked=True)).all():
        if other.roles and set(map(Role, other.roles)) <= seat.roles:
            revoke_locked_invitation(session, actor, other)


def decline_invitation(session: Session, actor: Actor, *, token: str, reason: str) -> None:
    """Decline an invitation with an optional reason. To refer a colleague, use `redirect_invitation`."""
    row = lock_open_invitation_by_token(session, actor, token)
    if len(reason) > MAX_REASON:
        raise ValidationError(
            [FieldError("reason", msg("Enter no more than %(n)s characters.", n=MAX_REASON))]
        )
    row.state = transition(INVITATION_MOVES, row.state, InvitationState.declined, describe_invitation(row))
    row.answered_at, row.reason = actor.at, reason.strip() or None
    session.flush()
    log.append(session, actor, "members:invitation:declined", row.id, {})


# --- Single sign-on ---


class SsoRegistryAdapter:
    """The member registry's implementation of `identity.SsoRegistry`."""

    def seats(self, session: Session, person_id: str) -> Mapping[str | None, str]:
        """Return the person's active seat IDs by member ID (None for the association)."""
        return {seat.member_id: seat.id for seat in list_person_seats(session, person_id)}

    def invited(self, session: Session, actor: Actor, token_hash: str) -> SsoInvitation | None:
        """Return the invitation with this token hash, if it can currently be accepted."""
        try:
            row = lock_pending_invitation(session, actor, token_hash)
        except PortalError:
            return None
        if not row.roles:
            return None
        return SsoInvitation(row.member_id, row.email, row.name, find_account(session, row.email) is not None)

    def accept(self, session: Session, actor: Actor, token_hash: str) -> str:
        """Accept the invitation for the actor and return the seat ID."""
        return grant_invited_seat(session, actor, lock_open_invitation(session, actor, token_hash)).id
