"""Find works in a draft that have a Japanese title but no reading, and fill in their readings."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.works.fields import cell_parsers, readings
from portal.works.fields.columns import Column
from portal.works.fields.validation import WorkColumns
from portal.works.lists import service as lists
from portal.works.lists import undo
from portal.works.models import Work
from portal.works.repository import put, row_of

PAGE: Final = 50


@dataclass(frozen=True)
class Unread:
    """A work without a reading: its number, its Japanese title and a suggestion, which may be empty."""

    number: int
    title: str
    suggestion: str


@dataclass(frozen=True)
class UnreadPage:
    """Up to 50 works without a reading. ``following`` is the next page's cursor, or None at the end."""

    works: tuple[Unread, ...]
    following: int | None


def without_reading(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, after: int = 0
) -> UnreadPage:
    """Return the next works without a reading in the member's own draft, after row number *after*."""
    lists.require_own(session, act, Permission.works_edit, campaign_id, member_id)
    draft_list = lists.find_list(session, campaign_id, member_id)
    if draft_list is None:
        return UnreadPage((), None)
    query = sa.select(Work.number, Work.title, Work.title_ja).where(
        Work.list_id == draft_list.id,
        Work.number > after,
        Work.reading == "",
        (Work.title + Work.title_ja).regexp_match(readings.LETTER.pattern),
    )
    works = session.execute(query.order_by(Work.number).limit(PAGE + 1)).all()
    page = tuple(_unread(*row) for row in works[:PAGE])
    return UnreadPage(page, page[-1].number if len(works) > PAGE else None)


def _unread(number: int, title: str, title_ja: str) -> Unread:
    japanese = title if readings.is_japanese(title) else title_ja
    return Unread(number, japanese, readings.suggest(japanese))


def give_readings(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    given: Mapping[int, str],
    shown: int,
) -> int:
    """Set the readings of works by row number, and return how many were set.

    Existing readings are never overwritten, and empty texts are ignored. *shown* and the errors are as for
    `lists.save_row`, except that an error's location is the row number. One `lists.undo_last_change` reverts
    them all.
    """
    require_permission(act, Permission.works_edit, member_id=member_id)
    texts = _checked(given)
    row = lists.open_list(session, act, campaign_id, member_id, shown=shown)
    chosen = sa.and_(Work.list_id == row.id, Work.number.in_(texts), Work.reading == "")
    works = session.scalars(sa.select(Work).where(chosen).order_by(Work.number)).all()
    if not works:
        return 0
    numbers = [work.number for work in works]
    changed = WorkColumns.of(replace(row_of(work), reading=texts[work.number]) for work in works)
    undo.remember(session, act, row, taken=Work.number.in_(numbers), added_from=None)
    session.execute(sa.delete(Work).where(Work.list_id == row.id, Work.number.in_(numbers)))
    put(session, Work.__table__, {"list_id": row.id}, changed, more={"number": numbers})
    lists.touch(row, act)
    log.append(session, act, "works:readings:given", row.id, {"rows": len(numbers), "version": row.version})
    return len(numbers)


def _checked(given: Mapping[int, str]) -> dict[int, str]:
    texts: dict[int, str] = {}
    problems: list[FieldError] = []
    for number, text in given.items():
        try:
            texts[number] = cell_parsers.text(Column.reading, text)
        except cell_parsers.CellError as error:
            problems.append(FieldError(str(number), error.sentence))
    if not problems and not any(texts.values()):
        problems.append(FieldError("", msg("Give at least one reading.")))
    if problems:
        raise ValidationError(problems)
    return {number: text for number, text in texts.items() if text}
