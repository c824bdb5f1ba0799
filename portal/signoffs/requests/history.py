"""Derive each company's current signer and job title from its requests in all cases. No access checks."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.identity.people.email_addresses import address_key
from portal.members import service as members
from portal.members.invitations.joining import list_corrected_contacts
from portal.signoffs.models import Round
from portal.signoffs.requests.models import LETTERS, SignatureLink, SignatureRequest
from portal.signoffs.requests.signer_fields import SIGNER_DETAILS, SIGNER_FIELDS


@dataclass(frozen=True)
class CurrentSigner:
    """The person who was last made a company's signer. ``title`` is empty if it is not known."""

    name: str
    email: str
    language: str
    title: str


def get_current_signers(session: Session, member_ids: Collection[str] | None) -> dict[str, CurrentSigner]:
    """Return the signers of these members, or of all, by member id.

    A new link in an old case appoints nobody. If the last signer was revoked or erased, the company has none.
    A former signer who was listed on a letter again is not reinstated if that letter is discarded.
    """
    rows = _list_requests(session, member_ids)
    titles = {_identify(row): row.title for row in rows if row.title}
    latest = {(row.member_id, row.campaign_id): row for row in rows}
    return {
        row.member_id: CurrentSigner(row.name, row.email, row.language, titles.get(_identify(row), ""))
        for row in (latest[key, first.campaign_id] for key, first in _find_appointments(rows).items())
        if row.revoked_at is None
    }


def find_newer_contacts(session: Session, entries: Iterable[members.MemberView]) -> set[str]:
    """Return the members whose contact staff changed after the last signer, if any, was appointed."""
    changed_at = {
        member.id: member.contact_changed_at
        for member in entries
        if member.contact_changed_at and member.contact_email
    }
    if not changed_at:
        return set()
    appointments = _find_appointments(_list_requests(session, [*changed_at]))
    # Sending a request again overwrites its time, but not that of its first link.
    first_sent = sa.func.min(sa.func.coalesce(SignatureLink.sent_at, SignatureRequest.sent_at))
    query = (
        sa.select(SignatureRequest.member_id, first_sent)
        .outerjoin(SignatureLink, SignatureLink.request_id == SignatureRequest.id)
        .where(SignatureRequest.id.in_([row.id for row in appointments.values()]))
        .group_by(SignatureRequest.member_id)
    )
    return changed_at.keys() - {key for key, sent_at in session.execute(query) if sent_at > changed_at[key]}


def map_corrected_signers(session: Session) -> dict[tuple[str, str, str], members.MemberView]:
    """Return the members whose contact corrected their own details after being asked to sign.

    A key is the member id, the `address_key` and the name under which the person had been asked.
    """
    corrected = {member.id: (member, at) for member, at in list_corrected_contacts(session)}
    if not corrected:
        return {}
    row = SignatureRequest
    person = (row.member_id, row.email_key, row.name)
    query = (
        sa.select(*person, sa.func.min(sa.func.coalesce(SignatureLink.sent_at, row.sent_at)))
        .outerjoin(SignatureLink, SignatureLink.request_id == row.id)
        .where(row.member_id.in_(corrected))
        .group_by(*person)
    )
    signers = {}
    for member_id, email_key, name, first_sent in session.execute(query):
        member, corrected_at = corrected[member_id]
        if email_key == address_key(member.contact_email) and first_sent <= corrected_at:
            signers[member_id, email_key, name] = member
    return signers


def _find_appointments(rows: Sequence[Any]) -> dict[str, Any]:
    """Return the request that last made someone the signer, by member id."""
    latest: dict[tuple[str, str], Any] = {}
    appointments = {}
    addresses: dict[str, list[str]] = {}
    for row in rows:
        previous = latest.get((row.member_id, row.campaign_id))
        appointed = addresses.setdefault(row.member_id, [])
        is_undone = row.abandoned_at and row.email_key in appointed and row.email_key != appointed[-1]
        if (previous is None and not is_undone) or (previous and _identify(previous) != _identify(row)):
            appointed.append(row.email_key)
            appointments[row.member_id] = row
        latest[row.member_id, row.campaign_id] = row
    return appointments


def find_replaced_signers(session: Session, emails: Mapping[str, str]) -> set[str]:
    """Return the members whose address in *emails*, which is keyed by member id, is a former signer's."""
    current = {
        key: address_key(signer.email) for key, signer in get_current_signers(session, [*emails]).items()
    }
    entries = members.load_members(session, emails)
    current |= {
        key: address_key(entries[key].contact_email) for key in find_newer_contacts(session, entries.values())
    }
    return {
        row.member_id
        for row in _list_requests(session, [*emails])
        if row.email_key == address_key(emails[row.member_id]) and row.email_key != current.get(row.member_id)
    }


def find_outgoing_signers(
    session: Session, campaign_id: str, emails: Mapping[str, str]
) -> dict[str, tuple[str, str]]:
    """Return each current signer whom *emails* would succeed, but whose links to another case would remain.

    Both mappings are keyed by member id. A value is the signer's name and the id of the latest such letter.
    """
    current = {
        key: address_key(signer.email) for key, signer in get_current_signers(session, [*emails]).items()
    }
    changed = [key for key, email in current.items() if email != address_key(emails[key])]
    return {
        row.member_id: (row.name, row.letter_id)
        for row in (_list_requests(session, changed) if changed else ())
        if row.email_key == current[row.member_id] and row.campaign_id != campaign_id and not row.revoked_at
    }


def recall_details(session: Session, campaign_id: str, requests: Sequence[SignatureRequest]) -> None:
    """Fill each empty detail, such as the job title, with the person's last value at the same company.

    A link shows ``may_have_title`` without a code, so it depends on who was asked and never on who answered.
    Likewise, only a person's first request sets ``suggested_title``: later lists may repeat a declared title.
    """
    rows = _list_requests(session, [request.member_id for request in requests])
    suggested = {(row.member_id, row.name): row.suggested_title for row in rows}
    for member, _at in list_corrected_contacts(session) if rows else ():
        suggested[member.id, member.contact_name] = member.contact_title  # Joining reveals no answer.
    for request in requests:
        entered = request.title if request.sent_by_staff else None
        request.suggested_title = suggested.get((request.member_id, request.name), entered)
    for key in SIGNER_DETAILS:
        latest = {_identify(row): value for row in rows if (value := getattr(row, key))}
        for request in requests:
            setattr(request, key, getattr(request, key) or latest.get(_identify(request), ""))
    known = {_identify(row) for row in rows if row.may_have_title or row.campaign_id != campaign_id}
    for request in requests:
        request.may_have_title = request.may_have_title or _identify(request) in known


def _identify(row: Any) -> tuple[str, ...]:
    """Return the company, address and name. Colleagues may share a mailbox."""
    return row.member_id, row.email_key, *row.name.split()


def _list_requests(session: Session, member_ids: Collection[str] | None) -> Sequence[Any]:
    row = SignatureRequest
    query = (
        sa.select(row.member_id, row.email_key, *(getattr(row, key) for key in SIGNER_FIELDS))
        .add_columns(row.may_have_title, row.revoked_at, LETTERS.c.campaign_id, LETTERS.c.abandoned_at)
        .add_columns(row.id, row.suggested_title, LETTERS.c.id.label("letter_id"))
        .outerjoin_from(row, Round, Round.id == row.round_id)
        .join(LETTERS, LETTERS.c.id == sa.func.coalesce(row.letter_id, Round.letter_id))
        .where(~row.for_works, sa.true() if member_ids is None else row.member_id.in_(member_ids))
    )
    return session.execute(query.order_by(row.id)).all()
