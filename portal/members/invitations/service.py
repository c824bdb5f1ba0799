"""Send, list and revoke invitations to a seat. The invitee's side is in `answers`.

The link contains a 256-bit token, of which only the hash is stored. The token is encrypted in the outbox and
wiped after sending, and no page displays it, so staff cannot obtain a member's link. Opening the link changes
nothing, because mail scanners open links.
"""

import secrets
import unicodedata
from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding, step_up_binding_with_input
from portal.core.digest import hash_token
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import LANGUAGES, SOURCE_LANGUAGE, LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.identity.people.email_addresses import ERASED_DOMAIN, address_key, get_email_error
from portal.identity.people.service import find_person, get_people, get_person_name_error
from portal.members.authority_rules import BINDING_ROLES, is_same_person_name
from portal.members.dto import InvitationView
from portal.members.invitations.dto import build_invitation_view, build_invitation_views
from portal.members.invitations.revocation import (
    can_join_without_account,
    message_key,
    revoke_locked_invitation,
    revoke_pending_invitations,
)
from portal.members.models import OFFERS_SEAT, Association, Invitation, InvitationState, Member, Seat
from portal.members.registry.service import edit_member, load_member, member_names
from portal.members.registry.validation import MemberRow
from portal.members.seats.safeguards import lock_administrators
from portal.members.seats.service import (
    check_roles,
    get_authority_error,
    list_active_seats,
    load_seat,
    require_administrator,
    require_seat_permission,
)
from portal.notifications import outbox

INVITATION_LIFETIME: Final = timedelta(days=14)


# --- Sending ---


def invite_person(
    session: Session,
    actor: Actor,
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
        actor, Permission.invitation_send, member_id, get_invitation_binding(member_id, email, roles)
    )
    if problem := get_authority_error(roles, authority):
        raise ValidationError([*_get_invitee_errors(email, name), FieldError("authority", problem)])
    return create_invitation(
        session,
        actor,
        email=email,
        name=name,
        roles=roles,
        member_id=member_id,
        language=language,
        title=title,
        authority=authority,
        by_staff=actor.is_staff,
    )


def get_invitation_binding(member_id: str | None, email: str, roles: Collection[Role]) -> str:
    """Return the step-up binding for an invitation: the member, the email address and the roles."""
    return step_up_binding_with_input(
        step_up_binding("invite", member_id), [email], [role.value for role in roles]
    )


