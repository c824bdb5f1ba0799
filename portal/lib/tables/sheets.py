"""Choose the sheet of a workbook that holds the table, and report the others."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from portal.core.i18n.messages import msg
from portal.lib.spreadsheets.notices import Notice
from portal.lib.spreadsheets.table import SheetSummary, Table
from portal.lib.spreadsheets.workbook_reader import SHEET_SEPARATOR
from portal.lib.tables.header import count_texts, find_header
from portal.lib.tables.headings import HeadingMatcher, normalize_header

_AUXILIARY_NAME: Final = re.compile(
    r"記入例|入力例|記載例|見本|サンプル|^例|説明|記入方法|記入要領|注意|凡例|履歴|表紙|目次|選択肢|はじめに|旧"
    r"|\b(examples?|samples?|instructions?|read ?me|notes?|help|guide"
    r"|legend|cover|(change ?)?log|history|old)\b",
    re.IGNORECASE,
)


def choose_sheet(matcher: HeadingMatcher, table: Table) -> str:
    """Return the name of the sheet to read.

    Prefer a sheet whose header names a required field, then one not named as an example or as notes, then
    the one that was active, then the first.
    """

    def rank(sheet: SheetSummary) -> tuple[bool, ...]:
        header = find_header(matcher, sheet.top)
        has_rows = len(sheet.top) > (header.index + 1 if header else 0)
        return (
            bool(header and header.required),
            not _AUXILIARY_NAME.search(sheet.name),
            has_rows,
            bool(header and header.required == 2),
            any(count_texts(row) > 1 for row in sheet.top),
            sheet.active,
        )

    return max(table.summaries, key=rank).name if len(table.summaries) > 1 else table.how.sheet


def find_matching_sheets(matcher: HeadingMatcher, table: Table) -> tuple[str, ...]:
    """Return the names of the sheets with the same headings as the one that was read."""
    headings = {sheet.name: _get_headings(matcher, sheet) for sheet in table.summaries}
    current = headings.get(table.how.sheet.split(SHEET_SEPARATOR)[0])
    return tuple(name for name, own in headings.items() if own and own == current)


def _get_headings(matcher: HeadingMatcher, sheet: SheetSummary) -> set[str]:
    """Return the headings of a sheet, or none if it has no rows or is named as an example or an old copy."""
    header = find_header(matcher, sheet.top)
    if not header or len(sheet.top) <= header.index + 1 or _AUXILIARY_NAME.search(sheet.name):
        return set()
    return set(map(normalize_header, sheet.top[header.index])) - {""}


def report_repeated_rows(columns: Iterable[Sequence[str]], lines: Sequence[int]) -> list[Notice]:
    """Return a notice if rows repeat, as when one of the sheets that were read summarizes the others."""
    first: dict[tuple[str, ...], int] = {}
    repeated = [
        line for line, *row in zip(lines, *columns, strict=True) if first.setdefault(tuple(row), line) != line
    ]
    if not repeated:
        return []
    message = msg(
        "Some rows repeat an earlier row (count: %(count)s, first on line %(line)s). Check whether one sheet "
        "is a copy or a summary of the others.",
        count=len(repeated),
        line=repeated[0],
    )
    return [Notice("repeated-rows", message)]


def report_other_sheets(matcher: HeadingMatcher, table: Table) -> list[Notice]:
    """Return a notice if sheets that were not read may hold data. Sheets of instructions do not count."""
    read = {table.how.sheet, *table.how.sheet.split(SHEET_SEPARATOR)}
    names = [sheet.name for sheet in table.summaries if sheet.name not in read and _has_data(matcher, sheet)]
    if not names:
        return []
    message = msg(
        "Only the sheet “%(sheet)s” was read. You can select a different sheet (%(others)s). Sheets "
        "with the same headings can be selected together.",
        sheet=table.how.sheet,
        others=", ".join(names[:10]) + ("…" if len(names) > 10 else ""),
    )
    return [Notice("other-sheets", message)]


def _has_data(matcher: HeadingMatcher, sheet: SheetSummary) -> bool:
    header = find_header(matcher, sheet.top)
    if header and header.required:
        return len(sheet.top) > header.index + 1
    return bool(sheet.top) and not _AUXILIARY_NAME.search(sheet.name)
