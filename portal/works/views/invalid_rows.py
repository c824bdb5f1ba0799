"""Pages for fixing or deleting imported rows that failed validation."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from flask import request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import FieldError, NotFound
from portal.core.i18n.messages import msg, msg_plural
from portal.core.permissions import Permission
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.form_recovery import preserve_fields
from portal.works import service
from portal.works.fields import cell_parsers
from portal.works.fields.cell_parsers import CellError
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import SCHEME_NAMES, IdentifierScheme
from portal.works.forms import WorkForm
from portal.works.lists import invalid_rows
from portal.works.views.base import bp, member_scope, render_page
from portal.works.views.lists import get_error_location, redirect_to_list_with_undo, save_work_form


@route(bp, "/campaigns/<campaign_id>/works/mend", Permission.works_edit)
def to_mend(campaign_id: str) -> ResponseReturnValue:
    """List the invalid rows."""
    act, page = current_actor(), request.args.get("page", "1")
    number = int(page) if page.isascii() and page.isdigit() and len(page) < 6 else 1
    scope = member_scope(act, campaign_id)
    rows, total = db.read(service.list_invalid_rows, act, **scope, page=max(1, number))
    view = db.read(service.get_works_list, act, **scope)
    pages = max(1, -(-total // invalid_rows.INVALID_ROWS_PAGE_SIZE))
    return render_page("mend", act, campaign_id, rows=rows, found=total, page=number, pages=pages, list=view)


@route(bp, "/campaigns/<campaign_id>/works/mend/<int:number>", Permission.works_edit, methods=("GET", "POST"))
@preserve_fields("code")
def mend(campaign_id: str, number: int) -> ResponseReturnValue:
    """Edit an invalid row in the work form. Saving turns it into a work."""
    act = current_actor()
    scope = member_scope(act, campaign_id)
    row = db.read(service.get_invalid_row, act, **scope, number=number)
    before = WorkForm.of(row.target.row) if row.target else {}
    initial = {**before, **_to_form_data(row.cells)}
    target = row.target.number if row.target else None
    form = WorkForm(
        data={**initial, "version": db.read(service.get_works_list, act, **scope).version}
    ).prepare()
    problems = tuple(
        FieldError(get_error_location(FieldError(column.value, message)) if column else "", message)
        for column, message in row.problems
    )
    status = 200
    if form.validate_on_submit():
        problems, status = save_work_form(act, scope, form, number=target, mends=number)
        if not problems:
            return redirect_to_list_with_undo(msg("Work added to your list."), act, campaign_id)
    elif form.errors:
        problems, status = (), 422
    return render_page("row", act, campaign_id, form=form, number=None, mends=row, problems=problems), status


@route(bp, "/campaigns/<campaign_id>/works/mend/take-out", Permission.works_edit, methods=("POST",))
def take_out(campaign_id: str) -> ResponseReturnValue:
    """Delete one invalid row, or all of them."""
    act, version, row_number = (
        current_actor(),
        request.form.get("version", ""),
        request.form.get("number", ""),
    )
    if not all(text.isascii() and text.isdigit() and len(text) < 9 for text in (version, row_number or "0")):
        raise NotFound
    number = db.run(
        invalid_rows.delete_invalid_rows,
        act,
        **member_scope(act, campaign_id),
        number=int(row_number) if row_number else None,
        shown=int(version),
    )
    message = msg_plural("%(n)s row removed.", "%(n)s rows removed.", number)
    return redirect_to_list_with_undo(message, act, campaign_id)


_SELECT_PARSERS: Final[Mapping[WorkField, Callable[[str], Any]]] = {
    WorkField.kind: cell_parsers.parse_work_kind,
    WorkField.consent: cell_parsers.parse_listing,
    WorkField.role: cell_parsers.parse_holder_role,
    WorkField.reserved: cell_parsers.parse_reserved,
}
"""Select fields and their parsers. The form cannot display arbitrary text in these."""


def _to_form_data(cells: Mapping[WorkField, str]) -> dict[str, str]:
    """Convert an invalid row's cells to initial form data, unchanged where there is a text field."""
    initial = {column.value: text for column, text in cells.items() if column not in _SELECT_PARSERS}
    for column, rule in _SELECT_PARSERS.items():
        if text := cells.get(column, ""):
            initial[column.value] = _to_choice_value(rule, text)
    numbers = [cells.get(WorkField.identifiers, "")]
    numbers += [
        f"{SCHEME_NAMES[scheme]} {initial.pop(scheme.value)}"
        for scheme in IdentifierScheme
        if initial.get(scheme.value)
    ]
    initial["identifiers"] = "\n".join(filter(None, numbers))
    if not cells.get(WorkField.title_main):
        initial["title"] = cells.get(WorkField.title_ja) or cells.get(WorkField.title_en) or ""
    return initial


def _to_choice_value(rule: Callable[[str], Any], text: str) -> str:
    try:
        parsed = rule(text)
    except CellError:
        return ""
    return (
        {True: "yes", False: "no", None: ""}.get(parsed, "")
        if parsed in {True, False, None}
        else parsed.value
    )
