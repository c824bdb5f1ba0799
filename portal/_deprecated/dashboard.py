"""The campaign board's totals and progress steps. Status has replaced that page."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage, msg
from portal.dashboard.board_queries import _select_facts
from portal.dashboard.progress import (
    BoardRow,
    BoardTotals,
    CampaignBoard,
    MemberProgress,
    get_campaign_status,
    load_board_rows,
)
from portal.drafting.service import count_finished_letters
from portal.signoffs import tally, vote_groups


def get_campaign_board(
    session: Session, act: Actor, campaign_id: str, *, with_lines: bool = True
) -> CampaignBoard:
    """Return the data of the campaign board. Without *with_lines*, ``lines`` is left empty."""
    status = get_campaign_status(session, act, campaign_id)
    lines = load_board_rows(session, act, status)
    return CampaignBoard(
        **vars(status),
        lines=lines if with_lines else (),
        sums=BoardTotals.from_lines(lines),
        approvals=tally.get_approval_timeline(session, status.round.id, act.at) if status.round else (),
    )


@db.prepared_query
def query_groups(campaign_id: str, revision_id: str, round_id: str) -> sa.Executable:
    """Count the members, works lists and works for each combination of category and progress."""
    query = _select_facts(campaign_id, revision_id, round_id)
    answer = [column.key for column in vote_groups.select_answer_columns(round_id)]
    needed = (
        query.selected_columns[key] for key in ("category", "state", "on_roll", "works", "read_at", *answer)
    )
    facts = db.fenced_subquery(query.with_only_columns(*needed)).c
    shared = (
        facts.category,
        facts.state,
        facts.on_roll,
        facts.works.is_not(None).label("submitted"),
        facts.read_at.is_not(None).label("has_read"),
        *(facts[key] for key in answer),
    )
    rows = sa.select(facts.works, *shared).subquery()
    size, *keys = rows.c
    totals = sa.func.count().label("members"), sa.func.coalesce(sa.func.sum(size), 0).label("works")
    return sa.select(*totals, *keys).group_by(*keys)


def list_progress_steps(line: BoardRow, *, with_works: bool = True) -> tuple[tuple[LazyMessage, str], ...]:
    """Return a member's progress steps, each with its state: ``done``, ``part``, ``no`` or ``open``."""
    part = dict.fromkeys((MemberProgress.waiting, MemberProgress.reserved, MemberProgress.abstained), "part")
    answer = {MemberProgress.approved: "done", **part}
    answered = "open" if line.answered_at is None else answer.get(line.progress, "no")
    takes_part = {None: "open", True: "done", False: "no"}[line.takes_part]
    # The sign-off page shows the text, so answering implies reading.
    read = line.read_at is not None or line.answered_at is not None
    return (
        (msg("Invited"), "done"),
        (msg("Taking part"), takes_part),
        *([(msg("Works submitted"), "done" if line.submitted else "open")] if with_works else []),
        (msg("Draft read"), "done" if read else "open"),
        (msg("Answered"), answered),
    )


def find_finished_campaign_ids(session: Session, issued_ids: sa.Select[str]) -> set[str]:
    """Return the campaigns whose letters are all discarded or among *issued_ids*. No access check."""
    return set(count_finished_letters(session, issued_ids))
