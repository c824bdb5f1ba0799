"""Pages for a member's own works list, and the staff overview of all lists."""

from collections.abc import Mapping, Sequence

from flask import request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import list_participants
from portal.campaigns.signing_rounds import can_list_reach_letter
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, PortalError, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.members.registry.service import load_members
from portal.web.access import route
from portal.web.components.table_view import get_table_listing
from portal.web.components.tables import TablePage
from portal.web.context import current_actor, current_language
from portal.web.form_recovery import preserve_fields
from portal.web.parameters import require_form_number
from portal.web.responses import flash_and_redirect, flash_undo_and_redirect
from portal.works import filters, stats, tasks
from portal.works.claims.service import count_open_claims, list_visible_claims
from portal.works.fields.work import WorkListing
from portal.works.formats import spreadsheet
from portal.works.forms import SubmitListForm, UploadForm, WorkForm
from portal.works.lists import service as lists_service
from portal.works.lists.service import get_draft_page, get_row, get_works_list, save_row, undo_last_change
from portal.works.lists.signed import SignedListError, explain_list_lock
from portal.works.published_lists.service import get_current_check
from portal.works.remarks import Remark
from portal.works.submissions.changes import get_list_changes
from portal.works.submissions.latest import (
    get_latest_submissions,
    list_members_with_other_lists,
    mark_reopened,
)
from portal.works.submissions.removal import map_shortenings
from portal.works.submissions.review import list_own_remarks
from portal.works.submissions.service import preview_submission_digests, submit_list
from portal.works.views import charts
from portal.works.views.base import (
    COLUMN_LABELS,
    bp,
    is_for_statement,
    member_scope,
    redirect_to_task,
    render_page,
)
from portal.works.views.hooks import list_signing_hook
from portal.works.views.published_lists import find_matched_check


@route(bp, "/campaigns/<campaign_id>/works", Permission.works_read)
def show(campaign_id: str) -> ResponseReturnValue:
    """Show the acting member's list or, for staff, every member's submission."""
    actor = current_actor()
    if actor.is_staff:
        return _render_staff_overview(actor, campaign_id)
    return render_list_page(actor, campaign_id, UploadForm())


def render_list_page(
    actor: Actor, campaign_id: str, form: UploadForm, refused: PortalError | None = None, status: int = 200
) -> ResponseReturnValue:
    """Render the member's own list with the upload form and the last upload's error, *refused*."""
    scope = member_scope(actor, campaign_id)
    remarks = db.read(list_own_remarks, actor, **scope)
    table, row_remarks = (
        get_table_listing(filters.REMARKED_WORKS_TABLE if remarks else filters.WORKS_TABLE),
        _remarks_by_row(remarks),
    )
    only = sorted(row_remarks) if table.query.get_filter("remarks") else None
    rows_page = db.read(get_draft_page, actor, **scope, **filters.works_query_args(table.query), only=only)
    saved = db.read(get_works_list, actor, **scope)
    latest = saved.submission
    page = render_page(
        "works/show.html",
        actor,
        campaign_id,
        list=saved,
        page=rows_page,
        table=table.with_page(TablePage(rows_page.rows, rows_page.page, rows_page.pages, rows_page.found)),
        claims=db.read(list_visible_claims, actor, **scope),
        remarks=remarks,
        at_rows=row_remarks,
        chart=charts.build_kind_year_chart(db.read(stats.draft_works_stats, actor, **scope)),
        form=form,
        refused=refused,
        is_shortened=latest and latest.number > 1 and latest.id in db.fetch(map_shortenings, campaign_id),
        is_left_out=saved.reason is not None
        and db.fetch(can_list_reach_letter, campaign_id, saved.member_id),
        lock=db.read(explain_list_lock, actor, campaign_id),
        check=latest and db.fetch(get_current_check, campaign_id),
        signing=list_signing_hook()(saved),
    )
    return page, status


def _remarks_by_row(remarks: Sequence[Remark]) -> dict[int, Remark]:
    """Index the remarks on works that are still in the draft by row number."""
    return {remark.place: remark for remark in remarks if remark.place is not None}


