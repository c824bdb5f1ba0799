"""Find the field and edition that each email address has had in a case. The caller checks access."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.recipients import is_same_organization
from portal.correspondence.models import Delivery
from portal.identity.people.email_addresses import address_key
from portal.letters import service as letters
from portal.letters.dto import IssueView


@dataclass(frozen=True)
class EarlierAddresses:
    """The addresses of a case's emails to one organization. The mappings' keys are from `address_key`."""

    to: list[str]
    """The To addresses that did not fail, after any stored address that has not been used yet."""
    cc: list[str]
    copies: Mapping[str, str]
    """The addresses that started in Cc, and stay there."""
    confidential: Mapping[str, str]
    """The To addresses that last got the recipient edition."""
    is_public_case: bool
    """Whether any letter of the case went to a To address in the public edition."""


def load_earlier_addresses(session: Session, issue: IssueView) -> EarlierAddresses:
    """Return the addresses of the emails with this letter, or another of its case to the same recipient."""
    addressee = issue.editions[0].projection["addressee"]
    issues = letters.list_campaign_issues(session, issue.campaign_id)
    is_same_recipient = {
        other.id: other.id == issue.id
        or is_same_organization(other.editions[0].projection["addressee"], addressee)
        for other in issues
        if other.editions
    }
    query = sa.select(Delivery).where(
        Delivery.issue_id.in_(is_same_recipient),
        Delivery.message_key.is_not(None),
        Delivery.void_reason.is_(None),
    )
    in_case = session.scalars(query.order_by(Delivery.id)).all()
    rows = [row for row in in_case if is_same_recipient[row.issue_id]]
    first = {address_key(row.to_text): row for row in reversed(rows)}
    last = {address_key(row.to_text): row for row in rows}
    in_to = {key: row for key, row in last.items() if not (row.is_copy or first[key].is_copy)}
    # A supplement is not proposed to an address that got only another letter of the case.
    own_ids = {other.id for other in issues if issue.supplements in {other.reference, other.supplements}}
    relevant = {address_key(row.to_text) for row in rows if row.issue_id in own_ids or not issue.supplements}
    proposed = {key: row.to_text for key, row in last.items() if key in relevant and not row.failed_at}

    current = campaigns.load_campaign(session, issue.campaign_id).addressee
    stored = current.get("email") if is_same_organization(current, addressee) else None
    used = {address_key(row.to_text) for row in in_case}
    unused = [stored] if stored and address_key(stored) not in used else []
    return EarlierAddresses(
        to=unused + [address for key, address in proposed.items() if key in in_to],
        cc=[address for key, address in proposed.items() if key not in in_to],
        copies={key: row.to_text for key, row in first.items() if row.is_copy},
        confidential={
            key: row.to_text
            for key, row in in_to.items()
            # A failed address counts only until the next email, which may have corrected it.
            if not row.is_public_edition and (not row.failed_at or row.failed_at >= rows[-1].prepared_at)
        },
        is_public_case=any(row.is_public_edition and not row.is_copy for row in in_case),
    )
