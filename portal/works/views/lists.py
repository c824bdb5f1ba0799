"""The member's own works list, and the association's view of all of them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from flask import request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, NotFound, PortalError, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.members import service as members
from portal.web.access import route
from portal.web.components.table_view import listing
from portal.web.components.tables import Slice
from portal.web.context import current_actor, language
from portal.web.responses import done_for_now, flash_and_redirect
from portal.works import filters, service, stats, tasks
from portal.works.formats import spreadsheet
from portal.works.forms import RowForm, SubmitForm, UploadForm
from portal.works.views import charts
from portal.works.views.base import COLUMN_WORDS, bp, member_scope, render_page, wait


@route(bp, "/campaigns/<campaign_id>/works", Permission.works_read)
def show(campaign_id: str) -> ResponseReturnValue:
    """The acting member's list; for staff what every member has submitted."""
    act = current_actor()
    if act.is_staff:
        return _submitted(act, campaign_id)
    return list_page(act, campaign_id, UploadForm())


def list_page(
    act: Actor, campaign_id: str, form: UploadForm, refused: PortalError | None = None, status: int = 200
) -> ResponseReturnValue:
    """The member's own list, with the form for a file (and why the last one was refused)."""
    here = member_scope(act, campaign_id)
    remarks = db.read(service.own_remarks, act, **here)
    table, at_rows = listing(filters.REMARKED if remarks else filters.WORKS), _at_rows(remarks)
    only = sorted(at_rows) if table.wanted.of("remarks") else None
    found = db.read(service.rows, act, **here, **filters.asked(table.wanted), only=only)
    page = render_page(
        "show",
        act,
        campaign_id,
        list=db.read(service.works_list, act, **here),
        page=found,
        table=table.of(Slice(found.rows, found.page, found.pages, found.found)),
        claims=db.read(service.own_claims, act, **here),
        remarks=remarks,
        at_rows=at_rows,
        picture=charts.kinds_and_years(db.read(stats.of_member, act, **here)),
        form=form,
        refused=refused,
    )
    return page, status


def _at_rows(remarks: Sequence[service.Remark]) -> dict[int, service.Remark]:
    """What was said to works that are in the draft still, by the number of their row."""
    return {one.place: one for one in remarks if one.place is not None}


def _submitted(act: Actor, campaign_id: str) -> ResponseReturnValue:
    db.read(campaigns.get, act, campaign_id)
    joined = [
        one.member_id
        for one in db.read(lambda s, _a: campaigns.participants(s, campaign_id), act)
        if one.state == "joined"
    ]
    views = db.read(lambda s, _a: members.members(s, joined), act)
    submissions = db.read(lambda s, _a: service.submissions(s, campaign_id), act)
    lists = [
        filters.MemberList(key, one.names, one.reading, one.category, one.kind, submissions.get(key))
        for key, one in views.items()
    ]
    table = listing(filters.LISTS)
    shown = filters.shown(table.wanted, lists, language())
    return render_page(
        "submitted",
        act,
        campaign_id,
        lists=shown.rows,
        joined=len(joined),
        table=table.of(shown),
        claims=db.read(lambda s, _a: service.open_claims(s, campaign_id), act),
    )


@route(bp, "/campaigns/<campaign_id>/works/rows/new", Permission.works_edit, methods=("GET", "POST"))
def new_row(campaign_id: str) -> ResponseReturnValue:
    """Add one work by hand."""
    return _row(campaign_id, None)


@route(bp, "/campaigns/<campaign_id>/works/rows/<int:number>", Permission.works_edit, methods=("GET", "POST"))
def edit_row(campaign_id: str, number: int) -> ResponseReturnValue:
    """Change one work."""
    return _row(campaign_id, number)


def column_words(problem: FieldError) -> str | LazyMessage:
    """The column's name for people; a field of the form is named, and linked, by the form itself."""
    where = str(problem.where)
    return where if hasattr(RowForm, where) else COLUMN_WORDS.get(where, problem.place)


def _row(campaign_id: str, number: int | None) -> ResponseReturnValue:
    act = current_actor()
    here = member_scope(act, campaign_id)
    shown = {} if number is None else RowForm.of(db.read(service.get_row, act, **here, number=number).row)
    form = RowForm(data={**shown, "version": db.read(service.works_list, act, **here).version}).prepare()
    problems: tuple[FieldError, ...] = ()
    status = 422
    if form.validate_on_submit():
        problems, status = saved(act, here, form, number=number)
        if not problems:
            if _in_the_table() and number is not None:
                return _line(campaign_id, number, saved=True)
            return done_undoably(msg("The work is saved."), act, campaign_id)
    template = "row"
    if _in_the_table() and number is not None:
        if "line" in request.args:
            return _line(campaign_id, number)
        template = "row_inline"
        form.apart(f"-{number}")  # several rows of the table may be open
    remark = _at_rows(db.read(service.own_remarks, act, **here)).get(number or 0)
    page = render_page(template, act, campaign_id, form=form, number=number, problems=problems, remark=remark)
    return page, status if form.errors or problems else 200