def _render_staff_overview(actor: Actor, campaign_id: str) -> ResponseReturnValue:
    db.read(campaigns.get_campaign, actor, campaign_id)
    joined = [
        participant.member_id
        for participant in db.fetch(list_participants, campaign_id)
        if participant.state in {"invited", "joined"}
    ]
    views = db.fetch(load_members, joined)
    submissions = db.fetch(mark_reopened, db.fetch(get_latest_submissions, campaign_id))
    lists = [
        filters.MemberListRow(
            member_id=member_id,
            names=member.names,
            reading=member.reading,
            category=member.category,
            kind=member.kind,
            submission=submissions.get(member_id),
        )
        for member_id, member in views.items()
    ]
    table = get_table_listing(filters.MEMBER_LISTS_TABLE)
    table_page = filters.paginate_member_lists(table.query, lists, current_language())
    return render_page(
        "works/submitted.html",
        actor,
        campaign_id,
        lists=table_page.rows,
        joined=len(joined),
        with_other_lists=db.fetch(list_members_with_other_lists, campaign_id),
        table=table.with_page(table_page),
        claims=db.fetch(count_open_claims, campaign_id),
    )


@route(bp, "/campaigns/<campaign_id>/works/rows/new", Permission.works_edit, methods=("GET", "POST"))
@preserve_fields("code")
def new_row(campaign_id: str) -> ResponseReturnValue:
    """Add a work manually."""
    return _handle_work_form(campaign_id, None)


@route(bp, "/campaigns/<campaign_id>/works/rows/<int:number>", Permission.works_edit, methods=("GET", "POST"))
@preserve_fields("code")
def edit_row(campaign_id: str, number: int) -> ResponseReturnValue:
    """Edit a work."""
    return _handle_work_form(campaign_id, number)


def get_error_location(problem: FieldError) -> str | LazyMessage:
    """Return an error's location: a form field's name, which the form labels and links, or a label."""
    where = str(problem.where)
    return where if hasattr(WorkForm, where) else COLUMN_LABELS.get(where, problem.location)


def _handle_work_form(campaign_id: str, number: int | None) -> ResponseReturnValue:
    actor = current_actor()
    scope = member_scope(actor, campaign_id)
    work = None if number is None else db.read(get_row, actor, **scope, number=number).row
    initial = WorkForm.get_initial_data(work) if work else {}
    form = WorkForm(data={**initial, "version": db.read(get_works_list, actor, **scope).version}).prepare(
        for_statement=is_for_statement(actor, campaign_id)
    )
    problems: tuple[FieldError, ...] = ()
    status = 422
    if form.validate_on_submit():
        problems, status = save_work_form(actor, scope, form, number=number)
        if not problems:
            if _is_inline_edit() and number is not None:
                return _render_table_row(campaign_id, number, saved=True)
            return redirect_to_list_with_undo(msg("Work saved."), actor, campaign_id)
    template = "works/row.html"
    if _is_inline_edit() and number is not None:
        if "line" in request.args:
            return _render_table_row(campaign_id, number)
        template = "works/row_inline.html"
        form.add_id_suffix(f"-{number}")  # Several rows can be edited at once.
    remark = _remarks_by_row(db.read(list_own_remarks, actor, **scope)).get(number or 0)
    page = render_page(
        template,
        actor,
        campaign_id,
        form=form,
        number=number,
        work=work,
        problems=problems,
        remark=remark,
        matched_check=work and find_matched_check(campaign_id, work),
    )
    return page, status if form.errors or problems else 200