def create_invitation(
    session: Session,
    actor: Actor,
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
    for_contact: bool = False,
    message: str = "",
) -> InvitationView:
    """Create and email an invitation, either new or as a follow-up. Private to this package.

    The caller must have required a step-up for exactly this grant
    (docs/decisions.md#bind-step-up-authentication-to-one-action). *instead_of* is a seat being handed over,
    which ends on acceptance; without *authority*, a new signer's must be claimed.
    Unless *by_staff* is set, the authority is not vouched for and a signatory role awaits verification.

    An invitation *for_contact* needs no roles at Standard assurance, and then no step-up. A follow-up to one
    makes its invitee the contact. The email quotes *message*.
    """
    require_seat_permission(actor, Permission.invitation_send, member_id, to_look=True)
    if problems := _get_invitee_errors(email, name):
        raise ValidationError(problems)
    person = find_person(session, email)
    for_contact = for_contact or (follows is not None and follows.for_contact)
    if roles or not (for_contact and can_join_without_account(session)):
        check_roles(actor, member_id, roles, for_self=person is not None and person.id == actor.person_id)
    if member_id is not None:
        # The lock serializes concurrent invitations to the same address.
        require_current_member(db.lock_row(session, Member, member_id))
        if follows is not None and for_contact:
            _change_contact(session, actor, member_id, email, name, is_colleague=bool(follows.named_email))
    if roles:
        check_not_already_invited(
            session, actor, email, member_id, () if instead_of and member_id else roles, name
        )
    row, token = insert_invitation(
        session,
        actor,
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
    row.instead_of, row.for_contact = instead_of, for_contact
    _queue_email(session, actor, row, token, message=message)
    return build_invitation_view(session, row)


def _change_contact(
    session: Session, actor: Actor, member_id: str, email: str, name: str, *, is_colleague: bool
) -> None:
    member = load_member(session, member_id)
    is_successor = is_colleague or member.contact_name not in {"", name.strip()}
    row = replace(
        MemberRow.from_view(member),
        contact_email=email.strip(),
        contact_name=name.strip(),
        contact_title="" if is_successor else member.contact_title,
        contact_language="" if is_colleague else member.contact_language,
    )
    edit_member(
        session, actor, member_id=member_id, row=row, expected_digest=member.digest, require_reading=False
    )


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
    return get_person_name_error(name)


def check_not_already_invited(
    session: Session,
    actor: Actor,
    email: str,
    member_id: str | None,
    roles: Collection[Role] = (),
    name: str = "",
) -> None:
    """Raise `Conflict` if the address already has a pending invitation or a seat at this member.

    At Standard assurance, a staff user can be invited to be an officer. The invitation vouches for *name*, so
    it must be theirs (`ValidationError`), or the role would never take effect.
    """
    if session.scalars(select_open_invitations(email, member_id, actor.at)).first() is not None:
        raise Conflict(msg("%(email)s has already been invited. Resend the invitation instead.", email=email))
    person = find_person(session, email)
    query = sa.select(Seat.id).filter_by(member_id=member_id, ended_at=None)
    if person is None or (seat_id := session.scalar(query.filter_by(person_id=person.id))) is None:
        return
    if not (BINDING_ROLES & set(roles)) - load_seat(session, seat_id).roles:
        raise Conflict(msg("%(email)s already has access. Change this user’s roles instead.", email=email))
    if member_id is not None or not can_join_without_account(session):
        raise Conflict(
            msg("To assign the Signer or Officer role, request verification of the user’s signing authority.")
        )
    if name.strip() and not is_same_person_name(name, person.name):
        problem = msg("This email address belongs to %(name)s. Enter that name.", name=person.name)
        raise ValidationError([FieldError("name", problem)])


def select_open_invitations(email: str, member_id: str | None, at: datetime) -> sa.Select[Invitation]:
    """Select an address's pending, unexpired invitations to a seat at a member. Private to this package."""
    return sa.select(Invitation).where(
        OFFERS_SEAT,
        Invitation.email_key == address_key(email),
        Invitation.member_id == member_id,
        Invitation.state == InvitationState.pending,
        Invitation.expires_at > at,
    )


def insert_invitation(
    session: Session,
    actor: Actor,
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
    preferred = language or (association.language if association else SOURCE_LANGUAGE)
    member = session.get(Member, member_id) if member_id else None
    token = secrets.token_urlsafe(32)
    row = Invitation(
        id=new_id(),
        member_id=member_id,
        email=email.strip(),
        email_key=address_key(email),
        name=name.strip(),
        language=preferred if preferred in LANGUAGES else SOURCE_LANGUAGE,
        roles=sorted(role.value for role in roles),
        title={key: text for key, text in title.items() if text},
        authority=authority.strip(),
        token_hash=hash_token(token),
        state=InvitationState.pending,
        created_at=actor.at,
        sent_at=actor.at,
        sendings=1,
        expires_at=actor.at + INVITATION_LIFETIME,
        invited_by=actor.person_id,
        by_staff=by_staff,
        remind=bool(roles) or member is None or member.first_asked_at is None,
        reminders=0,
        follows_id=follows.id if follows else None,
    )
    session.add(row)
    session.flush()
    if by_staff:  # Inviting someone deals with their earlier refusal, and with a referral to them.
        answered = sa.update(Invitation).where(
            ((Invitation.email_key == row.email_key) & (Invitation.state == InvitationState.declined))
            | (sa.func.lower(Invitation.named_email) == row.email.lower())
        )
        session.execute(answered.filter_by(member_id=member_id, settled_at=None).values(settled_at=actor.at))
    log.append(session, actor, "members:invitation:sent", row.id, {"member": member_id, "roles": row.roles})
    return row, token


def _queue_email(
    session: Session,
    actor: Actor,
    row: Invitation,
    token: str,
    *,
    reminder: bool = False,
    is_awaited: bool = False,
    message: str = "",
) -> None:
    names = member_names(session, [row.member_id])[row.member_id] if row.member_id else None
    association = session.get(Association, 1)
    # An existing user's language preference takes precedence.
    person = find_person(session, row.email)
    inviter = get_people(session, [row.invited_by]).get(row.invited_by) if row.invited_by else None
    outbox.enqueue_message(
        session,
        actor,
        key=message_key(row.id, row.sendings),
        to=row.email,
        language=person.language if person else row.language,
        template="invitation_reminder" if reminder else "invitation",
        context={
            "name": row.name,
            "is_officer": Role.officer in row.roles,
            "is_awaited": is_awaited,
            "message": message,
            "member_names": names and dict(names),
            "association_names": association.names if association else {},
            "contact": association.contact if association else "",
            "invited_by": inviter.name if inviter else "",
            "expires_at": row.expires_at.isoformat(),
        },
        secret={"path": f"/invitation/{token}"},
    )


def resend_invitation(session: Session, actor: Actor, *, invitation_id: str) -> InvitationView:
    """Resend an invitation with a new link that is valid for 14 days. The old link stops working."""
    row = lock_managed_invitation(session, actor, Permission.invitation_follow, invitation_id)
    if row.state is not InvitationState.pending:
        raise Conflict(msg("This invitation has already been answered or revoked."))
    renew_invitation(session, actor, row)
    return build_invitation_view(session, row)


def renew_invitation(session: Session, actor: Actor, row: Invitation, *, is_awaited: bool = False) -> None:
    """Send a locked, pending invitation with a new link and expiry. The caller checks access.

    With *is_awaited*, the email says that a letter is ready to countersign.
    """
    row.sent_at, row.expires_at = actor.at, actor.at + INVITATION_LIFETIME
    row.reminders, row.reminded_at = 0, None
    _send_new_link(session, actor, row, is_awaited=is_awaited)
    log.append(session, actor, "members:invitation:resent", row.id, {"sendings": row.sendings})


def _send_new_link(
    session: Session, actor: Actor, row: Invitation, *, reminder: bool = False, is_awaited: bool = False
) -> None:
    """Rotate the token and queue a new email, cancelling the previous one if it is still unsent."""
    outbox.cancel_message(session, actor, key=message_key(row.id, row.sendings))
    token = secrets.token_urlsafe(32)
    row.token_hash, row.wrong_codes = hash_token(token), 0
    row.sendings += 1
    session.flush()
    _queue_email(session, actor, row, token, reminder=reminder, is_awaited=is_awaited)


def queue_invitation_reminder(session: Session, actor: Actor, row: Invitation) -> None:
    """Send a reminder for a locked invitation that is due, without extending its expiry."""
    row.reminders += 1
    row.reminded_at = actor.at
    _send_new_link(session, actor, row, reminder=True)
    log.append(session, actor, "members:invitation:reminded", row.id, {"reminders": row.reminders})


def revoke_invitation(session: Session, actor: Actor, *, invitation_id: str) -> str | None:
    """Revoke an invitation and return its member's ID (None for the association).

    ``settled_at`` records that a user decided this, so that "Invite all" leaves the address out.
    """
    row = lock_managed_invitation(session, actor, Permission.invitation_revoke, invitation_id)
    row.settled_at = actor.at
    revoke_locked_invitation(session, actor, row)
    return row.member_id


def lock_managed_invitation(
    session: Session, actor: Actor, permission: Permission, invitation_id: str, binding: str = ""
) -> Invitation:
    """Lock and return an invitation if the actor may manage it. Private to this package.

    Other actors learn nothing about it. *binding* is the step-up binding, if *permission* requires one. An
    invitation without roles grants nothing, so it needs none.
    """
    query = sa.select(Invitation.member_id, Invitation.roles).where(build_visibility_filter(actor))
    found = session.execute(query.where(Invitation.id == invitation_id)).first()
    if found is None:
        raise NotFound
    require_seat_permission(actor, permission, found.member_id, binding, to_look=not found.roles)
    require_administrator(actor, found.member_id)
    return db.lock_row(session, Invitation, invitation_id)


def build_visibility_filter(actor: Actor) -> sa.ColumnElement[bool]:
    """Hide invitations to a contact from a member's own users, because only staff choose the contact."""
    return sa.true() if actor.is_staff else ~Invitation.for_contact


def require_invitation_read(actor: Actor, member_id: str | None) -> None:
    """Require permission to read the invitations of a member (None for the association)."""
    require_seat_permission(actor, Permission.seat_read, member_id)


def list_invitations(
    session: Session, actor: Actor, *, member_id: str | None, with_erased: bool = False
) -> tuple[InvitationView, ...]:
    """Return the invitations of a member (None for the association) with delivery states, newest first."""
    require_invitation_read(actor, member_id)
    query = sa.select(Invitation).where(Invitation.member_id == member_id).order_by(Invitation.id.desc())
    if not with_erased:
        query = query.where(~Invitation.email_key.endswith(f"@{ERASED_DOMAIN}"))
    return build_invitation_views(session, session.scalars(query.where(build_visibility_filter(actor))))


def has_pending_invitations(session: Session) -> bool:
    """Return True if any offer of a seat is unanswered, even if expired. The caller checks access."""
    pending = sa.select(Invitation.id).where(OFFERS_SEAT, Invitation.state == InvitationState.pending)
    return session.scalar(pending.limit(1)) is not None


# --- Invitations from the command line ---


def create_first_administrator(session: Session, actor: Actor, *, email: str, name: str) -> str:
    """Invite the first administrator and return the link's token for the command line to print.

    Allowed only from the command line, while there is no administrator.
    """
    _require_operator(actor)
    if lock_administrators(session):
        raise Conflict(
            msg("An administrator already exists. To invite another, run `rensho person invite-admin EMAIL`.")
        )
    return invite_administrator(session, actor, email=email, name=name)


def invite_administrator(session: Session, actor: Actor, *, email: str, name: str) -> str:
    """Invite an administrator, notify the existing ones, and return the link's token.

    Allowed only from the command line, which prints the link because email may not work. It replaces the
    address's pending staff invitations. Raises `Conflict` if the account is disabled or already has the role.
    """
    _require_operator(actor)
    if problems := _get_invitee_errors(email, name):
        raise ValidationError(problems)
    administrators = list_active_seats(session, None, Role.administrator)
    person = find_person(session, email)
    if person and person.disabled:
        raise Conflict(msg("This account is disabled. Run `rensho person enable` first."))
    if person and any(seat.person_id == person.id for seat in administrators):
        raise Conflict(msg("%(email)s is already an administrator.", email=email))
    revoke_pending_invitations(session, actor, staff_email=email)
    row, token = insert_invitation(
        session,
        actor,
        email=email,
        name=name,
        roles=[Role.administrator, Role.case_manager],
        member_id=None,
        language=actor.language,
        title={},
        authority="",
        by_staff=True,
    )
    row.remind = False  # A reminder would replace the printed link.
    for seat in administrators:
        outbox.enqueue_message(
            session,
            actor,
            key=f"administrator_invited:{row.id}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template="members/administrator_invited",
            context={"reader": seat.person_name, "email": row.email},
        )
    return token


def _require_operator(actor: Actor) -> None:
    require_permission(actor, Permission.association_edit)
    if Role.system not in actor.roles:
        raise NotFound
