"""Find a letter's default addresses, and what each address last got. The caller checks access."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby, product

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.recipients import is_same_organization
from portal.correspondence.dto import DeliveryView, is_correction, list_failures
from portal.identity.people.email_addresses import address_key
from portal.letters import service as letters
from portal.letters.dto import IssueView


@dataclass(frozen=True)
class EarlierAddresses:
    """The addresses of a case's emails about its letters to one organization."""

    to: list[str]
    """The addresses of the first delivery to the letter's recipient, or else the stored address."""
    last: Mapping[str, DeliveryView]
    """The last email that did not fail for each address, by `address_key`."""

    def has_recipient_edition(self, address: str) -> bool:
        """Return whether the address's last email had the recipient edition."""
        last = self.last.get(address_key(address))
        return last is not None and not last.is_public_edition


def load_earlier_addresses(
    session: Session, issue: IssueView, deliveries: Sequence[DeliveryView]
) -> EarlierAddresses:
    """Return the addresses for a letter, from the *deliveries* that its case has attempted, oldest first."""
    addressee = issue.editions[0].projection["addressee"]
    issue_ids = {issue.id} | {
        other.id
        for other in letters.list_campaign_issues(session, issue.campaign_id)
        if other.editions and is_same_organization(other.editions[0].projection["addressee"], addressee)
    }
    emails = [one for one in deliveries if one.subject]
    last = {
        address_key(one.to_text): one for one in emails if one.issue_id in issue_ids and not one.failed_at
    }
    first = _find_first_delivery([one for one in deliveries if one.issue_id in issue_ids and not one.is_copy])
    if to := [one.to_text for one in first if one.subject]:
        return EarlierAddresses(to, last)
    current = campaigns.load_campaign(session, issue.campaign_id).addressee
    stored = current.get("email") if is_same_organization(current, addressee) else None
    wrong = {address_key(one.to_text) for one in emails if one.failed_at or one.issue_id not in issue_ids}
    return EarlierAddresses([stored] if stored and address_key(stored) not in wrong else [], last)


def _find_first_delivery(deliveries: Sequence[DeliveryView]) -> list[DeliveryView]:
    """Return a delivery for each address of the first dispatch that did not fail, with its corrections."""
    first: dict[str, DeliveryView] = {}
    earlier: list[DeliveryView] = []
    for _key, group in groupby(deliveries, lambda one: (one.prepared_at, one.subject, one.is_public_edition)):
        attempt = list(group)
        failures = [failed for failed in list_failures(earlier) if address_key(failed.to_text) in first]
        if all(one.failed_at for one in first.values()):
            first |= {address_key(one.to_text): one for one in attempt}
        for failed, one in product(failures, attempt):
            if is_correction(one, failed, earlier):
                first[address_key(one.to_text)] = one
        earlier += attempt
    return [one for one in first.values() if not one.failed_at]
