"""Choose the sheet of a workbook that holds the table, and report the others."""

from __future__ import annotations

import re
from typing import Final

from portal.core.i18n.messages import msg
from portal.lib.spreadsheets.notices import Notice
from portal.lib.spreadsheets.table import SheetSummary, Table
from portal.lib.tables.header import count_texts, find_header
from portal.lib.tables.headings import HeadingMatcher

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


def report_other_sheets(matcher: HeadingMatcher, table: Table) -> list[Notice]:
    """Return a notice if sheets that were not read may hold data. Sheets of instructions do not count."""
    names = [
        sheet.name for sheet in table.summaries if sheet.name != table.how.sheet and _has_data(matcher, sheet)
    ]
    if not names:
        return []
    message = msg(
        "Only the sheet “%(sheet)s” was read. You can select a different sheet (%(others)s). To import "
        "several sheets, combine them into one first.",
        sheet=table.how.sheet,
        others=", ".join(names[:10]) + ("…" if len(names) > 10 else ""),
    )
    return [Notice("other-sheets", message)]


def _has_data(matcher: HeadingMatcher, sheet: SheetSummary) -> bool:
    header = find_header(matcher, sheet.top)
    if header and header.required:
        return len(sheet.top) > header.index + 1
    return bool(sheet.top) and not _AUXILIARY_NAME.search(sheet.name)
