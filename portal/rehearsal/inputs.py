"""Read and validate all input files of a rehearsal before it starts."""

import csv
import io
import os
import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import cache
from itertools import count
from pathlib import Path
from typing import Any, Final
from unicodedata import normalize

from portal.campaigns.letter_options import LetterOptions, SignatoryStyle, parse_letter_options
from portal.campaigns.recipients import list_entry_errors, list_recipient_errors
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg
from portal.core.letter.addressee import Addressee
from portal.document.document import MAX_SUBJECT, BlockKind
from portal.document.validation import validate_document
from portal.drafting.composition import brief as briefs
from portal.drafting.composition.brief_parser import parse_toml
from portal.drafting.composition.composer import compose_draft
from portal.drafting.imports.addressees import detect_addressee
from portal.drafting.imports.service import set_subject
from portal.drafting.wizard import examples
from portal.lib.pdf.text.font_fallback import are_chars_printable, require_renderable
from portal.members.registry.logos import prepare_logo
from portal.members.registry.spreadsheet import ParsedMembersFile, read_members_csv
from portal.rehearsal.import_notices import describe_import, describe_letter, prefix_with_path
from portal.rehearsal.works_files import read_unattended
from portal.sending.drafts import build_default_title
from portal.signoffs.quorum.rules import bind_members, parse_rule, parse_rule_file
from portal.table_imports.spreadsheets.table import ReadError
from portal.table_imports.tables.choices import ImportChoices
from portal.table_imports.tables.report import ImportReport
from portal.works.fields.columns import TITLE_FIELDS, WorkField
from portal.works.formats import spreadsheet
from portal.works.published_lists.reading import MAX_LIST_BYTES
lazy from portal.drafting.imports.reader import ImportedLetter, import_file  # Slow to load.
lazy from portal.works.published_lists.scan import scan_list

EXAMPLE: Final = Path(__file__).resolve().parent / "example"
SUFFIXES: Final = (".csv", ".xlsx", ".ods", ".tsv", ".xls", ".txt")
MAX_OPTIONS_BYTES: Final = 10_000
_USES_JAPANESE: Final = True
"""A rehearsal belongs to the example association, which is Japanese."""
_INVALID_INPUT: Final = msg("The input is invalid. The rehearsal was not run.")


@dataclass(frozen=True)
class ParsedList:
    """A works list's file, its content, and the rows that were read from it."""

    path: Path
    data: bytes
    result: spreadsheet.ReadResult


# An alias, so that the dataclass does not load the lazy import.
type _Letter = ImportedLetter


@dataclass(frozen=True, kw_only=True)
class RehearsalInput:
    """The validated input of a rehearsal.

    ``facts`` is the brief. ``rule`` and ``lists`` (the works lists) refer to members by code. ``approve`` is
    the number of members that approve, and ``order`` the rule for sorting their names. ``lists`` is None if
    the campaign collects no works lists. ``addressee`` replaces the brief's, if it is given.
    ``letter`` is an imported letter, which is used instead of the brief. ``logos`` holds re-encoded
    images by member code. ``notices`` describe how the letter and the tables were read.
    """

    facts: briefs.Brief
    rule: dict[str, Any]
    registry: ParsedMembersFile
    lists: dict[str, Path] | None
    approve: int | None
    order: str
    addressee: Addressee | None = None
    letter: _Letter | None = None
    logos: Mapping[str, bytes] = field(default_factory=dict)
    options: LetterOptions = field(default_factory=LetterOptions)
    notices: Sequence[LazyMessage] = ()
    parsed_lists: dict[str, ParsedList] = field(default_factory=dict)
    """The content of ``lists``. The rehearsal removes each entry once it is submitted, to free memory."""
    published_list: tuple[Path, bytes] | None = None
    """The file that the works are checked against, and its content."""


