"""Rows of files with something wrong: mended by hand, or taken out."""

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
from portal.works import service
from portal.works.fields import cell_parsers as rules
from portal.works.fields.cell_parsers import CellError
from portal.works.fields.columns import Column
from portal.works.fields.identifiers import NAMES, Scheme
from portal.works.forms import RowForm
from portal.works.lists import invalid_rows
from portal.works.views.base import bp, member_scope, render_page
from portal.works.views.lists import column_words, done_undoably, saved


@route(bp, "/campaigns/<campaign_id>/works/mend", Permission.works_edit)
def to_mend(campaign_id: str) -> ResponseReturnValue:
    """The rows that wait to be mended."""
    act, page = current_actor(), request.args.get("page", "1")
    number = int(page) if page.isascii() and page.isdigit() and len(page) < 6 else 1
    here = member_scope(act, campaign_id)
    rows, found = db.read(service.waiting_to_be_mended, act, **here, page=max(1, number))
    view = db.read(service.works_list, act, **here)
    pages = max(1, -(-found // invalid_rows.PAGE))
    return render_page("mend", act, campaign_id, rows=rows, found=found, page=number, pages=pages, list=view)


@route(bp, "/campaigns/<campaign_id>/works/mend/<int:number>", Permission.works_edit, methods=("GET", "POST"))
def mend(campaign_id: str, number: int) -> ResponseReturnValue:
    """One of them, as the form of a work; saved, it is one."""
    act = current_actor()
    here = member_scope(act, campaign_id)
    row = db.read(service.to_mend, act, **here, number=number)
    before = RowForm.of(row.target.row) if row.target else {}
    shown = {**before, **_shown(row.cells)}
    target = row.target.number if row.target else None
    form = RowForm(data={**shown, "version": db.read(service.works_list, act, **here).version}).prepare()
    problems = tuple(
        FieldError(column_words(FieldError(column.value, said)) if column else "", said)
        for column, said in row.problems
    )
    status = 200
    if form.validate_on_submit():
        problems, status = saved(act, here, form, number=target, mends=number)
        if not problems:
            return done_undoably(msg("The work is in your list now."), act, campaign_id)
    elif form.errors:
        problems, status = (), 422
    return render_page("row", act, campaign_id, form=form, number=None, mends=row, problems=problems), status


@route(bp, "/campaigns/<campaign_id>/works/mend/take-out", Permission.works_edit, methods=("POST",))
def take_out(campaign_id: str) -> ResponseReturnValue:
    """Take one of them out, or all."""
    act, version, one = current_actor(), request.form.get("version", ""), request.form.get("number", "")
    if not all(text.isascii() and text.isdigit() and len(text) < 9 for text in (version, one or "0")):
        raise NotFound
    number = db.run(
        invalid_rows.take_out,
        act,
        **member_scope(act, campaign_id),
        number=int(one) if one else None,
        shown=int(version),
    )
    said = msg_plural("%(n)s row is taken out.", "%(n)s rows are taken out.", number)
    return done_undoably(said, act, campaign_id)


_CHOSEN: Final[Mapping[Column, Callable[[str], Any]]] = {
    Column.kind: rules.kind,
    Column.consent: rules.listing,
    Column.role: rules.role,
    Column.reserved: rules.reserved,
}
"""Fields that are chosen from a list: there is no place in the form for another text."""


def _shown(cells: Mapping[Column, str]) -> dict[str, str]:
    """What the form shows for the texts of a row: as they are, where it has a field for them."""
    shown = {column.value: text for column, text in cells.items() if column not in _CHOSEN}
    for column, rule in _CHOSEN.items():
        if text := cells.get(column, ""):
            shown[column.value] = _value(rule, text)
    numbers = [cells.get(Column.identifiers, "")]
    numbers += [f"{NAMES[scheme]} {shown.pop(scheme.value)}" for scheme in Scheme if shown.get(scheme.value)]
    shown["identifiers"] = "\n".join(filter(None, numbers))
    if not cells.get(Column.title_main):
        shown["title"] = cells.get(Column.title_ja) or cells.get(Column.title_en) or ""
    return shown


def _value(rule: Callable[[str], Any], text: str) -> str:
    try:
        found = rule(text)
    except CellError:
        return ""
    return (
        {True: "yes", False: "no", None: ""}.get(found, "") if found in {True, False, None} else found.value
    )
