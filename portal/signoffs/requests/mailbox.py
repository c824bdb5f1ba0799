"""Mailbox sessions: who can get a code from the sign-in page, and the cases that their session reaches.

Such a session stores no rights. On every request it takes the role of one of the signature requests that are
currently addressed to its mailbox.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import SIGN_IN_PAGE, Actor, Factor, FactorKind, get_code_request_id, is_mailbox_session
from portal.core.assurance import Assurance
from portal.core.errors import FieldError, Forbidden, ValidationError
from portal.identity import sessions
from portal.identity.login import emailed_codes
from portal.identity.people.email_addresses import address_key, get_email_error
from portal.identity.people.service import find_or_create_person, find_person
from portal.identity.sessions import SessionGrant, SessionView, load_session
from portal.members.contact_lookup import query_contacts
from portal.members.invitations.joining import join_by_code
from portal.members.invitations.officers import has_proved_address
from portal.members.member_merge import get_company_id, list_company_ids
from portal.members.registry.service import find_association
from portal.members.seats.service import list_person_seats
from portal.signoffs.requests import codes, links
from portal.signoffs.requests.case import load_cases_together
from portal.signoffs.requests.grants import GrantedRole, find_granted_role
from portal.signoffs.requests.models import CASE_ID, HAS_ENDED, SignatureRequest
from portal.signoffs.requests.stage import awaits_answer, get_request_stage


class _Recipient(NamedTuple):
    email: str
    name: str


def accepts_codes(session: Session) -> bool:
    """Return True unless the association requires more than an emailed code of every member."""
    association = find_association(session, None)
    return bool(
        association and association.assurance is Assurance.standard and not association.second_factor_for_all
    )


def send_code(session: Session, actor: Actor, *, email: str, browser_token: str = "") -> str:
    """Email a code if the address may use one, and return the token that the browser must present with it.

    Neither the result nor the errors, `ValidationError` and `RateLimitExceeded`, show whose address it is.
    Pass the *browser_token* if there is one already, so that its earlier codes stay valid.
    """
    if error := get_email_error(email):
        raise ValidationError([FieldError("email", error)])
    browser_token, code = emailed_codes.issue_code(
        session, actor, email=email, valid_for=emailed_codes.CODE_LIFETIME, browser_token=browser_token
    )
    if recipient := _find_recipient(session, email):
        context = {"member": None, "reader": "", "for_sign_in": True}
        emailed_codes.queue_code_email(session, actor, recipient.email, code, context)
    return browser_token


def sign_in(actor: Actor, *, email: str, browser_token: str, code: str) -> SessionGrant:
    """Verify a code and open a mailbox session. Runs its own transactions, so that a wrong guess is counted.

    Raises `ValidationError` for a wrong, used or expired code, `RateLimitExceeded`, and `Forbidden`.
    """
    if not db.run(emailed_codes.consume_code, actor, email=email, browser_token=browser_token, code=code):
        raise ValidationError([FieldError("email_code", emailed_codes.WRONG_CODE_MESSAGE)])
    return db.run(open_session, actor, email=email)


def open_session(session: Session, actor: Actor, *, email: str) -> SessionGrant:
    """Open a mailbox session for an address that the caller has verified.

    An account without a password is created if there is none. Raises `Forbidden` if a code is not enough.
    """
    recipient = _find_recipient(session, email)
    if recipient is None:
        raise Forbidden(codes.NO_CODE_MESSAGE)
    person = find_or_create_person(
        session, actor, email=recipient.email, name=recipient.name, language=actor.language
    )
    join_by_code(session, actor, email)
    factor = Factor(FactorKind.email_code, actor.at, {"request": SIGN_IN_PAGE})
    return sessions.open_session(session, actor, person_id=person.id, factors=[factor])


def _find_recipient(session: Session, email: str) -> _Recipient | None:
    """Return the signer, contact or colleague at this address, unless a code is not enough for them."""
    person = find_person(session, email)
    if not accepts_codes(session) or (person and not _is_same_mailbox(person.email, email)):
        return None
    for row, _campaign_id in _list_requests(session, email):
        if links.is_current(session, row) and not links.list_needing_sign_in(
            session, [row], get_request_stage(session, row)
        ):
            return _Recipient(row.email, row.name or row.email.partition("@")[0])
    for member_id, address, name in query_contacts(session, email.lower()):
        if not links.has_stronger_sign_in(session, address, member_id):
            return _Recipient(address, name or address.partition("@")[0])
    return None


def _list_requests(session: Session, email: str) -> list[tuple[SignatureRequest, str]]:
    """Return the address's requests to sign and copies, current or not, with their cases, newest first."""
    query = sa.select(SignatureRequest, CASE_ID).where(
        SignatureRequest.email_key == address_key(email),
        ~SignatureRequest.for_works | SignatureRequest.is_copy,
    )
    rows = session.execute(query.order_by(SignatureRequest.id.desc()))
    return [(row, campaign_id) for row, campaign_id in rows if _is_same_mailbox(row.email, email)]


