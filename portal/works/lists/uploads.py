"""Stage, preview, confirm and discard uploaded works files.

Valid rows go into a staging table in many short transactions, because SQLite has a single writer. Confirming
copies them into the list atomically, within the database. The file is retained too, so that it can be read
again with other options.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_bytes
from portal.core.errors import NotFound, StaleDataError
from portal.core.gc_pause import no_search_for_cycles
from portal.core.i18n.messages import from_json, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.works.dto import Preview, UploadView
from portal.works.fields.columns import TITLES, Column, ColumnMapping, normalize_header
from portal.works.fields.validation import WorkColumns
from portal.works.formats.spreadsheet import ReadOptions, ReadResult, RowProblem, Told, silent
from portal.works.lists import undo
from portal.works.lists.service import (
    count_rows,
    draft,
    find_list,
    last_number,
    open_list,
    require_own,
    require_room,
    touch,
    upload_view,
)
from portal.works.matching import keys
from portal.works.matching.diff import Paired, paired
from portal.works.models import InvalidRow, MemberColumn, StagedWork, Undo, Upload, Work, WorksList
from portal.works.repository import put, row_of

SAMPLE: Final = 20
BATCH: Final = 10_000
"""Rows staged per transaction, which blocks other writers for about 0.2 s."""
_A_DAY: Final = 24 * 3600 * 1000


@dataclass(frozen=True)
class Compared:
    """A file's rows compared with the list at ``version``: existing works, and repeats in the file.

    ``gone`` counts the listed works that are missing from the file.
    """

    pairs: Paired
    gone: int
    version: int
    repeated: tuple[tuple[int, int], ...]


@no_search_for_cycles()
def compare(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, result: ReadResult, told: Told = silent
) -> Compared:
    """Compare a file's rows with the list and with each other. This is read-only and can take seconds."""
    require_permission(act, Permission.works_upload, member_id=member_id)
    row = find_list(session, campaign_id, member_id)
    numbers, existing = draft(session, row.id) if row is not None else ((), WorkColumns.of(()))
    rows = result.rows
    told(0, len(rows))
    repeated = keys.repeated(rows)
    lines = rows.fields["line"]
    pairs = paired(existing, numbers, rows, frozenset(column for _, column in result.mapping.taken))
    return Compared(
        pairs,
        len(existing) - len(rows) + pairs.new,
        row.version if row is not None else 0,
        tuple((lines[first], lines[second]) for first, second in repeated),
    )


def stage(session: Session, _act: Actor, *, upload_id: str, pairs: Paired, first: int, last: int) -> None:
    """Stage the rows at positions ``first:last``. `save_upload` attaches them to a list."""
    batch = slice(first, last)
    more = {"target": pairs.targets[batch], "same": pairs.same[batch]}
    put(
        session,
        StagedWork.__table__,
        {"upload_id": upload_id},
        pairs.works[batch],
        first=first + 1,
        more=more,
    )


def unstage(session: Session, _act: Actor, *, upload_id: str) -> None:
    """Delete the staged rows of an upload."""
    session.execute(sa.delete(StagedWork).where(StagedWork.upload_id == upload_id))


def keep_upload(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    file_name: str,
    data: bytes,
    result: ReadResult,
    compared: Compared | None = None,
    staged: str | None = None,
) -> UploadView:
    """Save a parsed file until it is confirmed, replacing any pending upload.

    Parse it first (`portal.works.formats.spreadsheet.read_works_file`), outside any transaction, as that can
    take seconds. For a large file, also compare its rows (*compared*) and stage them (under the ID *staged*)
    first; otherwise this function does both. If *staged* is given, the file itself must be in the temporary
    file store.
    """
    require_permission(act, Permission.works_upload, member_id=member_id)
    row = open_list(session, act, campaign_id, member_id)
    _drop(session, row)
    if compared is None:
        compared = compare(session, act, campaign_id=campaign_id, member_id=member_id, result=result)
    upload_id = staged or new_id()
    if staged is None:
        stage(session, act, upload_id=upload_id, pairs=compared.pairs, first=0, last=len(result.rows))
    upload = Upload(
        list_id=row.id,
        file_name=file_name[:200],
        file_digest=digest_bytes(data),
        size=len(data),
        rows=len(result.rows),
        left_out=result.left_out,
        upload_id=upload_id,
        content=_pack(result, compared),
        file=data if staged is None else None,
        version=compared.version,
        uploaded_at=act.at,
        uploaded_by=act.person_id,
    )
    session.add(upload)
    session.flush()
    return upload_view(upload)


