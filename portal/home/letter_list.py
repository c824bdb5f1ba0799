"""The staff's list of letters, one page at a time: those in progress, then the finished ones."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.correspondence.service import list_correspondence
from portal.drafting import service as drafting
from portal.drafting.follow_ups import list_active_letters, select_active_letters
from portal.drafting.recipient_names import name_recipients
from portal.evidence.offers import select_any_pending_offer
from portal.letters.dto import IssueView
from portal.letters.register.queries import count_signatories, select_sealed_letter_ids
from portal.signoffs.sign_on.models import select_pending_count
from portal.status import progress, todo
from portal.status.stages import LetterStage
from portal.status.todo_item import TodoItem

_FINAL_STAGES: Final = {LetterStage.issued, LetterStage.withdrawn, LetterStage.superseded}


@dataclass(frozen=True)
class LetterRow:
    """A letter's status and its tasks, the next step first. Optional tasks are left to the Status page.

    ``total`` is the current number of signatories of a letter in force, with supporters and supplements.
    """

    status: progress.CampaignStatus
    tasks: tuple[TodoItem, ...]
    total: int | None = None

    @property
    def title(self) -> Mapping[str, str]:
        """The campaign's title, or the subject of a later letter whose state the row shows."""
        letter, campaign = self.status.letter, self.status.campaign
        return letter.title if letter and letter.number > 1 and not letter.supplements else campaign.title

    @property
    def recipient(self) -> Mapping[str, str]:
        """The recipients' names. A draft that was discarded since the issue may have changed the case's."""
        issue, campaign = self.status.issue, self.status.campaign
        return (issue and issue.recipient_names) or name_recipients(campaign.addressee, campaign.short_names)

    @property
    def is_finished(self) -> bool:
        """Whether the letter was discarded, or was issued and needs nothing more."""
        stage = self.status.stage
        return stage is LetterStage.discarded or (stage in _FINAL_STAGES and not self.tasks)


def list_campaign_ids(session: Session, actor: Actor) -> list[str]:
    """Return the campaigns that were not discarded: those with a letter to issue, then newest first."""
    finished = drafting.count_finished_letters(session, select_sealed_letter_ids())
    # Search still finds the discarded ones.
    listed = (view.id for view in campaigns.list_campaigns(session, actor) if finished.get(view.id) != 0)
    return sorted(listed, key=finished.__contains__)


def load_rows(
    session: Session, actor: Actor, campaign_ids: Iterable[str], today: date, *, with_rounds: bool = True
) -> list[LetterRow]:
    """Return a row for each campaign, the most urgent first. Each runs its own queries, so pass one page.

    Without *with_rounds*, the campaigns that have only correspondence left are loaded together instead, and
    their statuses have no round, and only a summary of the ``issue`` (see `list_issue_summaries`).
    """
    ids = tuple(campaign_ids)
    issued = {} if with_rounds else _load_issued(session, actor, ids, today)
    all_todos = [issued.get(id_) or _load_todos(session, actor, id_, today) for id_ in ids]
    return [
        LetterRow(
            todos.board,
            _list_tasks(actor, todos),
            _count_signatories(session, todos.board),
        )
        for todos in todo.sort_by_urgency(all_todos)
    ]


def _list_tasks(actor: Actor, todos: todo.CampaignTodos) -> tuple[TodoItem, ...]:
    """Return the required tasks. Only an urgent task that the officer can do precedes a countersignature."""
    own = {Permission.countersignature_place} if actor.may(Permission.countersignature_place) else set()
    tasks = (item for item in todos.all_items if not item.optional)
    return tuple(
        sorted(
            tasks,
            key=lambda item: (not (item.urgent and actor.may(item.permission)), item.permission not in own),
        )
    )


def _load_todos(session: Session, actor: Actor, campaign_id: str, today: date) -> todo.CampaignTodos:
    status = progress.get_campaign_status(session, actor, campaign_id, with_asked=False)
    return todo.get_campaign_todos(session, actor, status, today)


@db.prepared_query
def _query_in_progress(campaign_ids: tuple[str, ...]) -> sa.Executable:
    """Select the campaigns that have a letter to issue, or evidence or a request to sign to review."""
    letter: Any = select_active_letters().subquery().c
    has_work = sa.or_(
        letter.id.not_in(select_sealed_letter_ids()),
        select_any_pending_offer(letter.campaign_id),
        select_pending_count(letter.id).scalar_subquery() > 0,
    )
    return sa.select(letter.campaign_id).where(letter.campaign_id.in_(campaign_ids), has_work)


def _load_issued(
    session: Session, actor: Actor, campaign_ids: tuple[str, ...], today: date
) -> dict[str, todo.CampaignTodos]:
    """Return the tasks of each campaign that is no longer in progress, with its newest original letter."""
    require_permission(actor, Permission.board_read)
    in_progress = {row.campaign_id for row in _query_in_progress(session, campaign_ids)}
    letters = list_active_letters(session, *(id_ for id_ in campaign_ids if id_ not in in_progress))
    newest = {letter.campaign_id: letter for letter in letters if not letter.supplements}
    return {
        view.campaign_id: todo.get_correspondence_todos(
            session, actor, _to_status(session, actor, entry.issue, newest[view.campaign_id].number), view
        )
        for view in list_correspondence(session, actor, list(newest), today)
        for entry in view.issues
        if entry.issue.letter_id == newest[view.campaign_id].id
    }


def _to_status(session: Session, actor: Actor, issue: IssueView, number: int) -> progress.CampaignStatus:
    campaign = campaigns.get_campaign(session, actor, issue.campaign_id)
    later = drafting.load_letter(session, issue.letter_id) if number > 1 else None  # For its title
    return progress.CampaignStatus(
        campaign=campaign, letter=later, round=None, verdict=None, issue=issue, asked=0, claims=0
    )


def _count_signatories(session: Session, status: progress.CampaignStatus) -> int | None:
    issue = status.issue
    return count_signatories(session, issue.id) if issue and status.stage is LetterStage.issued else None
