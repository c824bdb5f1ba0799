"""Import works lists through the shared table pipeline.

An import never loses rows silently. Either the file cannot be read at all (`ReadError`, with the location),
or every row is imported into ``rows``, listed as skipped in ``report``, or counted in ``left_out`` and, up to
`MAX_PROBLEMS`, described in ``problems``.

The export functions are defined in `portal.works.formats.spreadsheet_export`.
"""

from __future__ import annotations

import io
import re
import unicodedata
import zipfile
import zlib
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import compress
from statistics import median_low
from typing import Any, Final

from portal.core.gc_pause import pause_gc
from portal.core.i18n.messages import msg
from portal.table_imports.spreadsheets.notices import Notice
from portal.table_imports.spreadsheets.table import Grid, ReadError, ReadOptions
from portal.table_imports.tables.choices import ImportChoices
from portal.table_imports.tables.headings import Exactness, HeadingMatcher, normalize_header
from portal.table_imports.tables.reader import MappedTable, open_source
from portal.table_imports.tables.report import ImportReport
from portal.table_imports.tables.saved_choices import select_saved_columns
from portal.table_imports.tables.values.text import fold_text, is_negation, is_placeholder
from portal.works.fields.cell_parsers import parse_listing
from portal.works.fields.cell_text import CellError
from portal.works.fields.columns import (
    COLUMN_HEADERS,
    TITLE_FIELDS,
    ColumnMapping,
    SavedColumnChoices,
    WorkField,
    load_synonyms,
)
from portal.works.fields.schema import WORKS_SCHEMA
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.formats.column_rules import (
    ResolvedColumns,
    resolve_columns,
    restrict_listings,
    withhold_confidential_rows,
)
from portal.works.formats.confidential_remarks import (
    HeadingMeaning,
    classify_heading,
    may_be_confidential,
    says_confidential,
)
from portal.works.formats.default_kind import apply_default_kind
from portal.works.formats.progress import RowProgressCallback, ignore_progress
from portal.works.formats.row_validation import RawInvalidRow, RowProblem, RowValidator
from portal.works.formats.unknown_header import map_works_table

SMALL_ROWS: Final = 2_000
SMALL_BYTES: Final = 512 << 10

NO_TITLES: Final = msg(
    "No title column found. Use the heading “%(ja)s” or “%(en)s” for titles, as in the template.",
    ja=COLUMN_HEADERS[WorkField.title_main][1],
    en=COLUMN_HEADERS[WorkField.title_main][0],
)
"""The error for callers that cannot prompt the user to choose the title column."""


@dataclass(frozen=True)
class WorksImportOptions:
    """The user's options for reading a file. Anything unspecified is detected.

    ``head`` is the index of the header among the non-empty rows, or -1 if there is none. ``columns`` maps
    positions to fields, and ``remembered`` holds the column choices saved from other files. ``answers`` maps
    the keys of the report's questions to the chosen values. With ``is_interactive``, which the pages set, a
    guessed optional column or type is used only if an answer accepts it.
    """

    how: ReadOptions = field(default_factory=ReadOptions)
    head: int | None = None
    columns: Mapping[int, WorkField | None] | None = None
    remembered: SavedColumnChoices = field(default_factory=dict)
    answers: Mapping[str, str] = field(default_factory=dict)
    is_interactive: bool = False

    @classmethod
    def from_choices(cls, choices: ImportChoices) -> WorksImportOptions:
        """Convert the pipeline's choices, whose field keys are the values of `WorkField`."""
        columns = None
        if choices.columns is not None:
            columns = {position: WorkField(key) if key else None for position, key in choices.columns.items()}
        saved = {name: WorkField(key) if key else None for name, key in choices.saved_columns.items()}
        return cls(choices.file, choices.header_row, columns, saved, choices.answers, choices.is_interactive)

    def as_choices(self) -> ImportChoices:
        """Convert to the pipeline's choices."""
        return ImportChoices(
            self.how, self.head, self.columns, self.remembered, self.answers, self.is_interactive
        )

    def as_json(self) -> dict[str, Any]:
        """Serialize the options, except ``remembered``. `import_options_from_json` is the inverse."""
        columns = None
        if self.columns is not None:
            columns = [
                [position, column.value if column else None] for position, column in self.columns.items()
            ]
        return {
            "how": [self.how.encoding, self.how.separator, self.how.sheet],
            "head": self.head,
            "columns": columns,
            **({"answers": dict(self.answers)} if self.answers else {}),
            **({"is_interactive": True} if self.is_interactive else {}),
        }