def read_rehearsal_input(
    members_file: Path,
    works_folder: Path | None,
    *,
    brief: Path | None,
    quorum_rule: str,
    approve: int | None,
    order: str,
    recipients: Sequence[str] = (),
    letter: Path | None = None,
    signatories: str | None = None,
    logos: Path | None = None,
    options: Path | None = None,
    check_against: Path | None = None,
) -> RehearsalInput:
    """Read and validate all input. *works_folder* is None for a campaign without works lists.

    Raises `ValidationError`; each field error gives the file, line and column where possible.
    """
    if letter is not None and brief is not None:
        raise _build_input_error(letter, msg("Use either --letter or --brief, not both."))
    facts, imported = _read_brief(brief), None if letter is None else _read_letter(letter)
    addressee = build_addressee(recipients) if recipients else None
    letter_notices: list[LazyMessage] = []
    if letter is not None and imported is not None:
        addressee = _choose_addressee(imported, addressee)
        language, text = next(iter(imported.texts.items()))
        subject = text.subject or get_localized_text(build_default_title(addressee), language)
        letter_notices = describe_letter(letter, imported, addressee, subject)
        imported = set_subject(imported, subject)
    registry = _read_members(members_file, needs_codes=works_folder is not None)
    codes = [row.slug or "" for row in registry.rows]
    rule = _read_quorum_rule(quorum_rule, codes)
    parsed, list_notices = ({}, []) if works_folder is None else _read_works_lists(works_folder, codes)
    lists = None if works_folder is None else {code: works.path for code, works in parsed.items()}
    notices = (*letter_notices, *describe_import(members_file, registry.report), *list_notices)
    letter_options = _read_options(options)
    style = signatories or (letter_options.signatories.value if logos is None else "logos")
    published = None if check_against is None else _read_published_list(check_against, works_folder)
    letter_options = replace(
        letter_options, signatories=SignatoryStyle(style), cites_list=published is not None
    )
    images = {} if logos is None else _read_logos(logos, codes)
    return RehearsalInput(
        facts=facts,
        rule=rule,
        registry=registry,
        lists=lists,
        approve=approve,
        order=order,
        addressee=addressee,
        letter=imported,
        logos=images,
        options=letter_options,
        notices=notices,
        parsed_lists=parsed,
        published_list=published,
    )


def build_addressee(recipients: Sequence[str]) -> Addressee:
    """Return a campaign's addressee for one or more lines of text. Raises `ValidationError`."""
    lines = [" ".join(line.split()) for line in recipients]
    errors = list_entry_errors("", lines[:1]) + list_recipient_errors({"names": {}, "recipients": lines[1:]})
    messages = [error.message for error in errors]
    if not all(lines):
        messages.append(msg("Enter the recipient’s name."))
    if messages:
        raise ValidationError(
            [FieldError("--to", message) for message in messages],
            _INVALID_INPUT,
        )
    return {"names": {"en": lines[0]}, "recipients": lines[1:]}


@cache
def load_example_association() -> Mapping[str, Any]:
    """Return the example association of rehearsals and the demo, with its users and members."""
    return tomllib.loads((EXAMPLE / "association.toml").read_text(encoding="utf-8"))


def build_works_csv(rows: list[list[Any]]) -> bytes:
    """Return an example member's works as a CSV list, as a company would upload it."""
    text = io.StringIO(newline="")
    csv.writer(text).writerows([["作品名", "ローマ字", "英題", "種別", "発表年", "地域"], *rows])
    return text.getvalue().encode("utf-8-sig")


def load_example_screenshots() -> tuple[bytes, ...]:
    """Return the screenshots of the example's exhibits, in order."""
    return tuple(path.read_bytes() for path in sorted(EXAMPLE.glob("exhibit-*.png")))


def check_output_folder(out: Path) -> None:
    """Raise `ValidationError` unless files can be written to *out*. Creates nothing."""
    existing = out
    while not existing.exists() and existing != existing.parent:
        existing = existing.parent
    if not existing.is_dir():
        raise _build_input_error(existing, msg("This path is not a folder."))
    if not os.access(existing, os.W_OK | os.X_OK):
        raise _build_input_error(existing, msg("This folder is not writable."))


def _build_input_error(path: Path, message: LazyMessage) -> ValidationError:
    return ValidationError([FieldError(str(path), message)], _INVALID_INPUT)


