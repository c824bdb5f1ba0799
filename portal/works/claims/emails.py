"""The background job that emails members when a new submission overlaps their lists."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.member_emails import LinkHolder, list_link_holders, notify_people
from portal.core.actor import Actor
from portal.core.permissions import POLICY, Permission
from portal.members import service as members
from portal.works.claim_rules import MemberClaimStatus, claim_status_for_member
from portal.works.claims.decisions import split_fingerprint
from portal.works.claims.derivation import derive_member_claims
from portal.works.dto import SubmissionView, WorkClaim
from portal.works.models import Submission
from portal.works.submissions.latest import get_latest_submissions_for
from portal.works.submissions.overlaps import filter_submitted_keys


def notify_new_claims(act: Actor, payload: Mapping[str, Any]) -> None:
    """Email the members that must answer a claim because of a submission. The job is idempotent.

    Matching long lists is slow, so it holds no locks.
    """
    submission_id = payload["submission_id"]
    campaign_id, counts = db.read(_find_new_claims, act, submission_id=submission_id)
    if counts:
        db.run(_queue_emails, act, submission_id=submission_id, campaign_id=campaign_id, counts=counts)


def _find_new_claims(session: Session, _act: Actor, *, submission_id: str) -> tuple[str, Mapping[str, int]]:
    submission = session.get_one(Submission, submission_id)
    campaign_id, member_id = submission.campaign_id, submission.member_id
    derived = derive_member_claims(session, campaign_id, member_id)
    claims = [claim for claim in derived.claims if member_id in claim.rows.keys() - claim.title_only_ids]
    if not claims or derived.submission_ids[member_id] != submission_id:
        return campaign_id, {}  # A later submission sends its own emails.
    latest = get_latest_submissions_for(session, campaign_id, derived.submission_ids)
    return campaign_id, _count_new_claims(session, submission, claims, latest)


def list_answering_people(
    session: Session, campaign_id: str, member_id: str
) -> list[members.SeatView | LinkHolder]:
    """Return the users and link holders who can make declarations about a member's works."""
    seats = members.list_active_seats(session, member_id, *POLICY[Permission.claim_mark].roles)
    holders = list_link_holders(session, campaign_id, [member_id])
    return [*seats, *(holder for holder in holders if not holder.for_works)]


def _queue_emails(
    session: Session, act: Actor, *, submission_id: str, campaign_id: str, counts: Mapping[str, int]
) -> None:
    for member_id, count in counts.items():
        notify_people(
            session,
            act,
            list_answering_people(session, campaign_id, member_id),
            template="works/claimed",
            about=submission_id,
            context={"campaign_id": campaign_id, "count": count},
        )


def _count_new_claims(
    session: Session,
    submission: Submission,
    claims: Sequence[WorkClaim],
    latest: Mapping[str, SubmissionView],
) -> Mapping[str, int]:
    """Count, by member, the submitter's *claims* that need an answer because of this submission.

    A member is asked once per work: the second list to include it asks both members, and each later list asks
    only its own. Works that were in the member's previous submission are not reported again.
    """
    previous = sa.select(Submission.id).where(
        Submission.campaign_id == submission.campaign_id,
        Submission.member_id == submission.member_id,
        Submission.number == submission.number - 1,
    )
    keys = {
        claim.key: {
            key
            for fingerprint in claim.found_by[submission.member_id]
            for key in split_fingerprint(fingerprint)
        }
        for claim in claims
    }
    previous_keys = filter_submitted_keys(session, session.scalar(previous), set(keys).union(*keys.values()))
    counts: Counter[str] = Counter()
    for claim in claims:
        in_order = sorted(
            claim.rows.keys() - claim.title_only_ids,
            key=lambda key: (latest[key].submitted_at, latest[key].id),
        )
        position = in_order.index(submission.member_id)
        if position > 0 and claim.key not in previous_keys and not previous_keys.issuperset(keys[claim.key]):
            counts.update(
                member_id
                for member_id in (in_order[:2] if position == 1 else [submission.member_id])
                if claim_status_for_member(member_id, claim.answers, claim.finding) is MemberClaimStatus.asked
            )
    return counts