def import_options_from_json(value: Mapping[str, Any], remembered: SavedColumnChoices) -> WorksImportOptions:
    """Deserialize the output of `WorksImportOptions.as_json`, adding the saved column choices."""
    columns = value["columns"]
    if columns is not None:
        columns = {position: WorkField(column) if column else None for position, column in columns}
    return WorksImportOptions(
        ReadOptions(*value["how"]),
        value["head"],
        columns,
        remembered,
        value.get("answers", {}),
        value.get("is_interactive", False),
    )


@dataclass(frozen=True)
class ReadResult:
    """The result of reading a works file.

    ``rows`` holds the valid rows. ``left_out`` counts the invalid ones, and ``unread`` has the texts of at
    most `MAX_INVALID_ROWS` of them. ``top`` holds the first raw rows. If ``mapping`` has no title column, no
    rows are read: the user must choose one.

    ``ignored_cells`` gives, by line, the cells of valid rows that were not read. ``options`` are the user's.
    ``fields`` are all that were read, including those that only a later header row names.
    ``marked`` holds what could be read of the rows that were skipped as hidden or crossed out.
    ``owners`` has the distinct cells of the skipped columns that name owners.
    """

    rows: WorkColumns
    problems: tuple[RowProblem, ...]
    unread: tuple[RawInvalidRow, ...]
    mapping: ColumnMapping
    left_out: int
    how: ReadOptions
    sheets: tuple[str, ...]
    top: tuple[tuple[str, ...], ...]
    report: ImportReport = field(default_factory=ImportReport)
    ignored_cells: Mapping[int, Collection[WorkField]] = field(default_factory=dict)
    options: WorksImportOptions = field(default_factory=WorksImportOptions)
    fields: frozenset[WorkField] = frozenset()
    marked: Sequence[WorkRow] = ()
    owners: frozenset[str] = frozenset()

    @property
    def columns(self) -> frozenset[WorkField]:
        """The fields that the file specifies."""
        return self.fields.union(column for _, column in self.mapping.imported_columns)


VALIDATION_BATCH_SIZE: Final = 10_000
"""Rows validated per batch."""


def is_small_file(data: bytes) -> bool:
    """Return True if a file can be read during a request: at most 512 KB and about 2,000 rows.

    A workbook is inspected only up to the size of that many rows, at about 1 KB per row of twelve cells.
    """
    if len(data) > SMALL_BYTES:
        return False
    if not data.startswith(b"PK"):
        return data.count(b"\n") + data.count(b"\r") // 2 <= SMALL_ROWS + 1
    max_size = SMALL_ROWS << 10
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            if sum(part.file_size for part in archive.infolist()) > max_size:
                return False
            sheets = [n for n in archive.namelist() if n.startswith("xl/worksheets/") or n == "content.xml"]
            return all(_count_sheet_rows(archive, name, max_size) <= SMALL_ROWS + 1 for name in sheets)
    except zipfile.BadZipFile, zlib.error, ValueError, OSError, EOFError, NotImplementedError, RuntimeError:
        return True  # The file is unreadable, so report that without starting a task.


def _count_sheet_rows(archive: zipfile.ZipFile, name: str, max_size: int) -> int:
    with archive.open(name) as sheet:
        text = sheet.read(max_size)
    return text.count(b"<row") + text.count(b"<table:table-row")