def has_waiting_letter(session: Session, actor: Actor, request_id: str) -> bool:
    """Return True if another case awaits the same signer's answer. The caller has proved the address."""
    own = session.get_one(SignatureRequest, request_id)
    return any(
        links.is_current(session, row) and awaits_answer(session, actor, row, get_request_stage(session, row))
        for row, case_id in _list_requests(session, own.email)
        if row.member_id == own.member_id and row.round_id and not row.is_copy
        if case_id != get_request_stage(session, own).campaign_id
    )


def find_waiting_request(session: Session, actor: Actor) -> SignatureRequest | None:
    """Return the oldest unanswered request about the actor's letter to its address, for another company.

    Only a session that has proved the address with a code gets one. It must not be shown the company.
    """
    if actor.grant is None or get_code_request_id(actor.factors) is None:
        return None
    own = session.get_one(SignatureRequest, actor.grant.request_id)
    for row, _case_id in reversed(_list_requests(session, own.email)):
        is_other = row.letter_id == actor.grant.letter_id and row.member_id != own.member_id
        is_asked = is_other and row.round_id and not row.is_copy and links.is_current(session, row)
        if is_asked and awaits_answer(session, actor, row, get_request_stage(session, row)):
            return row
    return None


def _is_same_mailbox(first: str, second: str) -> bool:
    """Ignore only case. `address_key` also equates domains that can have different owners, as ß and ss do."""
    return first.lower() == second.lower()


def find_roles(
    session: Session,
    actor: Actor,
    user: SessionView,
    *,
    campaign_id: str | None = None,
    letter_id: str | None = None,
) -> list[GrantedRole]:
    """Return the roles that a session can take without a link, in one campaign or in all, newest first.

    A case is left out if the signer's links were replaced after the session started. A session that was not
    opened with a code is limited to the companies of which the person is a user, unless it has a second
    factor and an invitation has proved the address: an officer's or a company user's, even a former one.
    """
    requests = _list_requests(session, user.email)
    if campaign_id is None:
        db.load_together(session, (row.id for row, _case_id in requests))
        load_cases_together(session, {case_id for _row, case_id in requests})
    lost = {
        (case_id, get_company_id(session, old.member_id))
        for old, case_id in requests
        if old.revoked_at and old.revoked_at >= user.created_at
        if _ends_sessions(session, old, [row for row, key in requests if key == case_id])
    }
    granted = (
        find_granted_role(session, actor, request_id=row.id, user=user, letter_id=letter_id)
        for row, case_id in requests
        if campaign_id in {None, case_id}
        and not (lost and (case_id, get_company_id(session, row.member_id)) in lost)
    )
    roles = [role for role in granted if role]
    if not roles or is_mailbox_session(user.factors):
        return roles
    if user.is_strong and has_proved_address(session, user.email):
        return roles
    own_ids = {seat.member_id for seat in list_person_seats(session, user.person_id)}
    return [role for role in roles if role.member_id in own_ids]


def _ends_sessions(session: Session, old: SignatureRequest, in_case: Sequence[SignatureRequest]) -> bool:
    """Return True if revoking *old* shut earlier sessions out of the company's case for good.

    It did not if the next of the address's requests *in_case* made a colleague the signer, or kept a signer
    who handed over copied.
    """
    member_ids = list_company_ids(session, old.member_id)
    later = [row for row in in_case if row.id > old.id and row.member_id in member_ids]
    following = min(later, key=lambda row: (row.letter_id != old.letter_id, row.id), default=None)
    if following is None or following.is_copy == old.is_copy:
        return True
    has_ended = session.scalar(sa.select(SignatureRequest.id).filter_by(id=old.id).where(HAS_ENDED))
    return bool(has_ended) or (following.is_copy and following.sent_by_staff)


def list_roles(session: Session, actor: Actor, *, token: str) -> list[GrantedRole]:
    """Return one role for each case and company that the session reaches, newest first.

    A URL selects one with ``?signer=`` and the id of its request.
    """
    user = load_session(session, token, actor.at, touch=False)
    newest: dict[tuple[str, str], GrantedRole] = {}
    for role in find_roles(session, actor, user) if user else ():
        newest.setdefault((role.grant.campaign_id, role.member_id), role)
    return list(newest.values())


def act_as(actor: Actor, role: GrantedRole) -> Actor:
    """Return the actor with one of the session's roles in place of its own."""
    return replace(actor, member_id=role.member_id, roles=frozenset({role.role}), grant=role.grant)
