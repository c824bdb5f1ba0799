"""Issued letters for a list that spans campaigns. The caller checks access."""

from __future__ import annotations

from collections.abc import Sequence

from sqlalchemy.orm import Session

from portal.letters.dto import EditionView, IssueView
from portal.letters.models import Edition, Issue
from portal.letters.register import case_names, queries


def list_issue_summaries(session: Session, campaign_ids: Sequence[str]) -> list[IssueView]:
    """Return the campaigns' sealed issues, oldest first, in a fixed number of statements.

    Each has only its first edition, without archival copies, because editions are slow to decode.
    """
    return [_summarize_issue(session, *rows) for rows in queries.preload_issues(session, campaign_ids)]


def _summarize_issue(session: Session, row: Issue, edition: Edition) -> IssueView:
    return IssueView(
        id=row.id,
        letter_id=row.letter_id,
        campaign_id=row.campaign_id,
        round_id=row.round_id,
        reference=row.reference,
        state=row.state.value,
        reserved_at=row.reserved_at,
        sealed_at=row.sealed_at,
        published_at=row.published_at,
        end_reason=case_names.get_public_reason(session, row),
        successor=row.successor,
        ended_at=row.ended_at,
        editions=(
            EditionView(
                edition=edition.edition,
                file_digest=edition.file_digest,
                size=edition.size,
                projection_digest=edition.projection_digest,
                schedule_digest=edition.schedule_digest,
                projection=edition.projection,
            ),
        ),
    )