@pause_gc()
def read_works_file(
    data: bytes,
    told: RowProgressCallback = ignore_progress,
    wanted: WorksImportOptions | None = None,
    *,
    uses_japanese: bool = False,
) -> ReadResult:
    """Read a works list of at most 64 MB, in any format that `table_imports.spreadsheets` opens.

    *told* receives the progress in rows. Raise `ReadError` if the file cannot be read at all.
    """
    wanted = wanted or WorksImportOptions()
    choices = replace(wanted.as_choices(), uses_japanese=uses_japanese)
    source = open_source(data, WORKS_SCHEMA, choices)
    choices = select_saved_columns(source, WORKS_SCHEMA, choices)
    table = map_works_table(source, choices)
    mapping, total = ColumnMapping.from_report(table.layout), len(table.lines)
    if not total and table.layout.total <= mapping.row + 1:
        header_line = source.grid.lines[mapping.row] if mapping.row >= 0 else 0
        raise ReadError(msg("There is no data below the header row."), line=header_line + 1, column=1)
    resolved = ResolvedColumns({})
    if mapping.has_title:
        told(0, total)
        resolved = resolve_columns(table, choices)
        apply_default_kind(resolved, table, choices)
        restrict_listings(resolved, find_restrictions(source.grid, table))
        withhold_confidential_rows(resolved, _find_confidential_rows(source.grid, table), choices)
    validator = RowValidator(table, resolved, _find_long_lines(source.grid, mapping.row))
    for start in range(0, total, VALIDATION_BATCH_SIZE) if mapping.has_title else ():
        if start:
            told(start, total)
        validator.validate(slice(start, start + VALIDATION_BATCH_SIZE))
    told(total, total)
    report = table.build_report(
        failed=validator.left_out if mapping.has_title else total,
        warnings=validator.warnings,
        notices=[*resolved.notices, *_check_ignored_columns(source.grid, table.layout)],
        questions=resolved.questions,
    )
    return ReadResult(
        WorkColumns.concatenate(validator.works),
        tuple(validator.problems),
        tuple(validator.unread),
        mapping,
        validator.left_out,
        report.file,
        report.sheets,
        report.top,
        report,
        validator.ignored_cells,
        wanted,
        frozenset(resolved.cells),
        _read_marked_rows(source.grid, table.marked, choices) if table.marked and mapping.has_title else (),
        frozenset(
            text
            for heading, key, cells in zip(report.headings, report.fields, source.grid.columns, strict=True)
            if not key and _OWNERSHIP_HEADING.search(heading)
            for text in cells[report.header_row + 1 :]
        ),
    )


def _read_marked_rows(grid: Grid, table: MappedTable, choices: ImportChoices) -> WorkColumns:
    """Return the rows as works. An invalid row gives only its title, code and listing."""
    resolved = resolve_columns(table, choices)
    restrict_listings(resolved, find_restrictions(grid, table))
    withhold_confidential_rows(resolved, _find_confidential_rows(grid, table), choices)
    validator = RowValidator(table, resolved, ())
    validator.validate(slice(0, len(table.lines)))
    invalid = (
        WorkRow(
            title,
            code=row.cells.get(WorkField.code, ""),
            consent=_read_cell(row.cells.get(WorkField.consent, ""), is_negated=False, is_clear=True),
            line=row.line,
        )
        for row in validator.unread
        for column in TITLE_FIELDS
        if (title := row.cells.get(column))
    )
    return WorkColumns.concatenate([*validator.works, WorkColumns.from_rows(invalid)])


def _find_long_lines(grid: Grid, header_row: int) -> frozenset[int]:
    """Return the lines of a text file that have more cells than both the header and most other lines."""
    if not grid.lengths or header_row < 0:
        return frozenset()
    usual_length = max(grid.lengths[header_row], median_low(grid.lengths))
    return frozenset(compress(grid.lines, map(usual_length.__lt__, grid.lengths)))


def _check_ignored_columns(grid: Grid, report: ImportReport) -> Iterator[Notice]:
    """Point out a skipped column that has identifiers or names owners."""
    for position, key in enumerate(report.fields):
        cells = () if key else grid.columns[position][report.header_row + 1 :]
        if _IDENTIFIER_HEADING.search(report.headings[position]) and any(cells):
            message = msg(
                "The column “%(column)s” was skipped. If it identifies the listed works themselves, change "
                "the column mapping.",
                column=report.headings[position][:60],
            )
            yield Notice("ignored-identifier-column", message)
        if _OWNERSHIP_HEADING.search(report.headings[position]) and any(cells):
            message = msg(
                "The column “%(column)s” was skipped, so the letter will list these works under your "
                "company. Remove any in which it holds no rights. If the column names joint owners, import "
                "it as “Co-owners”.",
                column=report.headings[position][:60],
            )
            yield Notice("ownership", message)


