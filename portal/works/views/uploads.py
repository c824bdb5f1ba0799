"""Files with works: given, looked at in the preview, read again in another way, confirmed."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Final

from flask import redirect, request, url_for
from flask.typing import ResponseReturnValue
from flask_babel import gettext
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg, msg_plural
from portal.core.permissions import Permission
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.parameters import name_sent
from portal.web.responses import flash_and_redirect
from portal.works import service, tasks
from portal.works.dto import Preview
from portal.works.fields.columns import Column, normalize_header
from portal.works.formats import error_report, spreadsheet
from portal.works.formats.spreadsheet import ReadError, ReadOptions, ReadResult, Wanted
from portal.works.forms import ConfirmForm, PasteForm, UploadForm
from portal.works.lists import uploads
from portal.works.views.base import COLUMN_WORDS, bp, download, member_scope, passing, render_page, wait
from portal.works.views.lists import done_undoably, list_page

SEPARATORS: Final = {",": msg("comma"), ";": msg("semicolon"), "\t": msg("tab")}
ENCODINGS: Final = {
    "utf-8": "UTF-8",
    "cp932": "Shift_JIS (Windows)",
    "euc_jp": "EUC-JP",
    "utf-16-le": "UTF-16 LE",
    "utf-16-be": "UTF-16 BE",
    "cp1252": "Windows-1252",
}
SHOWN: Final = 50
"""Problems that the preview shows; a file has them all."""
EXAMPLES: Final = 3
"""Values of each column that the preview shows."""
TOP: Final = spreadsheet.TOP


# --- giving a table -------------------------------------------------------------------------------


@route(bp, "/campaigns/<campaign_id>/works/upload", Permission.works_upload, methods=("POST",))
def upload(campaign_id: str) -> ResponseReturnValue:
    """Read a file, a large one by the worker; the list stays as it is until the preview is confirmed."""
    act, form = current_actor(), UploadForm()
    if not form.validate_on_submit():
        return list_page(act, campaign_id, form, status=422)
    data = form.file.data.read(spreadsheet.MAX_BYTES + 1)
    name = name_sent(form.file.data)
    try:
        return _given(act, campaign_id, name, data)
    except ReadError as error:
        return list_page(act, campaign_id, form, refused=error, status=422)


@route(bp, "/campaigns/<campaign_id>/works/paste", Permission.works_upload, methods=("GET", "POST"))
def paste(campaign_id: str) -> ResponseReturnValue:
    """Take a table that was copied in a spreadsheet, as if it were a file."""
    act, form = current_actor(), PasteForm()
    refused = None
    if form.validate_on_submit():
        try:
            return _given(act, campaign_id, gettext("pasted table"), form.table.data.encode())
        except ReadError as error:
            refused = error
    page = render_page("paste", act, campaign_id, form=form, refused=refused)
    return page, 422 if form.errors or refused else 200


def _given(act: Actor, campaign_id: str, name: str, data: bytes) -> ResponseReturnValue:
    """To the preview of what was read, or to where one sees the worker read it. Raises `ReadError`."""
    here = member_scope(act, campaign_id)
    # Asked first, so that nobody who may not upload makes us read a file; and read outside of a
    # transaction, because that can take seconds.
    db.read(lambda s, _a: campaigns.require_joined(s, **here), act)
    if not spreadsheet.is_small(data) and len(data) <= spreadsheet.MAX_BYTES:
        given = passing().put(data)
        return wait(db.run(tasks.ask_read, act, **here, file_name=name[:200], given=given))
    known = db.read(service.remembered, act, member_id=here["member_id"])
    result = spreadsheet.read(data, wanted=Wanted(remembered=known))
    return _kept(act, campaign_id, name, data, result)


def _kept(act: Actor, campaign_id: str, name: str, data: bytes, result: ReadResult) -> ResponseReturnValue:
    """To the preview; what was read is compared with the list before anybody has to wait for it."""
    here = member_scope(act, campaign_id)
    compared = db.read(uploads.compare, act, **here, result=result)
    db.run(service.keep_upload, act, **here, file_name=name, data=data, result=result, compared=compared)
    return _to_preview(campaign_id)


def _to_preview(campaign_id: str) -> ResponseReturnValue:
    return redirect(url_for("works.preview", campaign_id=campaign_id), 303)


# --- the preview ----------------------------------------------------------------------------------


@route(bp, "/campaigns/<campaign_id>/works/preview", Permission.works_upload)
def preview(campaign_id: str) -> ResponseReturnValue:
    """What confirming the file would do, and how it was read."""
    return _preview(current_actor(), campaign_id)


def _preview(act: Actor, campaign_id: str, problems: tuple[FieldError, ...] = ()) -> ResponseReturnValue:
    here = member_scope(act, campaign_id)
    found = db.read(service.preview, act, **here, most=SHOWN)
    page = render_page(
        "preview",
        act,
        campaign_id,
        preview=found,
        form=ConfirmForm(data={"shown": found.upload.id}),
        list=db.read(service.works_list, act, **here),
        problems=problems,
        most_to_mend=spreadsheet.MAX_UNREAD,
        **_choices(found),
    )
    return page, 422 if problems else 200


def _choices(found: Preview) -> dict[str, Any]:
    """What can be chosen of how the file is read, and what its columns begin with."""
    below = found.top[found.mapping.row + 1 :]
    encoding = found.how.encoding
    return {
        "sheets": [(name, name) for name in found.sheets],
        "encodings": list({encoding: encoding, **ENCODINGS}.items()),
        "separators": list(SEPARATORS.items()),
        "heads": [
            ("-1", msg("no row: there are none")),
            *(
                (str(n), f"{n + 1}: " + " · ".join([cell for cell in row if cell][:3]))
                for n, row in enumerate(found.top)
            ),
        ],
        "held": [("", msg("not read")), *((column.value, COLUMN_WORDS[column]) for column in Column)],
        "examples": [[row[n] for row in below if row[n]][:EXAMPLES] for n in range(len(found.mapping.names))],
    }


@route(bp, "/campaigns/<campaign_id>/works/read", Permission.works_upload, methods=("POST",))
def read_again(campaign_id: str) -> ResponseReturnValue:
    """Read the waiting file as the person says; what is said of columns is remembered for the next file."""
    act, form = current_actor(), ConfirmForm()
    here = member_scope(act, campaign_id)
    found = db.read(service.preview, act, **here)
    if not form.validate_on_submit() or form.shown.data != found.upload.id:
        return _to_preview(campaign_id)
    try:
        wanted = _wanted(found, request.form)
    except ValidationError as error:
        return _preview(act, campaign_id, error.problems)
    said = {}
    if wanted.columns is not None:
        said = {name: wanted.columns[place] for place, name in enumerate(found.mapping.names) if name}
    return _read(act, campaign_id, wanted, said)


def _read(
    act: Actor, campaign_id: str, wanted: Wanted, said: Mapping[str, Column | None]
) -> ResponseReturnValue:
    """Read the file again; what was *said* of its columns is kept with that reading, or not at all."""
    here = member_scope(act, campaign_id)
    upload, data = db.read(service.file_of, act, **here)

    def with_columns(session: Session, act: Actor, /, use_case: Callable[..., Any], **more: Any) -> Any:
        service.remember(session, act, member_id=here["member_id"], said=said)
        return use_case(session, act, **here, file_name=upload.file_name, **more)

    if data is None:
        return wait(db.run(with_columns, act, tasks.ask_read, given=upload.file_digest, wanted=wanted))
    known = dict(db.read(service.remembered, act, member_id=here["member_id"]))
    known |= {normalize_header(name): column for name, column in said.items() if normalize_header(name)}
    try:
        result = spreadsheet.read(data, wanted=replace(wanted, remembered=known))
    except ReadError as error:
        return _preview(act, campaign_id, (FieldError("", error.sentence),))
    compared = db.read(uploads.compare, act, **here, result=result)
    db.run(with_columns, act, service.keep_upload, data=data, result=result, compared=compared)
    return _to_preview(campaign_id)


def _wanted(found: Preview, given: Mapping[str, str]) -> Wanted:
    """How the file is to be read. Raises `ValidationError` where two columns are said to hold the same."""
    how = ReadOptions(
        *(given.get(name, getattr(found.how, name)) for name in ("encoding", "separator", "sheet"))
    )
    head = int(given["head"]) if given.get("head") in _HEADS else found.mapping.row
    if how != found.how or head != found.mapping.row:
        return Wanted(how, head if how == found.how else None)  # the columns may be others now
    columns: dict[int, Column | None] = {}
    problems = []
    for place in range(len(found.mapping.names)):
        holds = given.get(f"column-{place}", "")
        column = Column(holds) if holds in set(Column) else None
        if column is not None and column in columns.values():
            problems.append(
                FieldError(
                    f"column-{place}",
                    msg("Two columns are said to hold “%(what)s”.", what=COLUMN_WORDS[column]),
                )
            )
        columns[place] = column
    if problems:
        raise ValidationError(problems)
    return Wanted(how, head, columns)


_HEADS: Final = frozenset(str(number) for number in range(-1, TOP))


@route(bp, "/campaigns/<campaign_id>/works/remarks", Permission.works_upload, methods=("GET", "POST"))
def remarks(campaign_id: str) -> ResponseReturnValue:
    """The same file with a column more, which says what is wrong in each row; a large one by the worker."""
    act = current_actor()
    here = member_scope(act, campaign_id)
    if request.method == "POST":
        return wait(db.run(tasks.ask_remarks, act, **here))
    found = db.read(service.preview, act, **here)
    _upload, data = db.read(service.file_of, act, **here)
    if data is None:
        return _to_preview(campaign_id)
    file = error_report.write(data, found.how, found.mapping.row, found.problems, language())
    return download(file.data, file.mimetype, file.named(found.upload.file_name))


# --- confirming -----------------------------------------------------------------------------------


@route(bp, "/campaigns/<campaign_id>/works/confirm", Permission.works_upload, methods=("POST",))
def confirm(campaign_id: str) -> ResponseReturnValue:
    """Put the read works into the list, instead of what is there or besides; or throw the file away."""
    act, form = current_actor(), ConfirmForm()
    here, what = member_scope(act, campaign_id), request.form.get("do", "")
    if what == "discard":
        db.run(service.discard_upload, act, **here)
        return flash_and_redirect(
            msg("The file is thrown away; your list is as it was."), ".show", campaign_id=campaign_id
        )
    if not form.validate_on_submit() or what not in {"replace", "add"}:
        return _to_preview(campaign_id)
    shown, add = form.shown.data, what == "add"
    if (errand_id := db.run(tasks.ask_confirm, act, **here, shown=shown, add=add)) is not None:
        return wait(errand_id)
    number = db.run(service.confirm_upload, act, **here, shown=shown, add=add)
    sentence = msg_plural("%(n)s work is in your list now.", "%(n)s works are in your list now.", number)
    if add:
        sentence = msg_plural("%(n)s work is new or changed.", "%(n)s works are new or changed.", number)
    return done_undoably(sentence, act, campaign_id)
