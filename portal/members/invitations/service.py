"""Send, revoke, accept and decline invitations to a seat.

The link contains a 256-bit token, of which only the hash is stored. The token is encrypted in the outbox and
wiped after sending, and no page displays it, so staff cannot obtain a member's link. Opening the link changes
nothing, because mail scanners open links.
"""

from __future__ import annotations

import re
import secrets
import unicodedata
from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import (
    Actor,
    Factor,
    FactorKind,
    require_permission,
    step_up_binding,
    step_up_binding_with_input,
)
from portal.core.digest import hash_token
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import LANGUAGES, SOURCE_LANGUAGE, LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.core.state_machine import transition
from portal.identity import service as identity
from portal.identity.people.email_addresses import address_key, get_email_error
from portal.members.dto import AcceptedInvitation, InvitationView, SeatView
from portal.members.invitations.dto import (
    build_invitation_view,
    build_invitation_views,
    find_account,
    message_key,
)
from portal.members.models import INVITATION_MOVES, Association, Invitation, InvitationState, Member, Seat
from portal.members.registry.service import member_names
from portal.members.seats.service import (
    check_roles,
    end_handed_over_seat,
    get_authority_error,
    make_seat,
    require_administrator,
    require_seat_permission,
)
from portal.notifications import outbox

INVITATION_LIFETIME: Final = timedelta(days=14)


# --- Sending ---


def invite_person(
    session: Session,
    act: Actor,
    *,
    email: str,
    name: str,
    roles: Collection[Role],
    member_id: str | None,
    language: str | None = None,
    title: Mapping[str, str] | None = None,
    authority: str = "",
) -> InvitationView:
    """Email an invitation to a seat at a member, or at the association if *member_id* is None.

    Raises `StepUpRequiredError` without a step-up for this address, member and roles, `ValidationError` for
    an invalid address, and `Conflict` if the address already has an invitation or a seat there.
    """
    require_seat_permission(
        act, Permission.invitation_send, member_id, get_invitation_binding(member_id, email, roles)
    )
    if problem := get_authority_error(roles, authority):
        raise ValidationError([*_get_invitee_errors(email, name), FieldError("authority", problem)])
    return create_invitation(
        session,
        act,
        email=email,
        name=name,
        roles=roles,
        member_id=member_id,
        language=language,
        title=title,
        authority=authority,
        by_staff=act.is_staff,
    )


def get_invitation_binding(member_id: str | None, email: str, roles: Collection[Role]) -> str:
    """Return the step-up binding for an invitation: the member, the email address and the roles."""
    return step_up_binding_with_input(
        step_up_binding("invite", member_id), [email], [role.value for role in roles]
    )


def create_invitation(
    session: Session,
    act: Actor,
    *,
    email: str,
    name: str,
    roles: Collection[Role],
    member_id: str | None,
    by_staff: bool,
    language: str | None = None,
    title: Mapping[str, str] | None = None,
    authority: str = "",
    follows: Invitation | None = None,
    instead_of: str | None = None,
) -> InvitationView:
    """Create and email an invitation, either new or as a follow-up. Private to this package.

    The caller must have required a step-up for exactly this grant (decision 0014). *instead_of* is a seat
    being handed over, which ends on acceptance; no authority is stated then, and it must be claimed again.
    Unless *by_staff* is set, the authority is not vouched for and a signatory role awaits verification.
    """
    require_seat_permission(act, Permission.invitation_send, member_id, to_look=True)
    if problems := _get_invitee_errors(email, name):
        raise ValidationError(problems)
    person = identity.find_person(session, email)
    check_roles(act, member_id, roles, for_self=person is not None and person.id == act.person_id)
    if member_id is not None:
        # The lock serializes concurrent invitations to the same address.
        require_current_member(db.lock_row(session, Member, member_id))
    check_not_already_invited(session, act, email, member_id)
    row, token = insert_invitation(
        session,
        act,
        email=email,
        name=name,
        roles=roles,
        member_id=member_id,
        language=language,
        title=title or {},
        authority=authority,
        by_staff=by_staff,
        follows=follows,
    )
    row.instead_of = instead_of
    _queue_email(session, act, row, token)
    return build_invitation_view(session, row)


def require_current_member(member: Member) -> None:
    """Raise `Conflict` if the member has left the association."""
    if member.left_at is not None:
        raise Conflict(msg("This company is no longer a member."))


def _get_invitee_errors(email: str, name: str) -> list[FieldError]:
    checks = (
        ("email", get_email_error(email)),
        ("name", get_invitee_name_error(name) if name.strip() else None),
    )
    return [FieldError(field_name, message) for field_name, message in checks if message is not None]


