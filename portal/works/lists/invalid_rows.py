"""List and delete imported rows that failed validation and wait in the draft to be fixed.

A row is fixed by saving it as a work: see the *mends* parameter of `lists.save_row`.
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
    """Return a page (one-based) of 50 invalid rows of the member's own draft, and their total."""
    lists.require_own(session, act, Permission.works_edit, campaign_id, member_id)
    row = lists.find_list(session, campaign_id, member_id)
    if row is None:
        return (), 0
    page_rows = session.scalars(
        sa.select(InvalidRow)
        .where(InvalidRow.list_id == row.id)
        .order_by(InvalidRow.number)
        .limit(PAGE)
        .offset((page - 1) * PAGE)
    )
    return tuple(_value(invalid_row) for invalid_row in page_rows), lists.count_to_mend(session, row.id)


def to_mend(session: Session, act: Actor, *, campaign_id: str, member_id: str, number: int) -> ToMend:
    """Return an invalid row with the draft's work that it would replace, or raise `NotFound`."""
    lists.require_own(session, act, Permission.works_edit, campaign_id, member_id)
    row = lists.find_list(session, campaign_id, member_id)
    if row is None:
        raise NotFound
    view = _value(lists.to_mend(session, row, number))
    code = view.cells.get(Column.code, "").strip()
    same = session.scalars(sa.select(Work).where(Work.list_id == row.id, Work.code == code).limit(2)).all()
    if not code or len(same) != 1:
        return view
    return replace(view, target=NumberedRow(same[0].number, row_of(same[0])))


def take_out(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, number: int | None, shown: int
) -> int:
    """Delete an invalid row, or all of them if *number* is None. Return the number deleted.

    *shown* is the list version that the user saw. Like any change to the draft, this can be undone.
    """
    require_permission(act, Permission.works_edit, member_id=member_id)
    row = lists.open_list(session, act, campaign_id, member_id, shown=shown)
    chosen = [InvalidRow.list_id == row.id]
    if number is not None:
        chosen.append(InvalidRow.number == lists.to_mend(session, row, number).number)
    undo.remember(session, act, row, taken=sa.false(), added_from=None, mending=True)
    deleted = session.scalars(sa.delete(InvalidRow).where(*chosen).returning(InvalidRow.number)).all()
    lists.touch(row, act)
    log.append(session, act, "works:row:deleted", row.id, {"to_mend": len(deleted), "version": row.version})
    return len(deleted)


def _value(row: InvalidRow) -> ToMend:
    return ToMend(
        row.number,
        row.line,
        {Column(column): text for column, text in row.cells.items()},
        tuple((Column(column) if column else None, from_json(message)) for column, message in row.problems),
    )