def save_work_form(
    actor: Actor,
    here: Mapping[str, str],
    form: WorkForm,
    *,
    number: int | None = None,
    mends: int | None = None,
) -> tuple[tuple[FieldError, ...], int]:
    """Save the work form. Return any errors and the HTTP status; the form keeps the user's input.

    *here* is the result of `member_scope`. *number* and *mends* are as for `service.save_row`.
    """
    try:
        db.run(
            save_row,
            actor,
            **here,
            cells=form.cells(),
            number=number,
            mends=mends,
            expected_version=form.version.data,
        )
    except ValidationError as error:
        return tuple(
            FieldError(get_error_location(problem), problem.message) for problem in error.problems
        ), 422
    except (Conflict, SignedListError) as error:  # The list or the campaign has changed.
        problems: tuple[FieldError, ...] = (FieldError("", error.message),)
        if isinstance(error, StaleDataError):
            problems += (FieldError("", msg("To apply your change anyway, save again.")),)
            form.version.raw_data = None
            form.version.data = db.read(get_works_list, actor, **here).version
        return problems, error.status
    return (), 200


def _is_inline_edit() -> bool:
    """Return True for an htmx request, which edits a row inline."""
    return request.headers.get("HX-Request") == "true"


def _render_table_row(campaign_id: str, number: int, *, saved: bool = False) -> ResponseReturnValue:
    """Render a single row of the works table."""
    actor = current_actor()
    scope = member_scope(actor, campaign_id)
    return render_page(
        "works/row_line.html",
        actor,
        campaign_id,
        numbered=db.read(get_row, actor, **scope, number=number),
        list=db.read(get_works_list, actor, **scope),
        at_rows=_remarks_by_row(db.read(list_own_remarks, actor, **scope)),
        saved=saved,
    )


@route(
    bp, "/campaigns/<campaign_id>/works/rows/<int:number>/delete", Permission.works_edit, methods=("POST",)
)
def delete_row(campaign_id: str, number: int) -> ResponseReturnValue:
    """Delete a work from the list."""
    actor, version = current_actor(), require_form_number("version")
    db.run(
        lists_service.delete_row,
        actor,
        **member_scope(actor, campaign_id),
        number=number,
        expected_version=version,
    )
    return redirect_to_list_with_undo(msg("Work removed from the list."), actor, campaign_id)


def redirect_to_list_with_undo(message: LazyMessage, actor: Actor, campaign_id: str) -> ResponseReturnValue:
    """Redirect to the list with a confirmation message and an undo button."""
    view = db.read(get_works_list, actor, **member_scope(actor, campaign_id))
    undo_url = url_for("works.undo", campaign_id=campaign_id)
    return flash_undo_and_redirect(
        message, undo_url, {"version": str(view.version)}, "works.show", campaign_id=campaign_id
    )


@route(bp, "/campaigns/<campaign_id>/works/undo", Permission.works_edit, methods=("POST",))
def undo(campaign_id: str) -> ResponseReturnValue:
    """Undo the list's last change."""
    actor, version = current_actor(), require_form_number("version")
    db.run(undo_last_change, actor, **member_scope(actor, campaign_id), expected_version=version)
    return flash_and_redirect(msg("Last change undone."), ".show", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/works/submit", Permission.works_submit, methods=("GET", "POST"))
def submit(campaign_id: str) -> ResponseReturnValue:
    """Review the list and submit it."""
    actor = current_actor()
    scope = member_scope(actor, campaign_id)
    view = db.read(get_works_list, actor, **scope)
    last_choice = view.consent.value if view.submission and not view.submission.by_staff else None
    form = SubmitListForm(data={"version": view.version, "consent": last_choice}).prepare(
        for_statement=is_for_statement(actor, campaign_id)
    )
    if form.validate_on_submit():
        arguments = {"consent": form.consent.data, "expected_version": form.version.data}
        if (task_id := db.run(tasks.enqueue_submit_list, actor, **scope, **arguments)) is not None:
            return redirect_to_task(task_id)
        submission = db.run(submit_list, actor, **scope, **arguments)
        return flash_and_redirect(tasks.submission_message(submission), ".show", campaign_id=campaign_id)
    digests: Mapping[WorkListing, str] = {}
    # A long list's digest takes seconds, so it is shown only after submitting.
    if view.count <= spreadsheet.SMALL_ROWS:
        digests, _count = db.read(preview_submission_digests, actor, **scope)
    changes = db.read(get_list_changes, actor, **scope)
    page = render_page(
        "works/submit.html", actor, campaign_id, form=form, list=view, digests=digests, changes=changes
    )
    return page, form.status_code
