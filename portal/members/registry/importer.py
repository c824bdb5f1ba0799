"""Preview and apply the import of a members table.

A row matches a member by code, then by corporate number, then by LEI. A row without a code also matches
the only member with its name or names. Columns and members missing from the file are left unchanged: an
import never deletes. Neither does an invalid cell or a placeholder replace a stored value.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.lib.tables.choices import ImportChoices
from portal.lib.tables.report import ImportReport
from portal.members.dto import MemberView
from portal.members.registry import service as registry
from portal.members.registry import spreadsheet
from portal.members.registry.cells import clean_cell
from portal.members.registry.columns import MEMBERS_SCHEMA
from portal.members.registry.export import ExportableMember, get_member_cells
from portal.members.registry.saved_columns import get_saved_columns, save_columns
from portal.members.registry.validation import MEMBER_FIELDS, MemberRow, get_member_row_errors, member_row

_MembersByKey = Mapping[tuple[str, ...], MemberView]


@dataclass(frozen=True)
class MemberFieldChange:
    """A cell that the import would change. ``column`` is one of `MEMBER_FIELDS`."""

    column: str
    before: str
    after: str


@dataclass(frozen=True)
class ImportLine:
    """A row as it would be stored, and the existing ``member`` that it matches, if any."""

    line: int
    row: MemberRow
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
    report: ImportReport = field(default_factory=ImportReport)

    @property
    def digest(self) -> str:
        """A digest of each row and the entry it would replace."""
        return digest_of(
            [[get_member_cells(line.row), line.member and line.member.digest] for line in self.lines]
        )


def plan_import(
    session: Session, act: Actor, *, data: bytes | str, choices: ImportChoices | None = None
) -> ImportPlan:
    """Read a members table, using the saved columns, and compare it with the registry. Read-only."""
    require_permission(act, Permission.member_import)
    saved = get_saved_columns(session, MEMBERS_SCHEMA.name)
    parsed = spreadsheet.read_members_csv(data, replace(choices or ImportChoices(), saved_columns=saved))
    existing = registry.list_members(session, act, with_left=True)
    members_by_key = {
        key: member
        for member in sorted(existing, key=lambda member: member.left_at is None)
        for key in _get_match_keys(member)
    }
    members_by_names = _index_by_unique_names(existing)
    country, lines = registry.get_default_country(session), []
    for number, row, specified in zip(parsed.lines, parsed.rows, parsed.specified, strict=True):
        member = next((members_by_key[key] for key in _get_match_keys(row) if key in members_by_key), None)
        # A missing or unusable code must not create the member again.
        if (
            member is None
            and "slug" not in specified
            and ("slug" in parsed.columns or not _get_identifiers(row))
        ):
            member = members_by_names.get(_get_names_key(row))
        entry = row if "country" in specified else replace(row, country=country)
        columns = _choose_columns(row, specified, member, has_addresses="contact_email" in parsed.columns)
        lines.append(_plan_line(number, entry, columns, member))
    matched_ids = {line.member.id for line in lines if line.member}
    absent = tuple(member for member in existing if member.id not in matched_ids and member.left_at is None)
    conflicts = list(_find_conflicts(lines, members_by_key))
    failed = {number for number, _ in conflicts}
    report = replace(
        parsed.report,
        imported=parsed.report.imported - len(failed),
        failed=parsed.report.failed + len(failed),
        # The registry may have the readings that the file lacks.
        notices=(
            *(notice for notice in parsed.report.notices if notice.code != spreadsheet.MISSING_READINGS),
            *spreadsheet.report_missing_readings(line.row for line in lines),
        ),
    )
    problems = (*parsed.problems, *(problem for _, problem in conflicts))
    return ImportPlan(tuple(lines), absent, problems, parsed.ignored, report)


def save_import_columns(session: Session, act: Actor, *, columns: Mapping[str, str | None]) -> None:
    """Save the fields that the user chose, by heading, for the next members table."""
    require_permission(act, Permission.member_import)
    save_columns(session, MEMBERS_SCHEMA.name, columns)


def import_members(
    session: Session,
    act: Actor,
    *,
    data: bytes | str,
    shown: str | None = None,
    choices: ImportChoices | None = None,
) -> tuple[MemberView, ...]:
    """Import a file atomically and return the members that were created or updated.

    *shown* is the digest of the previewed plan; without it, members can only be added. Raises
    `StaleDataError` if the plan has changed, and `ValidationError` with the line and column of every error.
    """
    return apply_import(session, act, plan=plan_import(session, act, data=data, choices=choices), shown=shown)


def apply_import(
    session: Session, act: Actor, *, plan: ImportPlan, shown: str | None
) -> tuple[MemberView, ...]:
    """Apply a plan that was made in the same transaction. See `import_members`."""
    require_permission(act, Permission.member_import)
    if plan.problems:
        raise ValidationError(plan.problems)
    if (shown or any(line.changes for line in plan.lines)) and shown != plan.digest:
        raise StaleDataError(msg("The member list has changed since the preview. Preview the import again."))
    return tuple(
        registry.edit_member(
            session,
            act,
            member_id=line.member.id,
            row=line.row,
            shown=line.member.digest,
            require_reading=False,
        )
        if line.member
        else registry.create_member(session, act, row=line.row, require_reading=False)
        for line in plan.lines
        if line.outcome != "same"
    )


def _get_identifiers(entry: ExportableMember) -> list[tuple[str, ...]]:
    """Return the member's unique identifiers."""
    return [(name, value) for name in ("slug", "corporate_number", "lei") if (value := getattr(entry, name))]


