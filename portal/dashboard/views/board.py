"""The campaign board and its CSV export."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime

from flask import Response, render_template
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.permissions import Permission
from portal.dashboard import charts, exports, progress
from portal.dashboard import filters as board_lines
from portal.dashboard import stats as gathered
from portal.dashboard import todo as days
from portal.dashboard.last_contact import PROGRESS_WORDS, contacts
from portal.dashboard.progress import Board
from portal.dashboard.views.base import bp
from portal.members import service as members
from portal.signoffs.rounds import reminders
from portal.web.access import route
from portal.web.components.charts import ChartFigure
from portal.web.components.table_view import listing
from portal.web.context import current_actor, language

_STEPS = 40


@route(bp, "/campaigns/<campaign_id>/board", Permission.board_read)
def board(campaign_id: str) -> ResponseReturnValue:
    """Show each member's progress, what the quorum still needs and what is overdue."""
    act = current_actor()
    campaign_board = db.read(progress.board, act, campaign_id)
    table = listing(board_lines.spec(campaign_board, language()))
    last_contacts = db.read(contacts, act, campaign_board) if board_lines.needs_contacts(table.wanted) else {}
    page = board_lines.shown(table.spec, table.wanted, campaign_board, last_contacts)
    last_contacts = last_contacts or db.read(contacts, act, campaign_board, page.rows)
    open_ = campaign_board.round is not None and campaign_board.round.takes_acts(act.at)
    return render_template(
        "desk/board.html",
        board=campaign_board,
        lines=page.rows,
        table=table.of(page),
        words=PROGRESS_WORDS,
        today=db.read(days.today, act, campaign_board),
        chart=_approvals(campaign_board, act),
        answers=_answers(campaign_board) if open_ else {},
        contacts=last_contacts,
        rungs=board_lines.rungs,
        reminds=open_ and act.may(Permission.round_remind),
        upcoming=db.read(reminders.upcoming, act, round_id=campaign_board.round.id)
        if open_ and campaign_board.round
        else None,
        invitations=db.read(_invitations, act, campaign_board),
    )


@route(bp, "/campaigns/<campaign_id>/board.csv", Permission.board_read)
def export(campaign_id: str) -> ResponseReturnValue:
    """Export all pages of the board's table as CSV, with the URL's filters and sort order."""
    act = current_actor()
    campaign_board = db.read(progress.board, act, campaign_id)
    last_contacts = db.read(contacts, act, campaign_board)
    spec = replace(board_lines.spec(campaign_board, language()), size=max(1, len(campaign_board.lines)))
    page = board_lines.shown(spec, replace(listing(spec).wanted, page=1), campaign_board, last_contacts)
    return Response(
        exports.board_csv(page.rows, last_contacts),
        mimetype="text/csv",
        headers={"Content-Disposition": "attachment; filename=board.csv"},
    )


def _answers(campaign_board: Board) -> Mapping[str, tuple[int, int]]:
    """Return (answered, on the roll) for each category, those with the most missing answers first."""
    roll, missing = campaign_board.sums.on_roll, campaign_board.sums.missing
    order = sorted(roll, key=lambda category: (-missing[category], category))
    return {category: (roll[category] - missing[category], roll[category]) for category in order}


def _invitations(session: Session, act: Actor, campaign_board: Board) -> tuple[members.InvitationView, ...]:
    """Return the invitations that need attention, for the members on the board."""
    member_ids = {line.member_id for line in campaign_board.lines}
    return tuple(
        invitation
        for invitation in members.invitation_tasks(session, act)
        if invitation.member_id in member_ids
    )


def _approvals(campaign_board: Board, act: Actor) -> ChartFigure | None:
    """Return the chart of approvals over time, or None if there is no vote yet."""
    if campaign_board.round is None or campaign_board.verdict is None:
        return None
    vote = gathered.Vote(
        campaign_board.round,
        campaign_board.verdict,
        campaign_board.verdict,
        _thinned(campaign_board.approvals),
    )
    return charts.approvals(vote, act.at)


def _thinned(steps: tuple[tuple[datetime, int], ...]) -> tuple[tuple[datetime, int], ...]:
    """Drop the steps that are too small to see in the chart. The statistics page shows them all."""
    if len(steps) <= _STEPS:
        return steps
    min_change, visible = max(count for _, count in steps) / _STEPS, [steps[0]]
    for step in steps[1:-1]:
        if abs(step[1] - visible[-1][1]) >= min_change:
            visible.append(step)
    return (*visible, steps[-1])
