"""The staff's list of letters, one page at a time: those in progress, then the finished ones."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date
from typing import Final

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.dashboard import progress, todo
from portal.dashboard.stages import LetterStage
from portal.drafting import service as drafting
from portal.letters.register.queries import count_signatories, select_sealed_letter_ids

_FINAL_STAGES: Final = {LetterStage.issued, LetterStage.withdrawn, LetterStage.superseded}


@dataclass(frozen=True)
class LetterRow:
    """A letter's status and its tasks, the next step first. Optional tasks are left to the Status page.

    ``total`` is the current number of signatories of a letter in force, with supporters and supplements.
    """

    status: progress.CampaignStatus
    tasks: tuple[todo.TodoItem, ...]
    total: int | None = None

    @property
    def is_finished(self) -> bool:
        """Whether the letter was discarded, or was issued and needs nothing more."""
        stage = self.status.stage
        return stage is LetterStage.discarded or (stage in _FINAL_STAGES and not self.tasks)


def list_campaign_ids(session: Session, act: Actor) -> list[str]:
    """Return the campaigns that were not discarded: those with a letter to issue, then newest first."""
    finished = drafting.count_finished_letters(session, select_sealed_letter_ids())
    # Search still finds the discarded ones.
    listed = (view.id for view in campaigns.list_campaigns(session, act) if finished.get(view.id) != 0)
    return sorted(listed, key=finished.__contains__)


def load_rows(session: Session, act: Actor, campaign_ids: Iterable[str], today: date) -> list[LetterRow]:
    """Return a row for each campaign, the most urgent first. Each runs its own queries, so pass one page."""
    statuses = (progress.get_campaign_status(session, act, id_, with_asked=False) for id_ in campaign_ids)
    return [
        LetterRow(
            todos.board,
            tuple(item for item in todos.all_items if not item.optional),
            _count_signatories(session, todos.board),
        )
        for todos in todo.sort_by_urgency(
            todo.get_campaign_todos(session, act, status, today) for status in statuses
        )
    ]


def _count_signatories(session: Session, status: progress.CampaignStatus) -> int | None:
    issue = status.issue
    return count_signatories(session, issue.id) if issue and status.stage is LetterStage.issued else None
