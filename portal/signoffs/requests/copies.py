"""Copy a company's colleagues on its letters. The caller checks permissions and holds the stage's locks.

A copy is a request with ``is_copy``. It opens every letter of its case, and outlasts a change of signer. At
Strict assurance nobody is copied, because accounts and roles serve instead.

Because a copy is a request, links, codes, expiry and erasure work as they do for a signer. It also has
``for_works``, so queries for signers leave it out.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.assurance import Assurance
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import find_person
from portal.members.invitations.signers import Invitee
from portal.members.people.appointments import is_former_signer
from portal.members.people.colleagues import CompanyPerson, list_colleagues
from portal.members.people.service import get_contact
from portal.members.people.signers import get_company_signers
from portal.members.registry.service import load_member
from portal.signoffs.requests import case, dispatch, former_signers, history
from portal.signoffs.requests.models import IS_CURRENT, SignatureLink, SignatureRequest, is_for_case
from portal.signoffs.requests.stage import Stage, get_request_stage

_PERSON_COLUMNS: Final = ("name", "email", "email_key", "language")


def send_copies(
    session: Session,
    actor: Actor,
    member_ids: Collection[str],
    mailing: dispatch.Mailing,
    *,
    copy_colleagues: bool | None,
) -> None:
    """Email the colleagues of members whose signers have just been sent *mailing*.

    If *copy_colleagues* is true, the companies' listed colleagues are copied. If it is false, they are no
    longer copied on this letter, and None changes nothing. A former signer who was kept copied stays so,
    and one who was not stays out of the case.
    """
    stage = mailing.stage
    listed = list_colleagues(session, member_ids)
    has_copies = sa.exists().where(is_for_case(stage.campaign_id), SignatureRequest.is_copy)
    if stage.assurance is Assurance.strict or not (listed or session.scalar(sa.select(has_copies))):
        return
    invitees, ended = [], history.list_ended_in_case(session, stage.campaign_id)
    for member_id, rows in dispatch.lock_case(session, actor, stage.campaign_id, member_ids).items():
        colleagues = {address_key(person.email): person for person in listed.get(member_id, ())}
        people = dict(colleagues) if copy_colleagues else {}
        current = [row for row in rows if not row.revoked_at]
        for row in (row for row in current if row.is_copy):
            is_on_letter = row.letter_id == stage.letter_id
            if row.email_key not in colleagues or (is_on_letter and copy_colleagues is None):
                people[row.email_key] = _to_person(row)
            elif is_on_letter and not copy_colleagues:
                dispatch.revoke(session, actor, row)
        signers = {row.email_key: row for row in current if not row.for_works}
        language = next((row.language for row in signers.values()), "")
        invitees += [
            Invitee(member_id, person.name, person.email, person.language or language, "")
            for key, person in people.items()
            if key not in signers and (member_id, key) not in ended and can_be_asked(session, person.email)
        ]
    if invitees:
        dispatch.send_requests(session, actor, invitees, replace(mailing, for_works=True, is_copy=True))


def list_case_copies(session: Session, campaign_id: str) -> list[tuple[str, CompanyPerson]]:
    """Return the member id and person of each current copy in the case."""
    query = sa.select(SignatureRequest).where(is_for_case(campaign_id), SignatureRequest.is_copy, IS_CURRENT)
    return [(row.member_id, _to_person(row)) for row in session.scalars(query.order_by(SignatureRequest.id))]


def can_be_asked(session: Session, email: str) -> bool:
    """Return False if the address belongs to a disabled account."""
    account = find_person(session, email)
    return account is None or not account.disabled


def keep_copied(
    session: Session, actor: Actor, earlier: Sequence[SignatureRequest], successor: SignatureRequest
) -> None:
    """Copy the signer whose requests, among the company's *earlier* ones, *successor* has just replaced.

    Someone who hands over keeps their links. After a change by staff, they are sent a new one. Someone whose
    account staff chose to remove has left, and is not copied.
    """
    replaced = [row for row in earlier if not row.for_works and row.email_key != successor.email_key]
    if get_request_stage(session, successor).assurance is Assurance.strict:
        return
    for rows in _group_by_address(former_signers.omit_leavers(session, actor, successor.member_id, replaced)):
        repeated = _repeat_as_copies(session, actor, rows)
        if actor.is_staff:
            _email_if_open(session, actor, repeated[rows[-1].id])
            continue
        for old_id, row in repeated.items():
            session.execute(sa.update(SignatureLink).filter_by(request_id=old_id).values(request_id=row.id))


def reissue_copies(session: Session, actor: Actor, earlier: Sequence[SignatureRequest]) -> None:
    """Replace the copies among the company's *earlier* requests, which have just been revoked."""
    for rows in _group_by_address([row for row in earlier if row.is_copy]):
        _email_if_open(session, actor, _repeat_as_copies(session, actor, rows)[rows[-1].id])


def list_successors(session: Session, stage: Stage, member_id: str) -> list[CompanyPerson]:
    """Return the company's people, and those copied in the case, except its signer there."""
    contact = get_contact(load_member(session, member_id))
    rows = session.scalars(dispatch.select_in_case(session, stage.campaign_id, member_id)).all()
    candidates = [
        *get_company_signers(session, [member_id]).values(),
        *([contact] if contact and not is_former_signer(session, member_id, contact.email) else []),
        *list_colleagues(session, [member_id]).get(member_id, ()),
        *(_to_person(row) for row in rows if row.is_copy),
    ]
    seen, people = {row.email_key for row in rows if not row.for_works}, []
    for person in candidates:
        if (key := address_key(person.email)) not in seen:
            seen.add(key)
            people.append(person)
    return people


def _to_person(row: SignatureRequest) -> CompanyPerson:
    return CompanyPerson(row.email, row.name, language=row.language)


def _group_by_address(rows: Sequence[SignatureRequest]) -> list[list[SignatureRequest]]:
    keys = dict.fromkeys(row.email_key for row in rows)
    return [[row for row in rows if row.email_key == key] for key in keys]


def _repeat_as_copies(
    session: Session, actor: Actor, rows: Sequence[SignatureRequest]
) -> dict[str, SignatureRequest]:
    person = {name: getattr(rows[-1], name) for name in _PERSON_COLUMNS}
    return dispatch.repeat_requests(session, actor, rows, for_works=True, is_copy=True, title="", **person)


def _email_if_open(session: Session, actor: Actor, row: SignatureRequest) -> None:
    if case.choose_stage(session, actor.at, row).is_open(actor.at):
        dispatch.email_link(session, actor, row)