_OWNERSHIP_HEADING: Final = re.compile(
    r"(?i)owner|owned.by|rights?.?(?:holder|status)|licensor|proprietor|co.?p(?:roduc|ublish)|権者|権利[者元]|版権元"
)
_IDENTIFIER_HEADING: Final = re.compile(
    r"is(?:bn|sn|mn|rc|wc)|(?<![a-z])(?:isan|eidr|doi|asin|gtin|ean|upc|barcode|jasrac)(?![a-z])",
    re.IGNORECASE,
)
_NAME_HEADING: Final = re.compile(
    r"(?i)(?:album|series)(?:.?(?:name|title))?|synopsis|plot|logline|blurb|あらすじ|粗筋|内容紹介"
)
"""Columns in which "Confidential" is a name or part of a story."""
_CONFIDENTIAL_MARKS: Final = frozenset(
    spelling
    for word in (
        *("非公開", "非公表", "非掲載", "掲載不可", "公開不可", "社外秘", "未発表"),
        *("withheld", "confidential", "private", "unannounced", "do not list", "do not publish"),
    )
    for spelling in (word, word.capitalize(), word.title(), word.upper())
)
_TICKS: Final = frozenset({"yes", "y", "true", "1", "x", "ja", "○", "〇", "✓", "✔", "はい", "有", "あり"})
_REFERS_BELOW: Final = re.compile(r"(?i)以下|下記|ここから|\bbelow\b|\bfollowing\b")
_TITLE_NOTE: Final = re.compile(r"\S\s?[(（\[［【〔※]([^(（\[［【〔※]{2,40})$")
"""A note at the end of a title, in brackets or after ※."""


def _is_confidential(text: str) -> bool:
    return text in _CONFIDENTIAL_MARKS or says_confidential(text)


def _find_confidential_rows(grid: Grid, table: MappedTable) -> dict[int, tuple[str, str]]:
    """Return (heading, text) by row index for the unused cells and titles that mark a row as confidential.

    A line such as 以下は非公開 marks every row from there on.
    """
    found: dict[int, tuple[str, str]] = {}
    for position, (heading, key) in enumerate(zip(table.layout.headings, table.layout.fields, strict=True)):
        column = grid.columns[position]
        is_searched = key in TITLE_FIELDS if key else not _NAME_HEADING.fullmatch(heading)
        ticks = set() if key else _list_restricting_answers(heading, column[table.layout.header_row + 1 :])
        if not (ticks or (is_searched and may_be_confidential("\n".join(column)))):
            continue
        texts = set(filter(may_be_confidential, set(column)))
        if key:
            marks = {text for text in texts if any(map(_is_confidential, _TITLE_NOTE.findall(text.strip())))}
        else:
            marks = ticks.union(filter(_is_confidential, texts))
        by_line = {line: text for line, text in zip(grid.lines, column, strict=True) if text in marks}
        dividers = {text for text in texts if key and _REFERS_BELOW.search(text) and says_confidential(text)}
        if divider := next((one for one in zip(grid.lines, column, strict=True) if one[1] in dividers), None):
            by_line = {line: divider[1] for line in table.lines if line >= divider[0]} | by_line
        for index, line in enumerate(table.lines):
            if line in by_line:
                found.setdefault(index, (heading or str(position + 1), by_line[line]))
    return found


# --- Works that a second listing column restricts, such as "Confidential" beside "Listing" ---

_NEGATED_HEADINGS: Final = tuple(load_synonyms("negated_columns"))
_CLEAR_HEADINGS: Final = frozenset(load_synonyms("columns")).difference(_NEGATED_HEADINGS)
_NOT_CONFIDENTIAL: Final = frozenset(
    {"no", "n", "nein", "false", "0", "-", "ー", "×", "✕", "✗", "☐", "いいえ", "public", "公開"}
)
"""The answers under "Confidential" that restrict nothing. "x" is absent, because it can be a tick."""