def get_invitee_name_error(name: str) -> LazyMessage | None:
    """Return an error message for a name that is unsafe to print in emails and signatures, or None.

    A line break would let the inviter inject text under the association's name, and a bidirectional control
    character can disguise one name as another (UAX #9; Trojan Source, CVE-2021-42574).
    """
    if any(unicodedata.category(c) in {"Cc", "Cf", "Cs", "Co", "Zl", "Zp"} for c in name.strip()):
        return msg("This text contains hidden control characters. Remove them or retype the text.")
    return identity.get_person_name_error(name)


def check_not_already_invited(session: Session, act: Actor, email: str, member_id: str | None) -> None:
    """Raise `Conflict` if the address already has a pending invitation or a seat at this member."""
    waiting = session.scalars(
        sa.select(Invitation).where(
            Invitation.email_key == address_key(email),
            Invitation.member_id == member_id,
            Invitation.state == InvitationState.pending,
            Invitation.expires_at > act.at,
        )
    ).first()
    if waiting is not None:
        raise Conflict(msg("%(email)s has already been invited. Resend the invitation instead.", email=email))
    person = identity.find_person(session, email)
    if person is not None:
        seat = sa.select(Seat.id).where(
            Seat.person_id == person.id, Seat.member_id == member_id, Seat.ended_at.is_(None)
        )
        if session.scalar(seat) is not None:
            raise Conflict(
                msg("%(email)s already has access. Change this user’s roles instead.", email=email)
            )


def insert_invitation(
    session: Session,
    act: Actor,
    *,
    email: str,
    name: str,
    roles: Collection[Role],
    member_id: str | None,
    language: str | None,
    title: Mapping[str, str],
    authority: str,
    by_staff: bool,
    follows: Invitation | None = None,
) -> tuple[Invitation, str]:
    """Store an invitation without emailing it, and return it with its token. Private to this package."""
    association = session.get(Association, 1)
    chosen = language or (association.language if association else SOURCE_LANGUAGE)
    token = secrets.token_urlsafe(32)
    row = Invitation(
        id=new_id(),
        member_id=member_id,
        email=email.strip(),
        email_key=address_key(email),
        name=name.strip(),
        language=chosen if chosen in LANGUAGES else SOURCE_LANGUAGE,
        roles=sorted(role.value for role in roles),
        title={key: text for key, text in title.items() if text},
        authority=authority.strip(),
        token_hash=hash_token(token),
        state=InvitationState.pending,
        created_at=act.at,
        sent_at=act.at,
        sendings=1,
        expires_at=act.at + INVITATION_LIFETIME,
        invited_by=act.person_id,
        by_staff=by_staff,
        remind=True,
        reminders=0,
        follows_id=follows.id if follows else None,
    )
    session.add(row)
    session.flush()
    log.append(session, act, "members:invitation:sent", row.id, {"member": member_id, "roles": row.roles})
    return row, token


def _queue_email(
    session: Session, act: Actor, row: Invitation, token: str, *, reminder: bool = False
) -> None:
    names = member_names(session, [row.member_id])[row.member_id] if row.member_id else None
    association = session.get(Association, 1)
    # An existing user's language preference takes precedence.
    person = identity.find_person(session, row.email)
    inviter = identity.get_people(session, [row.invited_by]).get(row.invited_by) if row.invited_by else None
    outbox.enqueue_message(
        session,
        act,
        key=message_key(row.id, row.sendings),
        to=row.email,
        language=person.language if person else row.language,
        template="invitation_reminder" if reminder else "invitation",
        context={
            "name": row.name,
            "member_names": names and dict(names),
            "association_names": association.names if association else {},
            "contact": association.contact if association else "",
            "invited_by": inviter.name if inviter else "",
            "expires_at": row.expires_at.isoformat(),
        },
        secret={"path": f"/invitation/{token}"},
    )


def resend_invitation(session: Session, act: Actor, *, invitation_id: str) -> InvitationView:
    """Resend an invitation with a new link that is valid for 14 days. The old link stops working."""
    row = lock_managed_invitation(session, act, Permission.invitation_follow, invitation_id)
    if row.state is not InvitationState.pending:
        raise Conflict(msg("This invitation has already been answered or revoked."))
    row.sent_at, row.expires_at = act.at, act.at + INVITATION_LIFETIME
    row.reminders, row.reminded_at = 0, None
    _send_new_link(session, act, row)
    log.append(session, act, "members:invitation:resent", row.id, {"sendings": row.sendings})
    return build_invitation_view(session, row)


def _send_new_link(session: Session, act: Actor, row: Invitation, *, reminder: bool = False) -> None:
    """Rotate the token and queue a new email, cancelling the previous one if it is still unsent."""
    outbox.cancel_message(session, act, key=message_key(row.id, row.sendings))
    token = secrets.token_urlsafe(32)
    row.token_hash = hash_token(token)
    row.sendings += 1
    session.flush()
    _queue_email(session, act, row, token, reminder=reminder)


