"""The home pages, a member's checklist, campaign statistics, exports and the calendar download."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any, Final

from flask import Response, redirect, render_template, url_for
from flask.typing import ResponseReturnValue
from flask_login import current_user

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.forms import InvitationResponseForm
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission
from portal.correspondence.views.base import get_association_date
from portal.dashboard import charts, exports, getting_started, ical, letter_list, progress, stats, todo
from portal.dashboard.member_letters import list_member_letters
from portal.dashboard.progress import MemberChecklist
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
from portal.web.jinja.filters import format_deadline_text
from portal.web.parameters import get_int_parameter
from portal.web.responses import make_download_response
from portal.works.formats.spreadsheet_export import write_safe_csv

_LETTERS_PER_PAGE: Final = 20


@public(bp, "/")
def home() -> ResponseReturnValue:
    """Show the home page for an anonymous user, a member or staff."""
    act = current_actor()
    if not current_user.is_authenticated:
        public_letters = db.fetch(letters.list_current_letters, limit=5)
        return render_template(
            "desk/stranger.html",
            letters=public_letters,
            form=VerifyForm(),
            needs_setup=not public_letters and db.read(members.needs_setup, act),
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
        lacks_authority=user.seat_id is not None and not act.roles,
        invitations=db.read(members.list_invitations_needing_action, act) if act.roles else (),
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


@route(bp, "/campaigns/<campaign_id>/steps", Permission.steps_read)
def campaign(campaign_id: str) -> ResponseReturnValue:
    """Show a member's checklist for one campaign."""
    act = current_actor()
    steps = db.read(progress.get_member_checklist, act, campaign_id, with_text=False)
    can_answer = (
        steps.own.state == "invited"
        and not _is_signature_wanted(steps)
        and act.grant is None
        and campaigns.may_answer_invitation(act)
    )
    tally = steps.ballot.tally if steps.ballot else None
    return render_template(
        "desk/campaign.html",
        steps=steps,
        tasks=_build_checklist(steps),
        now=datetime.now(UTC),
        tally_chart=charts.build_tally_chart(tally) if tally else None,
        answer_form=InvitationResponseForm() if can_answer else None,
    )


@route(bp, "/campaigns/<campaign_id>/tables", Permission.board_read, methods=("POST",))
def make_tables(campaign_id: str) -> ResponseReturnValue:
    """Start the export of all of the campaign's tables."""
    task_id = db.run(exports.request_campaign_export, current_actor(), campaign_id=campaign_id)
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


# --- Member checklist ---


def _build_checklist(steps: MemberChecklist) -> list[dict[str, Any]]:
    """Return a member's checklist: take part, submit works, read the draft, sign off, download the letter."""
    campaign_id = steps.campaign.id
    has_joined = steps.own.state == "joined"
    has_submitted = steps.submission is not None and steps.submission.state != "returned"
    # The sign-off page shows the whole text, so answering on the latest revision implies reading it.
    answered_revision_id = steps.ballot and steps.ballot.answered and steps.ballot.round.revision_id
    has_read = bool(steps.read_at or (steps.revision and answered_revision_id == steps.revision.id))
    works_item = {
        "title": msg("Upload your works list"),
        "text": _describe_works_status(steps),
        "state": "done" if has_submitted else ("now" if has_joined else "later"),
        "href": url_for("works.show", campaign_id=campaign_id) if has_joined else None,
        "action": msg("Open works list") if has_joined else None,
    }
    items: list[dict[str, Any]] = [
        _build_participation_item(steps),
        *([works_item] if steps.campaign.collects_works else []),
        {
            "title": msg("Read the draft"),
            "text": _describe_draft_status(steps),
            "state": "done" if has_read else ("now" if has_joined and steps.revision else "later"),
            **_build_draft_link(steps),
        },
    ]
    signoff, letter = _build_signoff_item(steps), _build_letter_item(steps)
    done_items = [item for item in items if item["state"] == "done" and has_joined]
    if _is_signature_wanted(steps):
        # Signing implies taking part, and the signing page shows the letter and asks for the works list.
        is_returned = steps.campaign.collects_works and steps.submission is not None and not has_submitted
        return [*done_items, signoff, *([works_item] if is_returned else []), letter]
    answer = steps.ballot.stands if steps.ballot else None
    if steps.issue is not None or (answer is not None and not answer.approves):
        return [*done_items, signoff, letter]
    return [*items, signoff, letter]


def _is_signature_wanted(steps: MemberChecklist) -> bool:
    """Return True if a vote is open and the member has yet to answer it."""
    ballot = steps.ballot
    return ballot is not None and not ballot.answered and ballot.round.accepts_answers(datetime.now(UTC))