def find_restrictions(grid: Grid, table: MappedTable) -> Iterator[tuple[int, WorkListing, str, str]]:
    """Yield (row index, listing, heading, text) for each restricting cell of an unmapped listing column."""
    matcher, layout = HeadingMatcher(WORKS_SCHEMA, {}), table.layout
    for position, (heading, key) in enumerate(zip(layout.headings, layout.fields, strict=True)):
        matches = [match for match in matcher.match(heading) if match.key == WorkField.consent]
        if key or not matches:
            continue
        name = normalize_header(heading)
        is_clear = matches[0].exactness < Exactness.weak
        is_negated = (
            name not in _CLEAR_HEADINGS
            and matches[0].exactness is not Exactness.weak
            and (name.startswith(_NEGATED_HEADINGS) or name.endswith(_NEGATED_HEADINGS))
        )
        column = grid.columns[position]
        listings = {text: _read_cell(text, is_negated=is_negated, is_clear=is_clear) for text in set(column)}
        texts = dict(zip(grid.lines, column, strict=True))
        for index, line in enumerate(table.lines):
            if (listing := listings[texts[line]]) is not WorkListing.public:
                yield index, listing, heading, texts[line]


_LISTING_WORDS: Final = frozenset(load_synonyms("listing"))
_CROSSES: Final = frozenset("×✕✗")
_ANSWERS: Final = _TICKS | _NOT_CONFIDENTIAL - {"-", "ー"} | {"なし", "無", "maybe", "tbd", "未定", "保留"}


def _list_restricting_answers(heading: str, cells: Sequence[str]) -> set[str]:
    """Return the *cells* that do not clearly allow listing, if they answer a heading such as "OK to publish".

    If the heading does not show whether yes or no allows it, that is every answer.
    """
    meaning = classify_heading(heading)
    if meaning is None:
        return set()
    words = {text: unicodedata.normalize("NFKC", text).casefold().strip() for text in set(cells)}
    words = {text: word for text, word in words.items() if word and word != heading.casefold()}
    answers = {text for text, word in words.items() if word in _ANSWERS or fold_text(word) in _LISTING_WORDS}
    others = {text for text in words.keys() - answers if not is_placeholder(text)}
    has_numbers = any(words[text].isdecimal() for text in others)
    if has_numbers or sum(map(answers.__contains__, cells)) <= sum(map(others.__contains__, cells)):
        # The column holds other data too, such as magazines or counts, where "none" and 0 answer nothing.
        words = {text: words[text] for text in answers if not (is_negation(text) or words[text] == "0")}
        if meaning is not HeadingMeaning.secrecy:
            words = {text: word for text, word in words.items() if word != "1"}
    return {text for text, word in words.items() if not _allows_listing(meaning, word)}


def _allows_listing(meaning: HeadingMeaning, word: str) -> bool:
    if meaning is HeadingMeaning.permission:
        is_tick = word in _TICKS and word != "x"
        return is_tick or _read_cell(word, is_negated=False, is_clear=True) is WorkListing.public
    # A cross under "Do not list" can be the mark that forbids it.
    if meaning is HeadingMeaning.unclear or (meaning is HeadingMeaning.prohibition and word in _CROSSES):
        return False
    return _read_cell(word, is_negated=True, is_clear=True) is WorkListing.public


def _read_cell(text: str, *, is_negated: bool, is_clear: bool) -> WorkListing:
    """Return the widest listing that a cell allows. Unknown words count only under a clear heading."""
    word = unicodedata.normalize("NFKC", text).casefold().strip()
    if not word:
        return WorkListing.public
    if is_negated:
        return WorkListing.public if word in _NOT_CONFIDENTIAL or is_negation(text) else WorkListing.withheld
    try:
        return parse_listing(word) or WorkListing.public
    except CellError:
        return WorkListing.withheld if is_clear else WorkListing.public