def queue_invitation_reminder(session: Session, act: Actor, row: Invitation) -> None:
    """Send a reminder for a locked invitation that is due, without extending its expiry."""
    row.reminders += 1
    row.reminded_at = act.at
    _send_new_link(session, act, row, reminder=True)
    log.append(session, act, "members:invitation:reminded", row.id, {"reminders": row.reminders})


def revoke_invitation(session: Session, act: Actor, *, invitation_id: str) -> str | None:
    """Revoke an invitation and return its member's ID (None for the association)."""
    row = lock_managed_invitation(session, act, Permission.invitation_revoke, invitation_id)
    revoke_locked_invitation(session, act, row)
    return row.member_id


def revoke_locked_invitation(session: Session, act: Actor, row: Invitation) -> None:
    """Revoke a locked invitation and cancel its unsent email. The caller must check permissions."""
    row.state = transition(INVITATION_MOVES, row.state, InvitationState.revoked, describe_invitation(row))
    session.flush()
    outbox.cancel_message(session, act, key=message_key(row.id, row.sendings))
    log.append(session, act, "members:invitation:revoked", row.id, {})


def lock_managed_invitation(
    session: Session, act: Actor, permission: Permission, invitation_id: str, about: str = ""
) -> Invitation:
    """Lock and return an invitation if the actor may manage it. Private to this package.

    Other actors learn nothing about it. *about* is the step-up binding, if *permission* requires one.
    """
    owner = session.execute(sa.select(Invitation.member_id).where(Invitation.id == invitation_id)).first()
    if owner is None:
        raise NotFound
    require_seat_permission(act, permission, owner[0], about)
    require_administrator(act, owner[0])
    return db.lock_row(session, Invitation, invitation_id)


def require_invitation_read(act: Actor, member_id: str | None) -> None:
    """Require permission to read the invitations of a member (None for the association)."""
    require_seat_permission(act, Permission.seat_read, member_id)


def list_invitations(session: Session, act: Actor, *, member_id: str | None) -> tuple[InvitationView, ...]:
    """Return the invitations of a member (None for the association) with delivery states, newest first."""
    require_invitation_read(act, member_id)
    query = sa.select(Invitation).where(Invitation.member_id == member_id).order_by(Invitation.id.desc())
    return build_invitation_views(session, session.scalars(query))


def has_pending_invitations(session: Session) -> bool:
    """Return True if any invitation is unanswered, even an expired one. The caller checks access."""
    pending = sa.select(Invitation.id).where(Invitation.state == InvitationState.pending)
    return session.scalar(pending.limit(1)) is not None


def describe_invitation(row: Invitation) -> LazyMessage:
    """Return the phrase that names an invitation in error messages."""
    return msg("The invitation to %(email)s", email=row.email)


# --- Answering ---


_TOKEN: Final = re.compile(r"[A-Za-z0-9_-]{43}", re.ASCII)


def _hash_link_token(token: str) -> str:
    """Return the hash of a link's token, or "" (which matches nothing) if the token is malformed."""
    return hash_token(token) if _TOKEN.fullmatch(token) else ""


def _get_by_hash(session: Session, hashed: str, *, lock: bool) -> Invitation:
    """Return the invitation with this hash. Unknown and superseded tokens raise the same `NotFound`."""
    query = sa.select(Invitation).where(Invitation.token_hash == hashed)
    query = query.with_for_update() if lock else query
    row = session.scalars(query.execution_options(populate_existing=True)).first()
    if row is None:
        raise NotFound(msg("This link is invalid or has expired. Ask the association for a new invitation."))
    return row


def read_invitation(session: Session, _act: Actor, *, token: str) -> InvitationView:
    """Return the invitation for a link's holder, whatever its state. Read-only.

    Raises `NotFound` if the link is unknown or has been replaced by a newer one.
    """
    return build_invitation_view(
        session, _get_by_hash(session, _hash_link_token(token), lock=False), to_holder=True
    )


def lock_open_invitation_by_token(session: Session, act: Actor, token: str) -> Invitation:
    """Call `lock_open_invitation` with the hash of a link's token."""
    return lock_open_invitation(session, act, _hash_link_token(token))


def lock_open_invitation(session: Session, act: Actor, hashed: str) -> Invitation:
    """Lock and return the invitation with this token hash. Raises `Conflict` if it cannot be answered."""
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
    if act.at >= row.expires_at:
        raise Conflict(msg("This invitation has expired. Ask the association to resend it."))
    if row.member_id is not None:
        require_current_member(db.lock_row(session, Member, row.member_id))
    return row


