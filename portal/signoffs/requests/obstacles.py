"""Find the requested signers who cannot sign until staff act. The caller checks permissions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.core.assurance import Assurance
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Role
from portal.identity.models import OidcIdentity, OidcProvider, Passkey, Person, Totp
from portal.identity.people.email_addresses import get_email_domain
from portal.members import service as members
from portal.members.models import Invitation, InvitationState, Seat
from portal.members.registry.membership import select_departed
from portal.signoffs.models import IS_MEMBER, RollEntry, RoundState
from portal.signoffs.requests.former_signers import filter_own_requests
from portal.signoffs.requests.models import IS_CURRENT, SignatureRequest, is_for_round
from portal.signoffs.rounds.frame import get_assurance
from portal.signoffs.rounds.queries import get_round_row

_INVITATION_REASONS: Final = {
    InvitationState.declined: msg("The signer declined the account that they need to sign."),
    InvitationState.redirected: msg("The signer suggested a colleague instead of accepting an account."),
    InvitationState.revoked: msg("The signer’s invitation to an account was revoked."),
}


@dataclass(frozen=True)
class Obstacle:
    """Why a signer cannot sign, and what staff can do about it."""

    reason: LazyMessage
    remedy: LazyMessage
    person_id: str | None = None
    """The account whose page has the remedy, if any."""
    needs_link: bool = False
    """Whether the remedy is to send a link, which invites the signer again."""


@db.cached_query
def map_obstacles(session: Session, round_id: str) -> Mapping[str, Obstacle]:
    """Return the obstacles in an open round by member id, even for a company that has answered.

    A signer whose next reminder brings a first or renewed invitation has none. All are loaded together.
    """
    round_ = get_round_row(session, round_id)
    if round_.state is not RoundState.open:
        return {}
    is_strict = get_assurance(round_.frame) is Assurance.strict
    rows = (_query_signers if is_strict else _query_doubtful)(session, round_id)
    if not rows:
        return {}
    if is_strict:
        seats = members.get_active_seats_by_member(session, (row.member_id for row in rows))
        found = [_check_strict(row, seats.get(row.member_id, ())) for row in rows]
    else:
        signing_in = _list_signing_in(session, rows)
        found = [_check_standard(row, must_sign_in=row.id in signing_in) for row in rows]
    return {row.member_id: obstacle for row, obstacle in zip(rows, found, strict=True) if obstacle}


def _check_account(row: Any, *, must_sign_in: bool) -> Obstacle | None:
    if row.is_disabled:
        return Obstacle(
            msg("The signer’s account is disabled."),
            msg("An administrator can enable it on the account’s page, or you can change the signer."),
            row.person_id,
        )
    if must_sign_in and row.has_lost_sso:
        return Obstacle(
            msg("The signer cannot use single sign-on for this company, and has no password."),
            msg("An administrator can send them a password link from the account’s page."),
            row.person_id,
        )
    return None


def _check_standard(row: Any, *, must_sign_in: bool) -> Obstacle | None:
    if must_sign_in and not (row.has_account or row.is_disabled):
        remedy = msg("Select “Send link” to invite them again, or change the signer.")
        return Obstacle(_explain_missing_account(row), remedy, needs_link=True)
    return _check_account(row, must_sign_in=must_sign_in)


def _check_strict(row: Any, seats: Sequence[members.SeatView]) -> Obstacle | None:
    if obstacle := _check_account(row, must_sign_in=True):
        return obstacle
    is_invited = row.invitation_state == InvitationState.pending and Role.signatory in row.invited_roles
    own = [seat for seat in seats if filter_own_requests([row], seat)]
    if is_invited or any(Role.signatory in seat.roles and not seat.renamed for seat in own):
        return None
    if any(Role.signatory in seat.granted for seat in own):
        return Obstacle(
            msg("The signer has no valid signing authority."),
            msg("Verify it on the company’s page, or change the signer."),
        )
    if own:
        return Obstacle(
            msg("The signer’s account does not have the Signer role."),
            msg("Change their role on the company’s page, or change the signer."),
        )
    return Obstacle(
        _explain_missing_account(row),
        msg("Select “Change signer” and enter someone else, or the same person to send a new invitation."),
    )


def _explain_missing_account(row: Any) -> LazyMessage:
    if row.has_later_invitation:  # The link in a reminder would not open it.
        return msg("The signer has not accepted the invitation that was sent in a separate email.")
    return _INVITATION_REASONS.get(row.invitation_state, msg("The signer has no account at this company."))


def _list_signing_in(session: Session, rows: Sequence[Any]) -> set[str]:
    """Return `links.list_needing_sign_in` for the rows of `_query_doubtful`, without a query for each."""
    applies_to_all = members.get_association(session).second_factor_for_all
    query = sa.select(OidcProvider.member_id, OidcProvider.domains).where(OidcProvider.disabled_at.is_(None))
    covered = {(member_id, domain) for member_id, domains in session.execute(query) for domain in domains}
    return {
        row.id
        for row in rows
        if applies_to_all or row.takes_no_code or (row.member_id, get_email_domain(row.email)) in covered
    }


def _select_signers(round_id: str) -> sa.Select[*tuple[Any, ...]]:
    """Select the current members' requests to sign, with the state of their accounts and invitations."""
    request, later = SignatureRequest, aliased(Invitation)
    has_later_invitation = sa.exists().where(
        later.member_id == request.member_id,
        later.email_key == request.email_key,
        later.state == InvitationState.pending,
        request.invitation_id.is_(None) | (later.id > request.invitation_id),
    )
    is_linked = sa.exists().where(OidcIdentity.person_id == Person.id)
    has_provider = is_linked.where(
        OidcProvider.id == OidcIdentity.provider_id, OidcProvider.disabled_at.is_(None)
    )
    can_sign_in = sa.or_(
        Person.password_hash.is_not(None),
        sa.exists().where(Passkey.person_id == Person.id, Passkey.revoked_at.is_(None)),
        has_provider.where(OidcProvider.member_id == request.member_id),
    )
    roll = sa.select(RollEntry.member_id).where(RollEntry.round_id == round_id, IS_MEMBER)
    return (
        sa.select(request.id, request.member_id, request.name, request.email, request.email_key)
        .add_columns(
            has_later_invitation.label("has_later_invitation"),
            Invitation.roles.label("invited_roles"),
            Invitation.state.label("invitation_state"),
            Person.id.label("person_id"),
            Person.disabled_at.is_not(None).label("is_disabled"),
            (is_linked & ~can_sign_in).label("has_lost_sso"),
            (can_sign_in | is_linked | sa.exists().where(Seat.person_id == Person.id)).label("has_account"),
            (has_provider | sa.exists().where(Totp.person_id == Person.id)).label("takes_no_code"),
        )
        .outerjoin_from(request, Person, Person.email_key == request.email_key)
        .outerjoin(Invitation, Invitation.id == request.invitation_id)
        .where(is_for_round(round_id), ~request.for_works, IS_CURRENT)
        .where(request.member_id.in_(roll), request.member_id.not_in(select_departed()))
        .order_by(request.id)
    )


@db.prepared_query
def _query_signers(round_id: str) -> sa.Executable:
    return _select_signers(round_id)


@db.prepared_query
def _query_doubtful(round_id: str) -> sa.Executable:
    """Select only the few signers who could have an obstacle at Standard assurance."""
    query = _select_signers(round_id)
    signer = query.selected_columns
    has_refused = sa.or_(*(Invitation.state == state for state in _INVITATION_REASONS))
    return query.where(signer.is_disabled | has_refused | signer.has_lost_sso)
