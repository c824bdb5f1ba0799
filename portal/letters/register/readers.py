"""Keep an issued letter from companies that are not its signatories until it is delivered or published."""

from collections.abc import Iterable

from sqlalchemy.orm import Session

from portal.campaigns.declines import has_declined
from portal.core.callbacks import Callback
from portal.drafting import service as drafting
from portal.letters.models import Issue
from portal.letters.preflight.publication import list_narrowed_exhibits
from portal.letters.register import queries
from portal.letters.register.signatures import list_signatures

is_delivered = Callback[[Session, str], bool]("is_delivered")
"""Given an issue ID, return True if the letter was sent to a recipient."""


def is_withheld_from(session: Session, issue_id: str, member_ids: Iterable[str]) -> bool:
    """Return True if the company with these IDs may not have any edition of the letter yet.

    One that has declined must wait for publication.
    """
    issue, ids = session.get_one(Issue, issue_id), tuple(member_ids)
    if issue.published_at is not None:
        return False
    if is_delivered(session, issue_id) and not has_declined(session, issue.campaign_id, ids):
        return False
    return list_signatory_ids(session, issue).isdisjoint(ids)


def is_replaced_by_copy(session: Session, issue_id: str, member_ids: Iterable[str]) -> bool:
    """Return True if the company with these IDs gets the current copy instead of a sealed file.

    A late signer does, while the file is unpublished and shows a name or exhibit that was withheld since.
    """
    issue, ids = session.get_one(Issue, issue_id), set(member_ids)

    def has_signed(*issues: Issue) -> bool:
        return any(one.member_id in ids for one in list_signatures(session, *issues, with_withdrawn=True))

    if issue.published_at is not None or has_signed(issue):
        return False
    return has_signed(*queries.list_sealed_supplements(session, get_original(session, issue))) and bool(
        queries.find_removed_names(session, issue, "public") or list_narrowed_exhibits(session, issue)
    )


def get_original(session: Session, issue: Issue) -> Issue:
    """Return the letter that *issue* supplements, or else *issue*."""
    parent = drafting.load_letter(session, issue.letter_id).supplements
    return queries.get_issue_by_reference(session, parent.reference) if parent else issue


def list_signatory_ids(session: Session, issue: Issue) -> set[str]:
    """Return the members and supporters on the letter or its supplements that have not withdrawn."""
    original = get_original(session, issue)
    issues = {issue, original, *queries.list_sealed_supplements(session, original)}
    return {signature.member_id for signature in list_signatures(session, *issues)}
