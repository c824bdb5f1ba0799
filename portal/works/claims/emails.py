"""Members are told when a list that was submitted has titles that stand in theirs too. The worker's part."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.permissions import POLICY, Permission
from portal.members import service as members
from portal.notifications import outbox
from portal.works.claim_rules import MemberClaimStatus, seen_by
from portal.works.claims.decisions import keys_in
from portal.works.claims.service import shared_claims
from portal.works.dto import SubmissionView
from portal.works.models import Submission
from portal.works.submissions.overlaps import known_to
from portal.works.submissions.service import submissions


def tell_of_claims(act: Actor, payload: Mapping[str, Any]) -> None:
    """Write to everybody whose word a submission has made necessary; done twice, it writes once.

    Long lists take their time to be matched: nothing is locked meanwhile.
    """
    submission_id = payload["submission_id"]
    campaign_id, asked = db.read(_news, act, submission_id=submission_id)
    if asked:
        db.run(_write, act, submission_id=submission_id, campaign_id=campaign_id, asked=asked)


def _news(session: Session, _act: Actor, *, submission_id: str) -> tuple[str, Mapping[str, int]]:
    submission = session.get_one(Submission, submission_id)
    latest = submissions(session, submission.campaign_id)
    if submission.member_id not in latest or latest[submission.member_id].id != submission_id:
        return submission.campaign_id, {}  # another came after it, and tells of its own
    return submission.campaign_id, _asked(session, submission, latest)


def _write(
    session: Session, act: Actor, *, submission_id: str, campaign_id: str, asked: Mapping[str, int]
) -> None:
    for member_id, count in asked.items():
        for seat in members.live_seats(session, member_id, *POLICY[Permission.claim_mark].roles):
            outbox.add(
                session,
                act,
                key=f"works/claimed:{submission_id}:{seat.id}",
                to=seat.email,
                language=seat.language,
                template="works/claimed",
                context={
                    "campaign_id": campaign_id,
                    "count": count,
                    "member": dict(seat.member_names or {}),
                    "reader": seat.person_name,
                },
            )


def _asked(
    session: Session, submission: Submission, latest: Mapping[str, SubmissionView]
) -> Mapping[str, int]:
    """Of how many titles each member has to say something since this submission came.

    A title is told of by the list that came last; what stood in the member's submission before is no news.
    """
    before = sa.select(Submission.id).where(
        Submission.campaign_id == submission.campaign_id,
        Submission.member_id == submission.member_id,
        Submission.number == submission.number - 1,
    )
    claims = shared_claims(session, submission.campaign_id)
    keys = {
        claim.key: {key for known in claim.found_by[submission.member_id] for key in keys_in(known)}
        for claim in claims
        if submission.member_id in claim.rows
    }
    known = known_to(session, session.scalar(before), set(keys).union(*keys.values()))
    found: Counter[str] = Counter()
    for claim in claims:
        last = max((latest[one] for one in claim.rows), key=lambda one: (one.submitted_at, one.id))
        if last.id == submission.id and claim.key not in known and not known.issuperset(keys[claim.key]):
            found.update(
                one
                for one in claim.rows
                if seen_by(one, claim.answers, claim.finding) is MemberClaimStatus.asked
            )
    return found
