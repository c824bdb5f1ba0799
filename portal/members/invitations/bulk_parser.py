"""Parse lists of people to invite, pasted as text or uploaded as a file."""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

from babel import Locale

from portal.core.errors import FieldError
from portal.core.i18n.messages import LANGUAGES, LazyMessage, msg
from portal.core.permissions import MEMBER_ROLES, Role
from portal.identity.people.email_addresses import address_key, get_email_error
from portal.lib.spreadsheets.reader import ReadError, open_table
from portal.members.dto import ROLE_LABELS

MAX_LINES: Final = 2_000
MAX_BYTES: Final = 4 << 20

COLUMNS: Final[Mapping[str, tuple[str, ...]]] = {
    "member": (
        "member",
        "code",
        "slug",
        "company",
        "member code",
        "corporate number",
        "lei",
        "会員",
        "会社",
        "会社名",
        "会員コード",
        "コード",
        "法人番号",
        "会員名",
    ),
    "email": ("email", "e-mail", "mail", "e-mail address", "address", "メール", "メールアドレス"),
    "name": ("name", "person", "氏名", "名前", "担当者", "担当者名", "お名前"),
    "authority": ("authority", "basis", "basis of authority", "権限", "権限の根拠", "署名権限"),
    "roles": ("roles", "role", "役割", "権限区分"),
    "title": ("title", "position", "役職", "肩書", "職名"),
    "language": ("language", "lang", "言語"),
}
"""Accepted headers for each column. Without a header row, the first four columns apply in this order."""
_DEFAULT_COLUMNS: Final = ("member", "email", "name", "authority")


@dataclass(frozen=True)
class InvitationLine:
    """One person to invite, as entered. ``line`` is 1-based.

    ``member`` is a code, corporate number (法人番号), LEI or exact name.

    None in ``roles`` or ``language`` means the list's default. ``problems`` holds the errors found without
    consulting the registry.
    """

    line: int
    member: str
    email: str
    name: str = ""
    authority: str = ""
    roles: frozenset[Role] | None = None
    title: Mapping[str, str] = field(default_factory=dict)
    language: str | None = None
    problems: tuple[LazyMessage, ...] = ()


# --- Splitting the input ---


def convert_file_to_text(data: bytes) -> str:
    """Convert a CSV (any common encoding), XLSX or ODS file to tab-separated text. Raises `ReadError`."""
    if len(data) > MAX_BYTES:
        raise ReadError(msg("The file is larger than %(most)s MB. Divide it.", most=MAX_BYTES >> 20))
    grid = open_table(data, max_rows=MAX_LINES).grid
    out = io.StringIO(newline="")
    writer = csv.writer(out, delimiter="\t", lineterminator="\n")
    for cells in grid.rows(0, len(grid.lines)):
        # A line break inside a cell would split the row in two.
        writer.writerow([" ".join(cell.split()) for cell in cells])
    return out.getvalue().rstrip("\n")


def read_invitation_lines(text: str) -> tuple[tuple[InvitationLine, ...], tuple[FieldError, ...]]:
    """Parse *text* and return its lines and any list-level errors. Each line carries its own errors.

    Cells are separated by commas, tabs or semicolons, and empty lines are skipped. A first line without an @
    is a header row. If its headers are not recognized, the columns are member, email, name and authority.
    """
    columns: Sequence[str | None] = _DEFAULT_COLUMNS
    lines: list[InvitationLine] = []
    seen: dict[tuple[str, str], int] = {}
    first = True
    for number, raw in enumerate(text.splitlines(), start=1):
        cells = _split_cells(raw)
        if not any(cells):
            continue
        if first and "@" not in raw:
            columns = _map_headers(cells) or _DEFAULT_COLUMNS
        else:
            lines.append(_parse_line(number, columns, _rejoin_company_name(raw, columns, cells), seen))
        first = False
        if len(lines) > MAX_LINES:
            return (), (
                FieldError("lines", msg("The list has more than %(n)s lines. Divide it.", n=MAX_LINES)),
            )
    if not lines:
        return (), (FieldError("lines", msg("There is no line with an e-mail address.")),)
    return tuple(lines), ()


def _detect_delimiter(raw: str) -> str:
    return max("\t;,", key=raw.count)


def _split_cells(raw: str) -> list[str]:
    delimiter = _detect_delimiter(raw)
    try:
        return [cell.strip() for cell in next(csv.reader([raw], delimiter=delimiter), [])]
    except csv.Error:  # A cell larger than 128 KiB.
        return [raw[:200]]