def _build_participation_item(steps: MemberChecklist) -> dict[str, Any]:
    """Return the participation item. A member that declined may still join; one that left may not."""
    state = steps.own.state.value
    labels: dict[str, tuple[LazyMessage, LazyMessage | None]] = {
        "invited": (
            msg("Taking part does not commit your company to anything."),
            msg("Respond to invitation"),
        ),
        "joined": (msg("Your company is taking part."), None),
        "declined": (
            msg("Your company has declined the invitation but can still take part."),
            msg("View or change answer"),
        ),
        "left": (msg("Your company is no longer taking part in this letter."), None),
    }
    text, action = labels[state]
    return {
        "title": msg("Decide whether to take part"),
        "text": text,
        "state": "now" if state == "invited" else "done",
        "href": url_for("campaigns.show", campaign_id=steps.campaign.id),
        "action": action,
    }


def _describe_works_status(steps: MemberChecklist) -> LazyMessage:
    if steps.submission is None:
        return msg("Upload a CSV or Excel file listing your company’s works covered by this letter.")
    if steps.submission.state == "returned":
        return msg("The association has returned your works list. Correct and resubmit it.")
    if steps.claims:
        return msg_plural(
            "%(n)s of your works is also listed by another member. State who owns the work.",
            "%(n)s of your works are also listed by other members. State who owns each work.",
            steps.claims,
        )
    return msg_plural("%(n)s work submitted.", "%(n)s works submitted.", steps.submission.count)


def _build_draft_link(steps: MemberChecklist) -> dict[str, Any]:
    """Return a link to the latest revision, or to the changes since the one that the member signed."""
    if steps.revision is None or steps.own.state != "joined":
        return {"href": None, "action": msg("Read draft")}
    revision_id = steps.revision.id
    if steps.signed is None or steps.signed == revision_id:
        return {"href": url_for("drafting.revision", revision_id=revision_id), "action": msg("Read draft")}
    href = url_for("drafting.changes", revision_id=revision_id, since=steps.signed)
    return {"href": href, "action": msg("Review changes since you signed")}


def _describe_draft_status(steps: MemberChecklist) -> LazyMessage:
    if steps.own.state != "joined":
        return msg("Only members taking part can read the draft.")
    if steps.revision is None:
        return msg("We will email you when the draft is ready.")
    if steps.answered:
        return msg_plural(
            "The association has replied to %(n)s of your comments.",
            "The association has replied to %(n)s of your comments.",
            steps.answered,
        )
    return msg("The latest draft is revision %(n)s.", n=steps.revision.number)


def _build_signoff_item(steps: MemberChecklist) -> dict[str, Any]:
    ballot = steps.ballot
    task: dict[str, Any] = {"title": msg("Sign the letter"), "state": "later", "href": None, "action": None}
    if ballot is None:
        return {**task, "text": msg("We will email you when the letter is ready to sign.")}
    href = url_for("signoffs.sign", round_id=ballot.round.id)
    if ballot.round.was_returned:
        text = msg("The letter is being revised. We will contact you when it is ready to sign.")
        return {**task, "href": href, "action": msg("View"), "text": text}
    if ballot.has_unsigned_list:
        text = msg("Your works list has changed since your company signed. Review the list and sign again.")
        return {**task, "state": "now", "href": href, "action": msg("Review and sign"), "text": text}
    is_open = ballot.round.accepts_answers(datetime.now(UTC))
    if ballot.answered or (ballot.stands is not None and not is_open):
        action = msg("View or change answer") if is_open else msg("View")
        return {
            **task,
            "state": "done",
            "href": href,
            "action": action,
            "text": msg("Your company has answered."),
        }
    if is_open:
        text = msg("Signing is open until %(date)s.", date=format_deadline_text(ballot.round.deadline))
        return {**task, "state": "now", "href": href, "action": msg("Review and sign"), "text": text}
    return {
        **task,
        "href": url_for("signoffs.show", round_id=ballot.round.id),
        "text": msg("The deadline has passed. Answers will be accepted again if it is extended.")
        if ballot.round.is_paused
        else msg("Signing has closed."),
    }


def _build_letter_item(steps: MemberChecklist) -> dict[str, Any]:
    task: dict[str, Any] = {
        "title": msg("Download the letter"),
        "state": "later",
        "href": None,
        "action": None,
    }
    if steps.issue is None or steps.issue.state == "reserved":
        return {**task, "text": msg("Available once the letter is approved and countersigned.")}
    return {
        **task,
        "state": "done",
        "href": url_for("letters.show", issue_id=steps.issue.id),
        "action": msg("Download"),
        "text": msg("%(reference)s has been issued.", reference=steps.issue.reference),
    }


def _has_mail_server(act: Actor) -> bool | None:
    """Return whether a mail server is saved, or None if the checklist should not ask for one.

    A local installation does not need one, because it has the test inbox.
    """
    settings = current_settings()
    if settings.shows_inbox or not settings.accepts_stored_mail or not act.may(Permission.association_govern):
        return None
    return get_hooks().has_stored_mail_server()