def accept_invitation(
    session: Session, act: Actor, *, token: str, name: str = "", password: str | None = None
) -> AcceptedInvitation:
    """Accept an invitation, once. A new user provides a name and password and is signed in.

    If the invited address has an account, the user must already be signed in to it: the link alone never
    grants access to an existing account. Raises `Conflict` with an explanation otherwise. A person who has
    only ever used emailed codes counts as new.
    """
    row = lock_open_invitation_by_token(session, act, token)
    person = identity.find_person(session, row.email)
    if act.person_id is not None and (person is None or person.id != act.person_id):
        raise Conflict(msg("This invitation is for a different account. Sign out, then open the link again."))
    if act.person_id is None and find_account(session, row.email) is not None:
        raise Conflict(msg("You already have an account. Sign in, then open the link again."))
    grant = None
    if person is not None and act.person_id is None:
        if password is None:
            raise ValidationError([FieldError("password", msg("Choose a password."))])
        identity.set_first_password(
            session, replace(act, person_id=person.id), person_id=person.id, password=password
        )
    if person is None:
        if problem := get_invitee_name_error(name or row.name):
            raise ValidationError([FieldError("name", problem)])
        if password is None:
            raise ValidationError([FieldError("password", msg("Choose a password."))])
        person = identity.create_person(
            session,
            act,
            email=row.email,
            name=name or row.name,
            language=act.language,
            password=password,
        )
    seat = grant_invited_seat(session, replace(act, person_id=person.id), row)
    if act.person_id is None:
        grant = identity.open_session(
            session, act, person_id=person.id, seat_id=seat.id, factors=[Factor(FactorKind.password, act.at)]
        )
    return AcceptedInvitation(person.id, seat.id, row.member_id, grant)


def grant_invited_seat(session: Session, act: Actor, row: Invitation) -> SeatView:
    """Give the invited seat to the actor. The caller must have verified that the actor is the invitee."""
    assert act.person_id is not None
    row.state = transition(INVITATION_MOVES, row.state, InvitationState.accepted, describe_invitation(row))
    row.answered_at = act.at
    seat = make_seat(
        session,
        act,
        person_id=act.person_id,
        member_id=row.member_id,
        roles=[Role(role) for role in row.roles],
        title=row.title,
        authority=row.authority,
        verified=row.by_staff,
        verified_by=row.invited_by,
        verified_name=row.name or None,
        # After a handover or a referral, the authority must be claimed separately.
        claim=row.instead_of is None and (row.by_staff or bool(row.authority)),
    )
    if row.instead_of is not None and row.instead_of != seat.id:
        end_handed_over_seat(session, act, row.instead_of)
    log.append(session, act, "members:invitation:accepted", row.id, {"seat": seat.id})
    return seat


def decline_invitation(session: Session, act: Actor, *, token: str, reason: str) -> None:
    """Decline an invitation with an optional reason. To refer a colleague, use `redirect_invitation`."""
    row = lock_open_invitation_by_token(session, act, token)
    if len(reason) > 2_000:
        raise ValidationError([FieldError("reason", msg("Enter no more than %(n)s characters.", n=2_000))])
    row.state = transition(INVITATION_MOVES, row.state, InvitationState.declined, describe_invitation(row))
    row.answered_at, row.reason = act.at, reason.strip() or None
    session.flush()
    log.append(session, act, "members:invitation:declined", row.id, {})


def create_first_administrator(session: Session, act: Actor, *, email: str, name: str) -> str:
    """Invite the first administrator and return the link's token for the command line to print.

    Allowed only from the command line, while there is no administrator. The link is printed instead of
    emailed, because nobody could handle replies yet.
    """
    require_permission(act, Permission.association_edit)
    if Role.system not in act.roles:
        raise NotFound
    seats = session.scalars(sa.select(Seat).where(Seat.member_id.is_(None), Seat.ended_at.is_(None)))
    if any(Role.administrator.value in seat.roles for seat in seats):
        raise Conflict(msg("An administrator already exists. Ask them to invite other staff."))
    if problem := get_email_error(email):
        raise ValidationError([FieldError("email", problem)])
    pending = sa.select(Invitation).where(
        Invitation.member_id.is_(None),
        Invitation.email_key == address_key(email),
        Invitation.state == InvitationState.pending,
    )
    for old in session.scalars(pending):
        old.state = transition(INVITATION_MOVES, old.state, InvitationState.revoked, describe_invitation(old))
    _, token = insert_invitation(
        session,
        act,
        email=email,
        name=name,
        roles=[Role.administrator, Role.case_manager],
        member_id=None,
        language=act.language,
        title={},
        authority="",
        by_staff=True,
    )
    return token
