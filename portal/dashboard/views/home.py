"""The home pages, campaign statistics, exports and the calendar download."""

from __future__ import annotations

from typing import Final

from flask import Response, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from flask_login import current_user

from portal import db
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.paths import format_command
from portal.core.permissions import Permission
from portal.correspondence.views.base import get_association_date
from portal.dashboard import charts, exports, getting_started, ical, letter_list, stats, todo
from portal.dashboard.member_letters import list_member_letters
from portal.dashboard.views.base import bp
from portal.letters import service as letters
from portal.letters.views.letters import VerifyForm
from portal.members import service as members
from portal.signoffs.requests import mailbox
from portal.web.access import public, route
from portal.web.components.tables import get_page_bounds
from portal.web.context import current_actor, get_signed_in_user
from portal.web.hooks import get_hooks
from portal.web.installation import current_settings
from portal.web.jinja.filters import get_date_style
from portal.web.parameters import get_int_parameter
from portal.web.responses import make_download_response
from portal.works.formats.spreadsheet_export import write_safe_csv

_LETTERS_PER_PAGE: Final = 20


@public(bp, "/")
def home() -> ResponseReturnValue:
    """Show the home page for an anonymous user, a member or staff.

    With ``?sign_in``, an anonymous user is asked to sign in first.
    """
    act = current_actor()
    if not current_user.is_authenticated and "sign_in" in request.args:
        return redirect(url_for("identity.sign_in", next=url_for("desk.home")), 303)
    if not current_user.is_authenticated:
        public_letters = db.fetch(letters.list_current_letters, limit=5)
        return render_template(
            "desk/stranger.html",
            letters=public_letters,
            form=VerifyForm(),
            needs_setup=not public_letters and db.read(members.needs_setup, act),
            format_command=format_command,
        )
    user = get_signed_in_user()
    if user.seat_id is None and not user.is_mailbox_session:
        return redirect(url_for("members.seats"), 303)
    if user.needs_second_factor:
        return redirect(url_for("identity.second_factor", next=url_for("desk.home")), 303)
    return _render_letters(act) if act.is_staff else _render_member_letters(act)


def _render_member_letters(act: Actor) -> str:
    user = get_signed_in_user()
    roles = db.read(mailbox.list_roles, act, token=user.token)
    rows = db.read(list_member_letters, act, [mailbox.act_as(act, role) for role in roles])
    return render_template(
        "desk/member.html",
        waiting=[row for row in rows if row.task],
        issued=[row for row in rows if row.download],
        others=[row for row in rows if not (row.task or row.download)],
        has_several_companies=any(row.company != rows[0].company for row in rows),
        lacks_authority=user.seat_id is not None and not (act.roles or act.has_left),
        has_left=act.has_left,
        invitations=db.read(members.list_invitations_needing_action, act)
        if act.roles and not act.has_left
        else (),
    )


def _render_letters(act: Actor) -> str:
    campaign_ids = db.read(letter_list.list_campaign_ids, act)
    page, pages, offset = get_page_bounds(len(campaign_ids), get_int_parameter("page", 1), _LETTERS_PER_PAGE)
    rows = db.read(
        letter_list.load_rows,
        act,
        campaign_ids[offset : offset + _LETTERS_PER_PAGE],
        get_association_date(),
        with_rounds=False,
    )
    statuses = [row.status for row in rows]
    return render_template(
        "desk/staff.html",
        rows=rows,
        page=page,
        pages=pages,
        setup_steps=page == 1
        and db.read(getting_started.list_setup_steps, act, statuses, has_mail_server=_has_mail_server(act)),
        elsewhere=db.read(todo.list_general_todos, act),
        invitations=db.read(todo.list_invitation_todos, act),
    )


@route(bp, "/campaigns/<campaign_id>/tables", Permission.board_read, methods=("POST",))
def make_tables(campaign_id: str) -> ResponseReturnValue:
    """Start the export of all of the campaign's tables."""
    task_id = db.run(
        exports.request_campaign_export, current_actor(), campaign_id=campaign_id, zone=get_date_style().zone
    )
    return redirect(url_for("errands.show", errand_id=task_id), 303)


@route(bp, "/campaigns/<campaign_id>/figures", Permission.board_read)
def figures(campaign_id: str) -> ResponseReturnValue:
    """Show the campaign's charts, each with its data table and a CSV link."""
    act = current_actor()
    campaign_stats = db.read(stats.collect_campaign_stats, act, campaign_id)
    return render_template(
        "desk/figures.html",
        figures=campaign_stats,
        shown=charts.build_campaign_charts(campaign_stats, act.at),
    )


@route(bp, "/campaigns/<campaign_id>/figures/<name>.csv", Permission.board_read)
def export_figures(campaign_id: str, name: str) -> ResponseReturnValue:
    """Export one chart's data as CSV."""
    act = current_actor()
    campaign_stats = db.read(stats.collect_campaign_stats, act, campaign_id)
    chart = charts.build_campaign_charts(campaign_stats, act.at).get(name)
    if chart is None:
        raise NotFound
    return make_download_response(write_safe_csv(chart.table.to_export_rows()), f"{name}.csv", "text/csv")


@route(bp, "/calendar.ics", Permission.desk_open)
def calendar() -> ResponseReturnValue:
    """Download the current deadlines as an iCalendar file (RFC 5545)."""
    return Response(db.read(ical.build_deadline_calendar, current_actor()), mimetype="text/calendar")


def _has_mail_server(act: Actor) -> bool | None:
    """Return whether the saved mail server has worked, or None if the checklist should not ask for one.

    A local installation does not need one, because it has the test inbox.
    """
    settings = current_settings()
    if settings.shows_inbox or not settings.accepts_stored_mail or not act.may(Permission.association_govern):
        return None
    return get_hooks().has_stored_mail_server() and db.read(get_hooks().has_mail_worked, act)