def _get_match_keys(entry: ExportableMember) -> list[tuple[str, ...]]:
    """Return the keys by which a member is matched, most reliable first."""
    identifiers = [(name, clean_cell(name, value)) for name, value in _get_identifiers(entry)]
    return [*identifiers] if entry.slug else [*identifiers, _get_names_key(entry)]


def _get_names_key(entry: ExportableMember) -> tuple[str, ...]:
    return ("names", *sorted(clean_cell("name_en", name) for name in entry.names.values()))


def _index_by_unique_names(members: Sequence[MemberView]) -> _MembersByKey:
    """Index the current members by all their names and by each one, leaving out those that are shared."""
    current = [
        (key, member)
        for member in members
        if member.left_at is None
        for key in {_get_names_key(member)} | {("names", name) for name in _get_names_key(member)[1:]}
    ]
    counts = Counter(key for key, _ in current)
    return {key: member for key, member in current if counts[key] == 1}


def _choose_columns(
    row: MemberRow, specified: frozenset[str], member: MemberView | None, *, has_addresses: bool
) -> frozenset[str]:
    """Return the columns to update, so that a new contact inherits no address, job title or language."""
    if member is None or not member.contact_email or row.contact_name in {None, member.contact_name}:
        return specified
    if "contact_email" not in specified:
        return (
            specified - {"contact_name", "contact_title", "contact_language"} if has_addresses else specified
        )
    return (
        specified
        if row.contact_email == member.contact_email
        else specified | {"contact_title", "contact_language"}
    )


def _plan_line(
    number: int, row: MemberRow, specified: frozenset[str], member: MemberView | None
) -> ImportLine:
    # An entry that was merged into another is never updated.
    if member is None or member.left_at is not None:
        return ImportLine(number, row, member)
    before, imported = get_member_cells(member), get_member_cells(row)
    if before["name_en"] == imported["name_ja"] and not before["name_ja"]:
        specified |= {"name_en"}  # The name was stored under the wrong language, so move it.
    changes = tuple(
        MemberFieldChange(column, before[column], imported[column])
        for column in MEMBER_FIELDS
        if column in specified
        and imported[column] not in {before[column], clean_cell(column, before[column])}
    )
    after = before | {change.column: change.after for change in changes}
    return ImportLine(
        number, member_row(after, weight=int(after["weight"]), default_country=""), member, changes
    )


def _find_conflicts(
    lines: Sequence[ImportLine], members_by_key: _MembersByKey
) -> Iterator[tuple[int, FieldError]]:
    """Yield the errors that appear only when the file is compared with the registry, with their lines."""
    first_lines: dict[str, int] = {}
    for import_line in lines:
        number, member = import_line.line, import_line.member
        if member and first_lines.setdefault(member.id, number) != number:
            message = msg("This member already appears on line %(line)s.", line=first_lines[member.id])
            yield number, FieldError(f"line {number}", message)
        if not import_line.changes:
            continue
        for problem in get_member_row_errors(import_line.row, require_reading=False):
            yield number, FieldError(f"line {number}, column {problem.where}", problem.sentence)
        for column, value in _get_identifiers(import_line.row):
            if members_by_key.get((column, value), member) != member:
                message = msg("“%(value)s” belongs to another member.", value=value)
                yield number, FieldError(f"line {number}, column {column}", message)
