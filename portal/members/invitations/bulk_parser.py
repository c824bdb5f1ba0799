"""Parse lists of people to invite, pasted as text or uploaded as a file."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Final

from portal.core.digest import digest_of
from portal.core.errors import FieldError
from portal.core.i18n.messages import LANGUAGES, LazyMessage, msg
from portal.core.permissions import MEMBER_ROLES, Role
from portal.identity.people.email_addresses import address_key, get_email_error
from portal.lib.contacts.fields import (
    COMPANY_HEADINGS,
    EMAIL_FIELD,
    LANGUAGE_FIELD,
    NAME_FIELDS,
    TITLE_FIELDS,
    WEAK_COMPANY_HEADINGS,
    find_language,
    is_honorific,
    split_headings,
)
from portal.lib.contacts.reader import count_failures, read_contacts
from portal.lib.contacts.rows import ContactRow
from portal.lib.spreadsheets.table import ReadError
from portal.lib.tables.choices import ImportChoices, Question
from portal.lib.tables.report import ImportReport
from portal.lib.tables.schema import TableField, TableSchema
from portal.members.dto import ROLE_LABELS
from portal.members.setup.defaults import key_by_language

MAX_LINES: Final = 2_000
MAX_BYTES: Final = 4 << 20
_MAX_QUESTIONS: Final = 20
_USE_DEFAULT: Final = "default"
_FORMER_ROLE_LABELS: Final = {
    "Reader": Role.viewer,
    "編集担当": Role.contributor,
    "Signatory": Role.signatory,
    "署名権者": Role.signatory,
    "Manager of seats": Role.manager,
    "管理担当": Role.manager,
}
"""Labels from earlier releases, which existing lists still use."""

INVITATIONS_SCHEMA: Final = TableSchema(
    "invitations",
    (
        TableField("member", msg("Member"), COMPANY_HEADINGS, WEAK_COMPANY_HEADINGS),
        TableField(
            "member_code",
            msg("Member code, corporate number or LEI"),
            split_headings(
                "member code|slug|code|corporate number|lei|会員コード|コード|法人番号"
                "|member code, corporate number or lei|会員コード・法人番号・LEI"
            ),
        ),
        EMAIL_FIELD,
        *NAME_FIELDS,
        TableField(
            "authority",
            msg("Signing authority"),
            split_headings(
                "basis of authority|authority|signing authority|basis|権限の根拠|署名権限の根拠|署名権限|権限"
                "|authority to sign"
            ),
        ),
        TableField("roles", msg("Roles"), split_headings("roles|role|役割|権限区分|ロール")),
        *TITLE_FIELDS,
        LANGUAGE_FIELD,
    ),
    required=(("member", "member_code"), ("email",)),
    max_rows=MAX_LINES,
    max_bytes=MAX_BYTES,
    default_order=("member", "email", "name", "authority"),
)
COLUMNS: Final[Mapping[str, tuple[str, ...]]] = {
    entry.key: (*entry.synonyms, *entry.weak_synonyms) for entry in INVITATIONS_SCHEMA.fields
}
"""The accepted headings by field."""


@dataclass(frozen=True)
class InvitationLine:
    """One person to invite, as entered. ``line`` is 1-based.

    ``member`` is a code, corporate number (法人番号), LEI or exact name. If a list has both a code and a
    name, ``member_name`` is the fallback for a code that the registry does not know.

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
    member_name: str = ""


@dataclass(frozen=True)
class ParsedInvitations:
    """A list of people to invite. ``problems`` concern the whole list; ``text`` is its editable form."""

    lines: tuple[InvitationLine, ...]
    problems: tuple[FieldError, ...] = ()
    report: ImportReport = field(default_factory=ImportReport)
    text: str = ""


def read_invitation_table(source: bytes | str, choices: ImportChoices | None = None) -> ParsedInvitations:
    """Read a file or pasted text. Each line carries its own errors. Raises `ReadError`.

    Without a header row, the columns are member, email address, name and basis of authority.
    """
    table = read_contacts(source, INVITATIONS_SCHEMA, choices)
    questions = _ask_about_unknown_words(table.rows, choices.answers if choices else {})
    answers = {question.key: question.answer for question in questions}
    first_lines: dict[tuple[str, str], int] = {}
    lines = tuple(_parse_line(row, answers, first_lines) for row in table.rows)
    report = replace(table.report, questions=(*table.report.questions, *questions))
    if lines:
        report = count_failures(report, sum(bool(line.problems) for line in lines))
    return ParsedInvitations(lines, table.problems, report, table.text)


