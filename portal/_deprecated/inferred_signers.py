"""Queries that inferred a company's signer from its requests. They now read the stored signer."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.identity.people.email_addresses import address_key
from portal.members.dto import MemberView
from portal.members.people.signers import get_company_signers, is_company_signer
from portal.signoffs.requests.models import CASE_ID, IS_CURRENT, SignatureRequest
from portal.signoffs.requests.stage import get_letter_id


@dataclass(frozen=True)
class CurrentSigner:
    """A company's signer. ``title`` is empty if it is not known."""

    name: str
    email: str
    language: str
    title: str


def get_current_signers(session: Session, member_ids: Collection[str] | None) -> dict[str, CurrentSigner]:
    """Return the signers of these members, or of all, who have been sent a request, by member id."""
    stored, signers = get_company_signers(session, member_ids), dict[str, CurrentSigner]()
    for row in _list_requests(session, {key: one.email for key, one in stored.items()}):
        signer = signers.get(row.member_id) or CurrentSigner(**vars(stored[row.member_id]))
        title = row.title if row.name == signer.name else ""
        signers[row.member_id] = replace(signer, language=row.language, title=title or signer.title)
    return signers


def find_newer_contacts(session: Session, entries: Iterable[MemberView]) -> set[str]:
    """Return the members whose contact staff have changed, and is their signer."""
    changed = (member for member in entries if member.contact_changed_at)
    return {member.id for member in changed if is_company_signer(session, member.id, member.contact_email)}


def find_replaced_signers(session: Session, emails: Mapping[str, str]) -> set[str]:
    """Return the members whose address in *emails*, which is keyed by member id, is a former signer's."""
    asked = {row.member_id for row in _list_requests(session, emails)}
    return {key for key in asked if not is_company_signer(session, key, emails[key])}


def find_outgoing_signers(
    session: Session, campaign_id: str, emails: Mapping[str, str]
) -> dict[str, tuple[str, str]]:
    """Return each current signer whom *emails* would succeed, but whose links to another case would remain.

    Both mappings are keyed by member id. A value is the signer's name and the id of the latest such letter.
    """
    signers = {key: one.email for key, one in get_company_signers(session, [*emails]).items()}
    return {
        row.member_id: (row.name, get_letter_id(session, row))
        for row in _list_requests(session, signers, IS_CURRENT, CASE_ID.not_in([campaign_id]))
        if row.email_key != address_key(emails[row.member_id])
    }


def _list_requests(
    session: Session, emails: Mapping[str, str], *conditions: sa.ColumnElement[bool]
) -> list[SignatureRequest]:
    query = sa.select(SignatureRequest).filter_by(for_works=False).order_by(SignatureRequest.id)
    rows = session.scalars(query.where(SignatureRequest.member_id.in_(emails), *conditions))
    return [row for row in rows if row.email_key == address_key(emails[row.member_id])]
