"""Rows of files with something wrong, which wait in the draft to be mended by hand. Use cases.

They are mended by saving them as a work (`lists.save_row`, *mends*), or taken out.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.i18n.messages import from_json
from portal.core.permissions import Permission
from portal.works.dto import NumberedRow, ToMend
from portal.works.fields.columns import Column
from portal.works.lists import service as lists
from portal.works.lists import undo
from portal.works.models import InvalidRow, Work
from portal.works.repository import row_of

PAGE: Final = 50


def waiting_to_be_mended(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, page: int = 1
) -> tuple[tuple[ToMend, ...], int]:
    """A page of 50 rows (from 1) of the member's own draft that wait to be mended; and how many there are."""
    lists.require_own(session, act, Permission.works_edit, campaign_id, member_id)
    row = lists.find_list(session, campaign_id, member_id)
    if row is None:
        return (), 0
    found = session.scalars(
        sa.select(InvalidRow)
        .where(InvalidRow.list_id == row.id)
        .order_by(InvalidRow.number)
        .limit(PAGE)
        .offset((page - 1) * PAGE)
    )
    return tuple(_value(one) for one in found), lists.count_to_mend(session, row.id)


def to_mend(session: Session, act: Actor, *, campaign_id: str, member_id: str, number: int) -> ToMend:
    """One row that waits to be mended, with the work of the draft whose place it takes. Raises `NotFound`."""
    lists.require_own(session, act, Permission.works_edit, campaign_id, member_id)
    row = lists.find_list(session, campaign_id, member_id)
    if row is None:
        raise NotFound
    found = _value(lists.to_mend(session, row, number))
    code = found.cells.get(Column.code, "").strip()
    same = session.scalars(sa.select(Work).where(Work.list_id == row.id, Work.code == code).limit(2)).all()
    if not code or len(same) != 1:
        return found
    return replace(found, target=NumberedRow(same[0].number, row_of(same[0])))


def take_out(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, number: int | None, shown: int
) -> int:
    """Take a row that waits to be mended out of the list, or (None) all of them; how many.

    *shown* is the list's version on the screen. It can be undone like every change of the draft.
    """
    require_permission(act, Permission.works_edit, member_id=member_id)
    row = lists.open_list(session, act, campaign_id, member_id, shown=shown)
    chosen = [InvalidRow.list_id == row.id]
    if number is not None:
        chosen.append(InvalidRow.number == lists.to_mend(session, row, number).number)
    undo.remember(session, act, row, taken=sa.false(), added_from=None, mending=True)
    gone = session.scalars(sa.delete(InvalidRow).where(*chosen).returning(InvalidRow.number)).all()
    lists.touch(row, act)
    log.append(session, act, "works:row:deleted", row.id, {"to_mend": len(gone), "version": row.version})
    return len(gone)


def _value(row: InvalidRow) -> ToMend:
    return ToMend(
        row.number,
        row.line,
        {Column(column): text for column, text in row.cells.items()},
        tuple((Column(column) if column else None, from_json(said)) for column, said in row.problems),
    )