def _read_bytes(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        reason = error.strerror or type(error).__name__
        raise _build_input_error(path, msg("The file cannot be read: %(reason)s.", reason=reason)) from error


# --- Brief and quorum rule ---


def _read_options(path: Path | None) -> LetterOptions:
    if path is None:
        return LetterOptions()
    _text, value = parse_toml(_read_bytes(path), str(path), MAX_OPTIONS_BYTES)
    try:
        return parse_letter_options(value)
    except ValidationError as error:
        problems = [
            FieldError(f"{path}, {str(problem.where).replace('contact_', 'contact.')}", problem.message)
            for problem in error.problems
        ]
        raise ValidationError(problems, _INVALID_INPUT) from error


def _read_letter(path: Path) -> ImportedLetter:
    """Import a letter and check that it can be published. It may lack a subject.

    A PDF takes its subject from the file's name. Its changed pages are accepted, since nothing is sent.
    """
    data = _read_bytes(path)
    try:
        imported = import_file(data, path.name, uses_japanese=_USES_JAPANESE)
        if imported.pdf:
            subject = " ".join(normalize("NFC", path.stem).replace("_", " ")[:MAX_SUBJECT].split())
            imported = replace(set_subject(imported, subject), confirm_changes=True)
        validate_document(imported.to_document("-"))
    except ValidationError as error:
        problems = [FieldError(str(path), problem.message) for problem in error.problems]
        raise ValidationError(problems, _INVALID_INPUT) from error
    return imported


def _choose_addressee(imported: ImportedLetter, addressee: Addressee | None) -> Addressee:
    """Return *addressee* or the letter's own. A salutation without either gets a fictional one."""
    language, text = next(iter(imported.texts.items()))
    has_salutation = any(
        block.kind is BlockKind.salutation for section in text.sections for block in section.blocks
    )
    if addressee is None and not imported.recipient_lines and has_salutation:
        addressee = build_addressee(["例示省" if language == "ja" else "Ministry of Examples"])
    return detect_addressee(imported, addressee)


def _read_brief(path: Path | None) -> briefs.Brief:
    """Read a brief and check that a letter can be composed from it. None selects the bundled example."""
    invalid, today = msg("The brief is invalid. The rehearsal was not run."), datetime.now(UTC).date()
    try:
        data = (
            examples.load_example_brief("brief.toml", today).encode() if path is None else _read_bytes(path)
        )
        brief = briefs.brief_from_toml(data, str(path or "brief.toml"))
    except ValidationError as error:
        raise ValidationError(error.problems, invalid) from error
    try:
        compose_draft(brief, load_example_association()["association"]["names"], on=today)
    except ValidationError as error:
        problems = [
            FieldError(f"{path or 'brief.toml'}, {problem.where}", problem.message)
            for problem in error.problems
        ]
        raise ValidationError(problems, invalid) from error
    return brief


def _read_quorum_rule(text: str, codes: list[str]) -> dict[str, Any]:
    """Parse a quorum rule, given inline or as a file name, and check that its members are in *codes*."""
    path = Path(text)
    is_file = path.suffix in {".toml", ".json"}
    invalid = msg("The quorum rule is invalid. The rehearsal was not run.")
    data = _read_bytes(path) if is_file else b""
    try:
        rule = parse_rule_file(data, str(path)) if is_file else parse_rule(text)
    except ValidationError as error:
        raise ValidationError(error.problems, invalid) from error
    try:
        bind_members(rule, {code: code for code in codes})
    except ValidationError as error:
        problems = [
            FieldError(f"{path}, {problem.where}" if is_file else problem.where, problem.message)
            for problem in error.problems
        ]
        raise ValidationError(problems, invalid) from error
    return rule


# --- Members and works ---


def _read_published_list(path: Path, works_folder: Path | None) -> tuple[Path, bytes]:

    if works_folder is None:
        raise _build_input_error(path, msg("--check-against needs works lists. Give a folder as WORKS."))
    if path.is_file() and path.stat().st_size > MAX_LIST_BYTES:
        raise _build_input_error(path, msg("The file is larger than %(most)s MB.", most=MAX_LIST_BYTES >> 20))
    data = _read_bytes(path)
    try:
        scan_list([path], [])
    except ReadError as error:
        raise _build_input_error(path, error.message) from error
    return path, data


def _read_members(path: Path, *, needs_codes: bool) -> ParsedMembersFile:
    """Read the members table. Unless *needs_codes* is true, a member without a code is given one."""
    result = read_members_csv(_read_bytes(path), ImportChoices(uses_japanese=_USES_JAPANESE))
    problems = [FieldError(f"{path}, {problem.where}", problem.message) for problem in result.problems]
    for row, line in zip(result.rows, result.lines, strict=True):
        if needs_codes and not row.slug:
            message = msg(
                "Add a member code (slug) to this row so that the member can be matched to its works list."
            )
            problems.append(FieldError(f"{path}, line {line}", message))
        problems += _check_printable(f"{path}, line {line}", *row.names.values())
    if not result.rows and not problems:
        problems = [FieldError(str(path), msg("This file contains no members."))]
    if problems:
        problems += _list_possible_causes(path, result.report)
        raise ValidationError(problems, msg("The member list is invalid. The rehearsal was not run."))
    used_codes = {row.slug for row in result.rows}
    free_codes = (code for number in count(1) if (code := f"member-{number}") not in used_codes)
    return replace(result, rows=tuple(replace(row, slug=row.slug or next(free_codes)) for row in result.rows))


def _read_logos(folder: Path, codes: list[str]) -> dict[str, bytes]:
    """Read each file that is named after a member's code. A member may have none."""
    if not folder.is_dir():
        raise _build_input_error(folder, msg("Folder not found."))
    logos = {}
    for path in sorted(path for path in folder.iterdir() if path.stem in codes):
        data = _read_bytes(path)
        try:
            logos[path.stem] = prepare_logo(data)
        except ValidationError as error:
            raise _build_input_error(path, error.problems[0].message) from error
    if not logos:
        raise _build_input_error(folder, msg("No file name in this folder matches a member code."))
    return logos


def _read_works_lists(folder: Path, codes: list[str]) -> tuple[dict[str, ParsedList], list[LazyMessage]]:
    """Find and validate each member's works list, named ``<code>`` plus one of `SUFFIXES` in either case.

    Return the lists by code, and the notices about them.
    """
    if not folder.is_dir():
        raise _build_input_error(folder, msg("Folder not found."))
    lists: dict[str, Path] = {}
    problems, notices = [], []
    for code in codes:
        paths = _list_candidate_files(folder, code)
        if not paths:
            message = msg("No works list found for this member.")
            problems.append(FieldError(str(folder / f"{code}{SUFFIXES[0]}"), message))
            continue
        lists[code] = paths[0]
        skip_notice = msg(
            "This file was skipped because “%(name)s” is being used as this member’s works list.",
            name=paths[0].name,
        )
        notices += [prefix_with_path(path, skip_notice) for path in paths[1:]]
    parsed = {}
    for code, path in lists.items():
        data = _read_bytes(path)
        try:
            result = read_unattended(data, uses_japanese=_USES_JAPANESE)
        except ReadError as error:
            where = f"{path}, line {error.line}, column {error.column}" if error.line else str(path)
            problems.append(FieldError(where, error.message))
            continue
        if errors := _check_works_list(path, result):
            problems += [*errors, *_list_possible_causes(path, result.report)]
        notices += describe_import(path, result.report, result.doubts)
        parsed[code] = ParsedList(path, data, result)
    if problems:
        raise ValidationError(problems, msg("The works lists are invalid. The rehearsal was not run."))
    return parsed, notices


def _list_candidate_files(folder: Path, code: str) -> list[Path]:
    """Return the files that could be a member's works list, best first."""
    paths: list[Path] = []
    for suffix in (*SUFFIXES, *map(str.upper, SUFFIXES)):
        path = folder / f"{code}{suffix}"
        # On a case-insensitive file system, both spellings name the same file.
        if path.is_file() and not any(map(path.samefile, paths)):
            paths.append(path)
    return paths


def _list_possible_causes(path: Path, report: ImportReport) -> list[FieldError]:
    """Return a rejected file's notices, because a wrong sheet or encoding may explain its errors."""
    return [FieldError(str(path), notice.message) for notice in report.notices]


def _check_works_list(path: Path, result: spreadsheet.ReadResult) -> list[FieldError]:
    if not (result.mapping.names_title or _has_plausible_titles(result)):
        return [FieldError(str(path), spreadsheet.NO_TITLES)]
    problems = [
        FieldError(f"{path}, line {problem.line}, column {problem.column}", problem.message)
        for problem in result.problems
    ]
    characters = {char for row in result.rows for char in row.title + row.title_ja + row.title_en}
    if are_chars_printable("".join(characters), "serif"):
        return problems
    headers = {column: name for name, column in result.mapping.imported_columns}
    for row in result.rows:
        for column in TITLE_FIELDS:
            where = f"{path}, line {row.line}, column {headers.get(column, column.value)}"
            titles = {
                WorkField.title_main: row.title,
                WorkField.title_ja: row.title_ja,
                WorkField.title_en: row.title_en,
            }
            if column in headers:
                problems += _check_printable(where, titles[column])
    return problems


def _has_plausible_titles(result: spreadsheet.ReadResult) -> bool:
    """Return True if most titles contain a letter, so that a guessed title column only needs a notice."""
    return 2 * sum(any(map(str.isalpha, row.title)) for row in result.rows) > len(result.rows)


def _check_printable(where: str, *texts: str) -> list[FieldError]:
    """Return an error for each text with a character that no available font can print."""
    problems = []
    for text in texts:
        try:
            require_renderable(text)
        except ValueError as error:
            problems.append(
                FieldError(where, msg("This text cannot be shown in the PDF: %(reason)s", reason=str(error)))
            )
    return problems
