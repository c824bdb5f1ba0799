"""Decide which companies are a case's signatory members. The caller checks access."""

from collections.abc import Collection, Mapping

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.choices import load_choices
from portal.campaigns.declines import has_declined
from portal.campaigns.participation import has_joined
from portal.drafting.service import load_letter
from portal.letters.register.case_names import list_sealed_ids
from portal.letters.register.queries import get_issue_row
from portal.letters.register.signatures import Signature, list_signatures
from portal.members.invitations.signers import is_current_member
from portal.members.member_merge import list_company_ids, map_merged_ids


@db.cached_query
def map_signatures(session: Session, campaign_id: str) -> Mapping[str, tuple[str, ...]]:
    """Map each member on a sealed letter or supplement, by current ID, to the issues that it still signs.

    No signature remains on a supplement that was withdrawn.
    """
    merged = map_merged_ids(session)
    issues = (get_issue_row(session, issue_id) for issue_id in list_sealed_ids(session, campaign_id))
    remains: dict[str, tuple[str, ...]] = {}
    for signature in list_signatures(session, *issues, with_withdrawn=True):
        if not signature.is_supporter:
            company_id = merged.get(signature.member_id, signature.member_id)
            has_ended = signature.is_withdrawn or _is_on_ended_supplement(session, signature)
            remains[company_id] = remains.get(company_id, ()) + (() if has_ended else (signature.issue.id,))
    return remains


def _is_on_ended_supplement(session: Session, signature: Signature) -> bool:
    issue = signature.issue
    return issue.ended_at is not None and load_letter(session, issue.letter_id).supplements is not None


def find_naming(session: Session, campaign_id: str, member_id: str) -> str | None:
    """Return a company's naming choice in the case, or None unless it is on a sealed letter."""
    company_id = list_company_ids(session, member_id)[0]
    if company_id not in map_signatures(session, campaign_id):
        return None
    return load_choices(session, campaign_id, [company_id]).get(company_id, {}).get("naming")


def list_signatory_members(
    session: Session, campaign_id: str, among: Collection[str | None] | None = None
) -> list[str]:
    """Return the current IDs of the signatory members, optionally only those *among* some IDs.

    Supporters never count. Nor does a member that has withdrawn all its signatures, declined in its last
    answer, or left the case or the association.
    """
    return [
        member_id
        for member_id, remains in map_signatures(session, campaign_id).items()
        if remains
        and (among is None or member_id in among)
        and has_joined(session, campaign_id, member_id)
        and is_current_member(session, member_id)
        and not has_declined(session, campaign_id, list_company_ids(session, member_id))
    ]
