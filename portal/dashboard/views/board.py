"""The campaign board and its table as a file."""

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
    """Who is where, what is missing for the quorum, what is overdue."""
    act = current_actor()
    found = db.read(progress.board, act, campaign_id)
    table = listing(board_lines.spec(found, language()))
    heard = db.read(contacts, act, found) if board_lines.needs_contacts(table.wanted) else {}
    shown = board_lines.shown(table.spec, table.wanted, found, heard)
    heard = heard or db.read(contacts, act, found, shown.rows)
    open_ = found.round is not None and found.round.takes_acts(act.at)
    return render_template(
        "desk/board.html",
        board=found,
        lines=shown.rows,
        table=table.of(shown),
        words=PROGRESS_WORDS,
        today=db.read(days.today, act, found),
        chart=_approvals(found, act),
        answers=_answers(found) if open_ else {},
        contacts=heard,
        rungs=board_lines.rungs,
        reminds=open_ and act.may(Permission.round_remind),
        upcoming=db.read(reminders.upcoming, act, round_id=found.round.id) if open_ and found.round else None,
        invitations=db.read(_invitations, act, found),
    )


@route(bp, "/campaigns/<campaign_id>/board.csv", Permission.board_read)
def export(campaign_id: str) -> ResponseReturnValue:
    """The board's table as CSV: the lines that its address asks for, on all pages and in that order."""
    act = current_actor()
    found = db.read(progress.board, act, campaign_id)
    heard = db.read(contacts, act, found)
    spec = replace(board_lines.spec(found, language()), size=max(1, len(found.lines)))
    shown = board_lines.shown(spec, replace(listing(spec).wanted, page=1), found, heard)
    return Response(
        exports.board_csv(shown.rows, heard),
        mimetype="text/csv",
        headers={"Content-Disposition": "attachment; filename=board.csv"},
    )


def _answers(found: Board) -> Mapping[str, tuple[int, int]]:
    """By category, how many members on the roll have answered, and how many there are; most missing first."""
    roll, missing = found.sums.on_roll, found.sums.missing
    order = sorted(roll, key=lambda category: (-missing[category], category))
    return {category: (roll[category] - missing[category], roll[category]) for category in order}


def _invitations(session: Session, act: Actor, found: Board) -> tuple[members.InvitationView, ...]:
    """The invitations that need somebody, of the members on the board."""
    asked = {line.member_id for line in found.lines}
    return tuple(one for one in members.invitation_tasks(session, act) if one.member_id in asked)


def _approvals(found: Board, act: Actor) -> ChartFigure | None:
    """The board's picture; None before there is a vote."""
    if found.round is None or found.verdict is None:
        return None
    vote = gathered.Vote(found.round, found.verdict, found.verdict, _thinned(found.approvals))
    return charts.approvals(vote, act.at)


def _thinned(steps: tuple[tuple[datetime, int], ...]) -> tuple[tuple[datetime, int], ...]:
    """Without the steps that are too small to be seen; the page of figures has them all."""
    if len(steps) <= _STEPS:
        return steps
    least, kept = max(count for _, count in steps) / _STEPS, [steps[0]]
    for step in steps[1:-1]:
        if abs(step[1] - kept[-1][1]) >= least:
            kept.append(step)
    return (*kept, steps[-1])
