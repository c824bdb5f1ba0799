"""Preview and apply the import of a members CSV file.

A row matches a member by code, then by corporate number, then by LEI. A row without a code also matches a
member that has no code and the same names. Columns and members missing from the file are left unchanged: an
import never deletes.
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
from portal.lib.spreadsheets.formulas import escape_formula
from portal.members.dto import MemberView
from portal.members.registry import service as registry
from portal.members.registry import spreadsheet

_MembersByKey = Mapping[tuple[str, ...], MemberView]


@dataclass(frozen=True)
class MemberFieldChange:
    """A cell that the import would change. ``column`` is one of `spreadsheet.COLUMNS`."""

    column: str
    before: str
    after: str


@dataclass(frozen=True)
class ImportLine:
    """A row as it would be stored, and the existing ``member`` that it matches, if any."""

    line: int
    row: spreadsheet.MemberRow
    member: MemberView | None = None
    changes: tuple[MemberFieldChange, ...] = ()

    @property
    def outcome(self) -> str:
        """``new``, ``changed`` or ``same``."""
        return "new" if self.member is None else "changed" if self.changes else "same"


@dataclass(frozen=True)
class ImportPlan:
    """The preview of an import. ``absent`` lists members not in the file, ``ignored`` unused headers."""

    lines: tuple[ImportLine, ...]
    absent: tuple[MemberView, ...]
    problems: tuple[FieldError, ...]
    ignored: tuple[str, ...]

    @property
    def digest(self) -> str:
        """A digest of each row and the entry it would replace."""
        return digest_of(
            [
                [spreadsheet.get_member_cells(line.row), line.member and line.member.digest]
                for line in self.lines
            ]
        )


def plan_import(session: Session, act: Actor, *, data: bytes) -> ImportPlan:
    """Compare a file (see `spreadsheet.read_members_csv`) with the registry. Read-only."""
    require_permission(act, Permission.member_import)
    parsed = spreadsheet.read_members_csv(data)
    existing = registry.list_members(session, act, with_left=True)
    members_by_key = {
        key: member
        for member in sorted(existing, key=lambda member: member.left_at is None)
        for key in _get_match_keys(member)
    }
    lines = tuple(
        _plan_line(number, row, parsed.columns, members_by_key)
        for number, row in zip(parsed.lines, parsed.rows, strict=True)
    )
    matched_ids = {line.member.id for line in lines if line.member}
    absent = tuple(member for member in existing if member.id not in matched_ids and member.left_at is None)
    return ImportPlan(
        lines, absent, (*parsed.problems, *_find_conflicts(lines, members_by_key)), parsed.ignored
    )


def import_members(
    session: Session, act: Actor, *, data: bytes, shown: str | None = None
) -> tuple[MemberView, ...]:
    """Import a file atomically and return the members that were created or updated.

    *shown* is the digest of the previewed plan; without it, members can only be added. Raises
    `StaleDataError` if the plan has changed, and `ValidationError` with the line and column of every error.
    """
    plan = plan_import(session, act, data=data)
    if plan.problems:
        raise ValidationError(plan.problems)
    if (shown or any(line.changes for line in plan.lines)) and shown != plan.digest:
        raise StaleDataError(
            msg("The registry is not what this table was compared with. Compare them again.")
        )
    return tuple(
        registry.edit_member(session, act, member_id=line.member.id, row=line.row, shown=line.member.digest)
        if line.member
        else registry.create_member(session, act, row=line.row)
        for line in plan.lines
        if line.outcome != "same"
    )


def _get_identifiers(entry: spreadsheet.ExportableMember) -> list[tuple[str, ...]]:
    """Return the member's unique identifiers."""
    return [(name, value) for name in ("slug", "corporate_number", "lei") if (value := getattr(entry, name))]


def _get_match_keys(entry: spreadsheet.ExportableMember) -> list[tuple[str, ...]]:
    """Return the keys by which a member is matched, most reliable first."""
    # Strip the apostrophe that exports add against CSV formula injection.
    names = sorted(name.lstrip("'") for name in entry.names.values())
    return _get_identifiers(entry) if entry.slug else [*_get_identifiers(entry), ("names", *names)]


def _plan_line(
    number: int, row: spreadsheet.MemberRow, columns: tuple[str, ...], members_by_key: _MembersByKey
) -> ImportLine:
    member = next((members_by_key[key] for key in _get_match_keys(row) if key in members_by_key), None)
    # An entry that was merged into another is never updated.
    if member is None or member.left_at is not None:
        return ImportLine(number, row, member)
    before, imported = spreadsheet.get_member_cells(member), spreadsheet.get_member_cells(row)
    changes = tuple(
        MemberFieldChange(column, before[column], imported[column])
        for column in columns
        if imported[column] not in {before[column], escape_formula(before[column])}
    )
    after = before | {change.column: change.after for change in changes}
    return ImportLine(number, spreadsheet.member_row(after, weight=int(after["weight"])), member, changes)


def _find_conflicts(lines: tuple[ImportLine, ...], members_by_key: _MembersByKey) -> Iterator[FieldError]:
    """Yield the errors that appear only when the file is compared with the registry."""
    first: dict[str, int] = {}
    for import_line in lines:
        if (
            import_line.member
            and first.setdefault(import_line.member.id, import_line.line) != import_line.line
        ):
            yield FieldError(
                f"line {import_line.line}",
                msg("This is the same member as in line %(line)s.", line=first[import_line.member.id]),
            )
        if not import_line.changes:
            continue
        for problem in spreadsheet.get_member_row_errors(import_line.row):
            yield FieldError(f"line {import_line.line}, column {problem.where}", problem.sentence)
        for column, value in _get_identifiers(import_line.row):
            if members_by_key.get((column, value), import_line.member) != import_line.member:
                yield FieldError(
                    f"line {import_line.line}, column {column}",
                    msg("“%(value)s” belongs to another member.", value=value),
                )