def saved(
    act: Actor, here: Mapping[str, str], form: RowForm, *, number: int | None = None, mends: int | None = None
) -> tuple[tuple[FieldError, ...], int]:
    """Save what the form says. What was wrong with it (what was typed stays), and the answer's status."""
    try:
        db.run(
            service.save_row,
            act,
            **here,
            cells=form.cells(),
            number=number,
            mends=mends,
            shown=form.version.data,
        )
    except ValidationError as error:
        return tuple(FieldError(column_words(one), one.sentence) for one in error.problems), 422
    except Conflict as error:  # the list, or the campaign, is another one now
        problems: tuple[FieldError, ...] = (FieldError("", error.sentence),)
        if isinstance(error, StaleDataError):
            problems += (FieldError("", msg("Look at the list; then save again, or leave it.")),)
            form.version.raw_data = None
            form.version.data = db.read(service.works_list, act, **here).version
        return problems, error.status
    return (), 200


def _in_the_table() -> bool:
    """Whether the page's script asks for a row, to be changed where it stands."""
    return request.headers.get("HX-Request") == "true"


def _line(campaign_id: str, number: int, *, saved: bool = False) -> ResponseReturnValue:
    """A row of the list's table by itself."""
    act = current_actor()
    here = member_scope(act, campaign_id)
    return render_page(
        "row_line",
        act,
        campaign_id,
        one=db.read(service.get_row, act, **here, number=number),
        list=db.read(service.works_list, act, **here),
        at_rows=_at_rows(db.read(service.own_remarks, act, **here)),
        saved=saved,
    )


@route(
    bp, "/campaigns/<campaign_id>/works/rows/<int:number>/delete", Permission.works_edit, methods=("POST",)
)
def delete_row(campaign_id: str, number: int) -> ResponseReturnValue:
    """Take a work out of the list."""
    act, version = current_actor(), request.form.get("version", "")
    if not (version.isascii() and version.isdigit() and len(version) < 9):
        raise NotFound
    db.run(service.delete_row, act, **member_scope(act, campaign_id), number=number, shown=int(version))
    return done_undoably(msg("The work is taken out of the list."), act, campaign_id)


def done_undoably(sentence: LazyMessage, act: Actor, campaign_id: str) -> ResponseReturnValue:
    """To the list, which says what was done and offers the way back."""
    view = db.read(service.works_list, act, **member_scope(act, campaign_id))
    way_back = url_for(".undo", campaign_id=campaign_id)
    return done_for_now(sentence, way_back, {"version": str(view.version)}, ".show", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/works/undo", Permission.works_edit, methods=("POST",))
def undo(campaign_id: str) -> ResponseReturnValue:
    """Make the list what it was before its last change."""
    act, version = current_actor(), request.form.get("version", "")
    if not (version.isascii() and version.isdigit() and len(version) < 9):
        raise NotFound
    db.run(service.undo_last, act, **member_scope(act, campaign_id), shown=int(version))
    return flash_and_redirect(msg("The last change is undone."), ".show", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/works/submit", Permission.works_submit, methods=("GET", "POST"))
def submit(campaign_id: str) -> ResponseReturnValue:
    """Look at what would be submitted, and submit it."""
    act = current_actor()
    here = member_scope(act, campaign_id)
    view = db.read(service.works_list, act, **here)
    form = SubmitForm(data={"version": view.version}).prepare()
    if form.validate_on_submit():
        asked = {"consent": form.consent.data, "shown": form.version.data}
        if (errand_id := db.run(tasks.ask_submit, act, **here, **asked)) is not None:
            return wait(errand_id)
        found = db.run(service.submit, act, **here, **asked)
        return flash_and_redirect(tasks.submitted(found), ".show", campaign_id=campaign_id)
    digests: Mapping[service.Listing, str] = {}
    if (
        view.count <= spreadsheet.SMALL_ROWS
    ):  # of a long list it takes seconds; it stands beside the submission
        digests, _count = db.read(service.what_would_be_submitted, act, **here)
    changes = db.read(service.changes, act, **here)
    page = render_page("submit", act, campaign_id, form=form, list=view, digests=digests, changes=changes)
    return page, 422 if form.errors else 200