def preview(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, most: int | None = None
) -> Preview:
    """Return what confirming the pending upload would do, with at most *most* of its errors.

    Raise `NotFound` if no upload is pending.
    """
    require_own(session, act, Permission.works_upload, campaign_id, member_id)
    row, upload = _waiting(session, campaign_id, member_id)
    content = _content(upload)
    sample = sa.select(StagedWork).where(StagedWork.upload_id == upload.upload_id)
    return Preview(
        upload_view(upload),
        tuple(
            row_of(staged_work)
            for staged_work in session.scalars(sample.order_by(StagedWork.number).limit(SAMPLE))
        ),
        tuple(
            RowProblem(line, column, from_json(message))
            for line, column, message in content["problems"][:most]
        ),
        len(content["problems"]),
        _mapping(content["mapping"]),
        ReadOptions(*content["how"]),
        tuple(content["sheets"]),
        tuple(tuple(cells) for cells in content["top"]),
        tuple((first, second) for first, second in content["repeated"]),
        content["new"],
        content["changed"],
        content["gone"],
        row.version != upload.version,
    )


def file_of(
    session: Session, act: Actor, *, campaign_id: str, member_id: str
) -> tuple[UploadView, bytes | None]:
    """Return the pending upload and its bytes, which are None if it is in the temporary file store."""
    require_own(session, act, Permission.works_upload, campaign_id, member_id)
    _row, upload = _waiting(session, campaign_id, member_id)
    return upload_view(upload), upload.file


# --- Saved column choices ---


def remembered(session: Session, act: Actor, *, member_id: str) -> Mapping[str, Column | None]:
    """Return the member's saved column choices, keyed by `normalize_header` name."""
    require_permission(act, Permission.works_upload, member_id=member_id)
    rows = session.scalars(sa.select(MemberColumn).where(MemberColumn.member_id == member_id))
    return {row.name: Column(row.holds) if row.holds else None for row in rows}


def remember(session: Session, act: Actor, *, member_id: str, said: Mapping[str, Column | None]) -> None:
    """Save the member's column choices, keyed by header, for its next file."""
    require_permission(act, Permission.works_upload, member_id=member_id)
    for name, column in said.items():
        if 0 < len(key := normalize_header(name)) <= 200:
            session.merge(MemberColumn(member_id=member_id, name=key, holds=column.value if column else None))
    session.flush()


# --- Confirming ---


def confirm_upload(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, shown: str, add: bool = False
) -> int:
    """Import the pending upload's valid rows into the list and return the number written.

    By default they replace all rows. With *add*, changed rows replace their matches, new rows are appended,
    and unchanged rows are not counted. Invalid rows are stored to be fixed.

    *shown* is the ID of the previewed upload. Raise `StaleDataError` if the file was read again or the list
    has changed since.
    """
    require_permission(act, Permission.works_upload, member_id=member_id)
    row = open_list(session, act, campaign_id, member_id)
    _row, upload = _waiting(session, campaign_id, member_id)
    if upload.upload_id != shown:
        raise StaleDataError(
            msg("The file was read again meanwhile. Look at the preview before you confirm.")
        )
    if upload.version != row.version and count_rows(session, row.id):
        raise StaleDataError(
            msg("The list was changed since the file was read. Read it again before you confirm.")
        )
    content = _content(upload)
    require_room(session, row, content["new"] if add else upload.rows, add=add)
    before = last_number(session, row.id) if add else 0
    staged = StagedWork.__table__.columns
    in_upload = staged["upload_id"] == upload.upload_id
    replaced = Work.number.in_(
        sa.select(staged["target"]).where(in_upload, staged["target"].is_not(None), ~staged["same"])
    )
    undo.remember(
        session, act, row, taken=replaced if add else sa.true(), added_from=before + 1, mending=True
    )
    session.execute(sa.delete(Work).where(Work.list_id == row.id, replaced if add else sa.true()))
    _settle_what_waits(session, row, upload, content["unread"] if add else None)
    _copy(session, upload.upload_id, row.id, before, add=add)
    _wait_to_be_mended(session, row, content["unread"])
    number = content["new"] + content["changed"] if add else upload.rows
    _drop(session, row)
    touch(row, act)
    log.append(
        session, act, "works:list:filled", row.id, {"rows": number, "added": add, "version": row.version}
    )
    return number


def _copy(session: Session, upload_id: str, list_id: str, before: int, *, add: bool) -> None:
    """Copy the staged rows into the list, within the database."""
    work, staged = Work.__table__.columns, StagedWork.__table__.columns
    same = [column.name for column in staged if column.name not in {"upload_id", "number", "target", "same"}]
    number = staged["number"] + before
    chosen = sa.select(
        sa.literal(list_id, type_=work["list_id"].type),
        sa.func.coalesce(staged["target"], number) if add else number,
        *(staged[name] for name in same),
    ).where(staged["upload_id"] == upload_id)
    if add:
        chosen = chosen.where(~staged["same"])
    session.execute(sa.insert(Work).from_select(["list_id", "number", *same], chosen))


