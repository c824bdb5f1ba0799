"""A members table against the registry: what it would change, and changing just that.

A row is the member that has its code, else its corporate number, else its LEI; without a code, the member
that has none either and bears the same names. A column that the file lacks stays as it is, and so does a
member that the file lacks: a table removes nobody.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.members.dto import MemberView
from portal.members.registry import service as registry
from portal.members.registry import spreadsheet

_Known = Mapping[tuple[str, ...], MemberView]


@dataclass(frozen=True)
class Change:
    """One cell that would be another; ``column`` is one of `tables.COLUMNS`."""

    column: str
    before: str
    after: str


@dataclass(frozen=True)
class ImportLine:
    """A row as it would stand in the registry, and the ``member`` that it is, if it is there."""

    line: int
    row: spreadsheet.MemberRow
    member: MemberView | None = None
    changes: tuple[Change, ...] = ()

    @property
    def outcome(self) -> str:
        """``new``, ``changed`` or ``same``."""
        return "new" if self.member is None else "changed" if self.changes else "same"


@dataclass(frozen=True)
class ImportPlan:
    """What a file would do. ``absent`` are the members that it lacks, ``ignored`` headings left out."""

    lines: tuple[ImportLine, ...]
    absent: tuple[MemberView, ...]
    problems: tuple[FieldError, ...]
    ignored: tuple[str, ...]

    @property
    def digest(self) -> str:
        """Over each row and what it replaces."""
        return digest_of(
            [[spreadsheet.cells_of(one.row), one.member and one.member.digest] for one in self.lines]
        )


def plan_import(session: Session, act: Actor, *, data: bytes) -> ImportPlan:
    """Compare a file (see `tables.read_members_csv`) with the registry; nothing is changed."""
    require_permission(act, Permission.member_import)
    read = spreadsheet.read_members_csv(data)
    there = registry.list_members(session, act, with_left=True)
    known = {key: one for one in sorted(there, key=lambda one: one.left_at is None) for key in _keys(one)}
    lines = tuple(
        _line(number, row, read.columns, known) for number, row in zip(read.lines, read.rows, strict=True)
    )
    met = {one.member.id for one in lines if one.member}
    absent = tuple(one for one in there if one.id not in met and one.left_at is None)
    return ImportPlan(lines, absent, (*read.problems, *_problems(lines, known)), read.ignored)


def import_members(
    session: Session, act: Actor, *, data: bytes, shown: str | None = None
) -> tuple[MemberView, ...]:
    """Enter and change all that a file says, or nothing; the members that were entered or changed.

    *shown* is the digest of the plan that was looked at; without one, members are only added. Raises `StaleDataError`
    where the plan is another, `ValidationError` with the line and column of every problem.
    """
    plan = plan_import(session, act, data=data)
    if plan.problems:
        raise ValidationError(plan.problems)
    if (shown or any(one.changes for one in plan.lines)) and shown != plan.digest:
        raise StaleDataError(
            msg("The registry is not what this table was compared with. Compare them again.")
        )
    return tuple(
        registry.edit_member(session, act, member_id=one.member.id, row=one.row, shown=one.member.digest)
        if one.member
        else registry.create_member(session, act, row=one.row)
        for one in plan.lines
        if one.outcome != "same"
    )


def _numbers(one: spreadsheet.Listed) -> list[tuple[str, ...]]:
    """What no two members share."""
    return [(name, value) for name in ("slug", "corporate_number", "lei") if (value := getattr(one, name))]


def _keys(one: spreadsheet.Listed) -> list[tuple[str, ...]]:
    """By what a member is known, the surest first."""
    names = sorted(name.lstrip("'") for name in one.names.values())  # see `tables.guarded`
    return _numbers(one) if one.slug else [*_numbers(one), ("names", *names)]


def _line(number: int, row: spreadsheet.MemberRow, columns: tuple[str, ...], known: _Known) -> ImportLine:
    member = next((known[key] for key in _keys(row) if key in known), None)
    if member is None or member.left_at is not None:  # an entry that was merged into another is history
        return ImportLine(number, row, member)
    before, given = spreadsheet.cells_of(member), spreadsheet.cells_of(row)
    changes = tuple(
        Change(column, before[column], given[column])
        for column in columns
        if given[column] not in {before[column], spreadsheet.guarded(before[column])}
    )
    after = before | {one.column: one.after for one in changes}
    return ImportLine(number, spreadsheet.member_row(after, weight=int(after["weight"])), member, changes)


def _problems(lines: tuple[ImportLine, ...], known: _Known) -> Iterator[FieldError]:
    """What is wrong only beside the registry."""
    first: dict[str, int] = {}
    for one in lines:
        if one.member and first.setdefault(one.member.id, one.line) != one.line:
            yield FieldError(
                f"line {one.line}",
                msg("This is the same member as in line %(line)s.", line=first[one.member.id]),
            )
        if not one.changes:
            continue
        for problem in spreadsheet.problems_of(one.row):
            yield FieldError(f"line {one.line}, column {problem.where}", problem.sentence)
        for column, value in _numbers(one.row):
            if known.get((column, value), one.member) != one.member:
                yield FieldError(
                    f"line {one.line}, column {column}",
                    msg("“%(value)s” belongs to another member.", value=value),
                )