def convert_file_to_text(data: bytes) -> str:
    """Convert a spreadsheet file to tab-separated text for `read_invitation_lines`. Raises `ReadError`."""
    return read_invitation_table(data).text


def read_invitation_lines(text: str) -> tuple[tuple[InvitationLine, ...], tuple[FieldError, ...]]:
    """Return the lines and the list-level errors of `read_invitation_table`, without its report."""
    try:
        parsed = read_invitation_table(text)
    except ReadError as error:
        return (), (FieldError("lines", error.sentence),)
    return parsed.lines, parsed.problems


def _normalize_key(text: str) -> str:
    return re.sub(r"[\s_]+", " ", unicodedata.normalize("NFKC", text).casefold()).strip()


# --- Unknown words ---


def _get_question_key(kind: str, word: str) -> str:
    return f"{kind}-{digest_of(_normalize_key(word))[-12:]}"


def _ask_about_unknown_words(rows: Sequence[ContactRow], answers: Mapping[str, str]) -> list[Question]:
    """Ask once about each unknown role and language. Roles grant access, so nothing is assumed."""
    default = (_USE_DEFAULT, msg("Use the default selected for this list"))
    roles = (default, *((role.value, ROLE_LABELS[role][0]) for role in sorted(MEMBER_ROLES)))
    languages = (default, ("ja", msg("Japanese")), ("en", msg("English")))
    questions: dict[str, Question] = {}
    for row in rows:
        for word in read_roles(row.values.get("roles", ""))[1][:_MAX_QUESTIONS]:
            key = _get_question_key("role", word)
            questions.setdefault(
                key, Question(key, msg("Select the role that matches “%(word)s”.", word=word), roles)
            )
        if (word := row.values.get("language", "")) and not find_language(word):
            key = _get_question_key("language", word)
            prompt = msg("Select the language that matches “%(word)s”.", word=word)
            questions.setdefault(key, Question(key, prompt, languages))
    return [
        replace(question, answer=answers[key]) if answers.get(key) in dict(question.options) else question
        for key, question in list(questions.items())[:_MAX_QUESTIONS]
    ]


# --- Parsing a line ---


def _parse_line(
    row: ContactRow, answers: Mapping[str, str], first_lines: dict[tuple[str, str], int]
) -> InvitationLine:
    values, problems = row.values, list(row.problems)
    roles, unknown = read_roles(values.get("roles", ""))
    for word in unknown:
        answer = answers.get(_get_question_key("role", word))
        if not answer:
            problems.append(
                msg("The role “%(word)s” cannot be assigned to users at a member company.", word=word)
            )
        elif answer != _USE_DEFAULT:
            roles = (roles or frozenset()) | {Role(answer)}
    word = values.get("language", "")
    language = word and (find_language(word) or answers.get(_get_question_key("language", word)))
    if word and not language:
        problems.append(msg("“%(word)s” is not a supported language.", word=word))
    title = values.get("title", "")
    line = InvitationLine(
        row.line,
        values.get("member_code") or values.get("member", ""),
        values["email"],
        values["name"],
        values.get("authority", ""),
        roles,
        {} if is_honorific(title) else key_by_language(title),
        language if language in LANGUAGES else None,
        member_name=values.get("member", "") if values.get("member_code") else "",
    )
    return replace(line, problems=(*problems, *_get_recipient_errors(line, first_lines)))


def _get_recipient_errors(line: InvitationLine, first_lines: dict[tuple[str, str], int]) -> list[LazyMessage]:
    if not line.member:
        return [msg("Enter the member’s code, corporate number, LEI or exact name.")]
    if not line.email:
        return [msg("Enter the person’s email address.")]
    if problem := get_email_error(line.email):
        return [problem]
    first_line = first_lines.setdefault((_normalize_key(line.member), address_key(line.email)), line.line)
    if first_line == line.line:
        return []
    value = f"{line.member}, {line.email}"
    return [msg("“%(value)s” already appears on line %(line)s.", value=value, line=first_line)]


@lru_cache(maxsize=1)
def _get_roles_by_name() -> dict[str, Role]:
    """Return the member roles by identifier, former label and label in every supported language."""
    roles = {_normalize_key(role.value): role for role in MEMBER_ROLES}
    roles |= {_normalize_key(label): role for label, role in _FORMER_ROLE_LABELS.items()}
    for role in MEMBER_ROLES:
        roles |= {_normalize_key(ROLE_LABELS[role][0].render(language)): role for language in LANGUAGES}
    return roles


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
