"""The home pages and the calendar download."""

from collections.abc import Callable, Sequence
from typing import Any, Final

from flask import Response, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from flask_login import current_user

from portal import db
from portal.core.actor import Actor
from portal.core.paths import format_command
from portal.core.permissions import Permission
from portal.correspondence.views.base import get_association_date
from portal.home import getting_started, ical, letter_list
from portal.home.member_letters import list_member_letters
from portal.home.views.base import bp
from portal.home.views.other_roles import list_other_role_tasks
from portal.letters import service as letters
from portal.letters.views.letters import VerifyForm
from portal.members.invitations.joining import list_visible_name_proposals
from portal.members.invitations.referrals import list_invitations_needing_action
from portal.members.setup.first_run import needs_setup
from portal.notifications.views import get_mail_warning
from portal.signoffs.requests import mailbox
from portal.signoffs.views.base import map_change_signer_urls
from portal.status import todo
from portal.web.access import public, route
from portal.web.components.tables import get_page_bounds
from portal.web.context import current_actor, get_signed_in_user
from portal.web.extensions import Extension
from portal.web.hooks import get_hooks
from portal.web.installation import current_settings
from portal.web.local_access import is_demo_available
from portal.web.parameters import get_int_parameter

alerts_hook = Extension[Callable[[], Sequence[object]]]("rensho-alerts")
"""Lists the problems of the installation that the user is shown."""
worker_overdue_hook = Extension[Callable[[], bool]]("rensho-worker-overdue")
demo_start_hook = Extension[Callable[[], object]]("rensho-demo-start")
"""Loads what ``rehearsal/demo_start.html`` shows."""

_LETTERS_PER_PAGE: Final = 20


@public(bp, "/")
def index() -> ResponseReturnValue:
    """Show the home page for an anonymous user, a member or staff.

    With ``?sign_in``, an anonymous user is asked to sign in first. With ``?countersign``, a new officer is
    taken to the letter that waits for them.
    """
    actor = current_actor()
    if not current_user.is_authenticated and "sign_in" in request.args:
        return redirect(url_for("identity.sign_in", next=url_for("home.index")), 303)
    if not current_user.is_authenticated:
        public_letters = db.fetch(letters.list_current_letters, limit=5)
        return render_template(
            "home/anonymous.html",
            letters=public_letters,
            form=VerifyForm(),
            needs_setup=not public_letters and db.read(needs_setup, actor),
            format_command=format_command,
            demo_start=demo_start_hook()() if is_demo_available() else None,
        )
    user = get_signed_in_user()
    # Someone without any seat, such as a former officer, may still sign for a company.
    if (
        user.seat_id is None
        and not user.is_mailbox_session
        and (user.seats or not db.read(mailbox.list_roles, actor, token=user.token))
    ):
        return redirect(url_for("members.seats"), 303)
    if user.needs_second_factor:
        target = url_for("home.index", countersign=request.args.get("countersign"))
        return redirect(url_for("identity.second_factor", next=target), 303)
    if "countersign" in request.args:
        return redirect(_find_letter_to_countersign(actor) or url_for("home.index"), 303)
    return _render_letters(actor) if actor.is_staff else _render_member_letters(actor)


def _find_letter_to_countersign(actor: Actor) -> str | None:
    """Return the URL of the letter that awaits the actor's countersignature, if there is exactly one."""
    if not actor.may(Permission.countersignature_place):
        return None
    campaign_ids = db.read(letter_list.list_campaign_ids, actor)[:_LETTERS_PER_PAGE]
    rows = db.read(letter_list.load_rows, actor, campaign_ids, get_association_date(), with_rounds=False)
    tasks = [
        task for row in rows for task in row.tasks if task.permission is Permission.countersignature_place
    ]
    if len(tasks) != 1:
        return None
    values: dict[str, Any] = dict(tasks[0].values)
    return url_for(tasks[0].endpoint, **values)


def _render_member_letters(actor: Actor) -> str:
    user = get_signed_in_user()
    roles = db.read(mailbox.list_roles, actor, token=user.token)
    rows = db.read(list_member_letters, actor, [mailbox.act_as(actor, role) for role in roles])
    invitations = (
        db.read(list_invitations_needing_action, actor) if actor.roles and not actor.has_left else ()
    )
    return render_template(
        "home/member.html",
        waiting=[row for row in rows if row.task],
        issued=[row for row in rows if row.download],
        others=[row for row in rows if not (row.task or row.download)],
        has_several_companies=any(row.company != rows[0].company for row in rows),
        lacks_authority=user.seat_id is not None and not (actor.roles or actor.has_left),
        has_left=actor.has_left,
        invitations=invitations,
        change_signer_urls=map_change_signer_urls(invitations),
        other_role_tasks=list_other_role_tasks(),
    )


def _render_letters(actor: Actor) -> str:
    campaign_ids = db.read(letter_list.list_campaign_ids, actor)
    page, pages, offset = get_page_bounds(len(campaign_ids), get_int_parameter("page", 1), _LETTERS_PER_PAGE)
    rows = db.read(
        letter_list.load_rows,
        actor,
        campaign_ids[offset : offset + _LETTERS_PER_PAGE],
        get_association_date(),
        with_rounds=False,
    )
    statuses = [row.status for row in rows]
    invitations = db.read(todo.list_invitation_todos, actor)
    return render_template(
        "home/staff.html",
        mail_warning=get_mail_warning(),
        rows=rows,
        page=page,
        pages=pages,
        setup_steps=page == 1
        and db.read(
            getting_started.list_setup_steps, actor, statuses, has_mail_server=_has_mail_server(actor)
        ),
        elsewhere=db.read(todo.list_general_todos, actor),
        invitations=invitations,
        change_signer_urls=map_change_signer_urls(invitations),
        other_role_tasks=list_other_role_tasks(),
        alerts=alerts_hook()(),
        is_worker_overdue=worker_overdue_hook()(),
        name_proposals=db.read(list_visible_name_proposals, actor)
        if actor.may(Permission.member_edit)
        else (),
    )


@route(bp, "/calendar.ics", Permission.desk_open)
def calendar() -> ResponseReturnValue:
    """Download the current deadlines as an iCalendar file (RFC 5545)."""
    return Response(db.read(ical.build_deadline_calendar, current_actor()), mimetype="text/calendar")


def _has_mail_server(actor: Actor) -> bool | None:
    """Return whether the saved mail server has worked, or None if the checklist should not ask for one.

    A local installation does not need one, because it has the test inbox.
    """
    settings = current_settings()
    if (
        settings.shows_inbox
        or not settings.accepts_stored_mail
        or not actor.may(Permission.association_govern)
    ):
        return None
    return get_hooks().has_stored_mail_server() and db.read(get_hooks().has_mail_worked, actor)