def _rejoin_company_name(raw: str, columns: Sequence[str | None], cells: list[str]) -> list[str]:
    """Undo the split of an unquoted name such as "Botan Co., Ltd.", which ends where the address starts."""
    if tuple(columns[:2]) != ("member", "email") or _detect_delimiter(raw) != ",":
        return cells
    address_index = next((index for index, cell in enumerate(cells) if "@" in cell), 0)
    if address_index < 2 or not all(cells[:address_index]):
        return cells
    return [", ".join(cells[:address_index]), *cells[address_index:]]


def _normalize_key(text: str) -> str:
    return re.sub(r"[\s_]+", " ", unicodedata.normalize("NFKC", text).casefold()).strip()


_BY_HEADING: Final = {_normalize_key(name): column for column, names in COLUMNS.items() for name in names}


def _map_headers(cells: Sequence[str]) -> list[str | None] | None:
    """Map headers to columns. Return None unless they include the member and the email address."""
    columns = [_BY_HEADING.get(_normalize_key(cell)) for cell in cells]
    if columns == list(_DEFAULT_COLUMNS[: len(columns)]):
        return list(_DEFAULT_COLUMNS)  # The default order, with trailing headers omitted.
    return columns if {"member", "email"} <= set(columns) else None


# --- Parsing a line ---


def _parse_line(
    number: int, columns: Sequence[str | None], cells: Sequence[str], seen: dict[tuple[str, str], int]
) -> InvitationLine:
    values = {column: cell for column, cell in zip(columns, cells, strict=False) if column and cell}
    problems: list[LazyMessage] = []
    if len(cells) > len(columns) and any(cells[len(columns) :]):
        problems.append(msg("The line has more cells than there are columns."))
    roles, unknown = read_roles(values.get("roles", ""))
    problems += [msg("“%(word)s” is not a role of a member’s people.", word=word) for word in unknown]
    language = _get_languages_by_name().get(_normalize_key(values.get("language", "")))
    if values.get("language") and language is None:
        problems.append(msg("“%(word)s” is not a language of the portal.", word=values["language"]))
    line = InvitationLine(
        number,
        values.get("member", ""),
        values.get("email", ""),
        values.get("name", ""),
        values.get("authority", ""),
        roles,
        _parse_title(values.get("title", "")),
        language,
    )
    problems += _get_recipient_errors(line, seen)
    return InvitationLine(**{**vars(line), "problems": tuple(problems)})


def _get_recipient_errors(line: InvitationLine, seen: dict[tuple[str, str], int]) -> list[LazyMessage]:
    if not line.member:
        return [msg("Say for which member: its code, its corporate number, its LEI or its exact name.")]
    if problem := get_email_error(line.email):
        return [problem]
    first = seen.setdefault((_normalize_key(line.member), address_key(line.email)), line.line)
    if first == line.line:
        return []
    value = f"{line.member}, {line.email}"
    return [msg("“%(value)s” stands in line %(line)s already.", value=value, line=first)]


def _parse_title(text: str) -> dict[str, str]:
    if not text:
        return {}
    japanese = any(unicodedata.name(c, "").startswith(("CJK", "HIRAGANA", "KATAKANA")) for c in text)
    return {"ja" if japanese else "en": text}


@lru_cache(maxsize=1)
def _get_roles_by_name() -> dict[str, Role]:
    """Return the member roles by identifier and by label in every supported language."""
    words = {_normalize_key(role.value): role for role in MEMBER_ROLES}
    for role in MEMBER_ROLES:
        words |= {_normalize_key(ROLE_LABELS[role][0].render(language)): role for language in LANGUAGES}
    return words


def read_roles(text: str) -> tuple[frozenset[Role] | None, tuple[str, ...]]:
    """Return the roles named in a cell (None if there are none) and the unrecognized words."""
    words = [word for word in re.split(r"[/+;、・,|&]+", text) if word.strip()]
    roles_by_name = _get_roles_by_name()
    unknown = tuple(word.strip() for word in words if _normalize_key(word) not in roles_by_name)
    return (
        frozenset(
            roles_by_name[_normalize_key(word)] for word in words if _normalize_key(word) in roles_by_name
        )
        or None
    ), unknown


@lru_cache(maxsize=1)
def _get_languages_by_name() -> dict[str, str]:
    """Return language codes by code and by name in every supported language."""
    names = {_normalize_key(code): code for code in LANGUAGES}
    for code in LANGUAGES:
        for reader in LANGUAGES:
            name = Locale.parse(code, sep="-").get_display_name(Locale.parse(reader, sep="-"))
            names[_normalize_key(name or code)] = code
    return names