def _settle_what_waits(
    session: Session, row: WorksList, upload: Upload, unread: Sequence[Mapping[str, Any]] | None
) -> None:
    """Delete earlier invalid rows that the new file has again, valid or not; all if *unread* is None."""
    waiting = session.scalars(sa.select(InvalidRow).where(InvalidRow.list_id == row.id)).all()
    if unread is not None and waiting:
        names = {_called(invalid_row.cells) for invalid_row in waiting}
        staged = sa.select(StagedWork.code, StagedWork.title).where(
            StagedWork.upload_id == upload.upload_id,
            sa.or_(StagedWork.code.in_(names), StagedWork.title.in_(names)),
        )
        resubmitted = {name for staged_row in session.execute(staged) for name in staged_row} | {
            _called(entry["cells"]) for entry in unread
        }
        waiting = [invalid_row for invalid_row in waiting if _called(invalid_row.cells) in resubmitted]
    for invalid_row in waiting:
        session.delete(invalid_row)
    session.flush()


def _called(cells: Mapping[str, str]) -> str:
    """Identify a raw row by the member's own code, else by its title, else by all its cells."""
    names = (cells.get(column) for column in (Column.code, *TITLES))
    return next(filter(None, names), "\n".join(sorted(cells.values())))


def _wait_to_be_mended(session: Session, row: WorksList, unread: Sequence[Mapping[str, Any]]) -> None:
    last = session.scalar(sa.select(sa.func.max(InvalidRow.number)).where(InvalidRow.list_id == row.id)) or 0
    db.bulk_insert(
        session,
        InvalidRow.__table__,
        ({"list_id": row.id, "number": n, **entry} for n, entry in enumerate(unread, last + 1)),
    )


def discard_upload(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> None:
    """Discard the pending upload, leaving the list unchanged."""
    require_own(session, act, Permission.works_upload, campaign_id, member_id)
    row = find_list(session, campaign_id, member_id)
    if row is not None:
        _drop(session, row)


def _drop(session: Session, row: WorksList) -> None:
    old = session.scalar(sa.select(Upload.upload_id).where(Upload.list_id == row.id))
    if old is not None:
        session.execute(sa.delete(StagedWork).where(StagedWork.upload_id == old))
        session.execute(sa.delete(Upload).where(Upload.list_id == row.id))


def sweep(session: Session, act: Actor) -> int:
    """Delete undo data and orphaned staged rows older than a day. Return the number of staged rows."""
    session.execute(sa.delete(Undo).where(Undo.changed_at < act.at - timedelta(milliseconds=_A_DAY)))
    day_ago = f"{int(act.at.timestamp() * 1000) - _A_DAY:012x}"  # UUIDv7 IDs start with their timestamp.
    referenced = sa.union(sa.select(Upload.upload_id), sa.select(Undo.kept_id))
    orphans = sa.delete(StagedWork).where(
        StagedWork.upload_id < day_ago, StagedWork.upload_id.not_in(referenced)
    )
    return len(session.execute(orphans.returning(StagedWork.number)).all())


# --- Stored parse results ---


def _pack(result: ReadResult, compared: Compared) -> bytes:
    problems: dict[int, list[Any]] = {}
    for problem in result.problems:
        problems.setdefault(problem.line, []).append(
            [problem.holds.value if problem.holds else "", problem.sentence.as_json()]
        )
    content = {
        "problems": [[p.line, p.column, p.sentence.as_json()] for p in result.problems],
        "unread": [
            {
                "line": invalid_row.line,
                "cells": dict(invalid_row.cells),
                "problems": problems.get(invalid_row.line, []),
            }
            for invalid_row in result.unread
        ],
        "mapping": [
            result.mapping.row,
            result.mapping.names,
            [column.value if column else None for column in result.mapping.columns],
            sorted(result.mapping.guessed),
        ],
        "how": [result.how.encoding, result.how.separator, result.how.sheet],
        "sheets": result.sheets,
        "top": result.top,
        "repeated": compared.repeated,
        "new": compared.pairs.new,
        "changed": compared.pairs.changed,
        "gone": compared.gone,
    }
    return zlib.compress(json.dumps(content, ensure_ascii=False, separators=(",", ":")).encode(), 1)


def _content(upload: Upload) -> dict[str, Any]:
    content: dict[str, Any] = json.loads(zlib.decompress(upload.content))
    return content


def _mapping(value: Sequence[Any]) -> ColumnMapping:
    row, names, columns, guessed = value
    return ColumnMapping(
        row, tuple(names), tuple(Column(c) if c else None for c in columns), frozenset(guessed)
    )


def _waiting(session: Session, campaign_id: str, member_id: str) -> tuple[WorksList, Upload]:
    row = find_list(session, campaign_id, member_id)
    upload = session.get(Upload, row.id) if row is not None else None
    if row is None or upload is None:
        raise NotFound(msg("No uploaded file waits to be confirmed."))
    return row, upload
