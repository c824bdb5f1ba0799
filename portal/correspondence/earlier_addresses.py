"""Find a letter's default addresses, and what each address last got. The caller checks access."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby, product

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.letter.address_blocks import is_same_address
from portal.correspondence.dto import DeliveryView, is_correction, list_failures
from portal.correspondence.edition_files import split_later_files
from portal.identity.people.email_addresses import address_key
from portal.letters import service as letters
from portal.letters.dto import IssueView


@dataclass(frozen=True, kw_only=True)
class EarlierAddresses:
    """The addresses of a case's emails. Those that failed do not count. Keys are `address_key` values."""

    to: list[str]
    """The addresses of the first delivery of a letter with this printed address, or else the stored one."""
    stored: str | None
    """The case's stored address, if it is neither proposed nor among the earlier ones."""
    emails: Sequence[DeliveryView]
    last: Mapping[str, DeliveryView]
    confidential_readers: Collection[str]
    """The addresses whose last email held something that was recipient-only when it was sent."""

    def has_sealed_files(self, address: str, issue_ids: Collection[str]) -> bool:
        """Return whether each of these letters and supplements has gone to the address in To."""
        own = (one for one in self.emails if address_key(one.to_text) == address_key(address))
        return {one.issue_id for one in own if not one.is_copy}.issuperset(issue_ids)


def load_earlier_addresses(
    session: Session, issue: IssueView, deliveries: Sequence[DeliveryView]
) -> EarlierAddresses:
    """Return the addresses for a letter, from the *deliveries* that its case has attempted, oldest first.

    If letters were issued to several recipients, To starts empty, and only emails with this address count.
    """
    campaign = campaigns.load_campaign(session, issue.campaign_id)
    printed = issue.editions[0].projection["addressee"]
    issues = {one.id: one for one in letters.list_campaign_issues(session, campaign.id) if one.editions}
    same_address = [
        one
        for one in deliveries
        if is_same_address(issues[one.issue_id].editions[0].projection["addressee"], printed)
    ]
    has_several_recipients = len({one.recipient_group for one in issues.values()}) > 1
    counted = same_address if has_several_recipients else deliveries
    emails = [one for one in counted if one.subject and not one.failed_at]
    last = {address_key(one.to_text): one for one in emails}
    failed = {address_key(one.to_text) for one in deliveries if one.subject and one.failed_at}
    stored = campaign.addressee.get("email")
    if stored and address_key(stored) in failed:
        stored = None
    first = _find_first_delivery([one for one in same_address if not one.is_copy])
    to = [one.to_text for one in first if one.subject]
    if has_several_recipients:
        to = []
    elif stored and not to and campaign.get_stored_email(printed):
        to = [stored]
    return EarlierAddresses(
        to=to,
        stored=stored if stored and address_key(stored) not in {*map(address_key, to), *last} else None,
        emails=emails,
        last=last,
        confidential_readers={
            address_key(one.to_text)
            for one in emails
            if _is_same_email(one, last[address_key(one.to_text)])
            and _was_confidential(session, one, issues[one.issue_id])
        },
    )


def _is_same_email(one: DeliveryView, other: DeliveryView) -> bool:
    """Return whether two deliveries to one address are the same, or of files that went together."""
    return one is other or (
        one.issue_id != other.issue_id
        and (one.prepared_at, one.subject) == (other.prepared_at, other.subject)
    )


def _was_confidential(session: Session, email: DeliveryView, issue: IssueView) -> bool:
    """Return whether an email held anything of *issue* that was then recipient-only.

    An enclosure's name shows whether it was. What has been withheld since then does not count, because
    getting it is no sign that the address is the recipient's.
    """
    if email.is_public_edition or issue.is_statement:
        return False
    if issue.editions_differ:
        return True
    edition = next(view for view in issue.editions if view.edition == "addressee")
    later = split_later_files(session, issue, edition)[0] if email.exhibit_files else ()
    attached = {(file.name, file.digest) for file in email.exhibit_files}
    return any(file.exhibit.addressee_only and (file.name, file.exhibit.sha256) in attached for file in later)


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
