"""Read and write the schedule of works as CSV (RFC 4180): UTF-8, header row, CRLF, minimal quoting.

The sealed schedule is evidence and must preserve titles exactly. Titles that start with ``=``, ``+``, ``-``
or ``@`` (some do) are therefore *not* escaped against formula injection. Exports meant for spreadsheets are
produced elsewhere and do guard against it.
"""

from __future__ import annotations

import csv
import io
from collections.abc import Iterable, Iterator
from datetime import datetime
from functools import cache
from typing import Final, NamedTuple

from portal.lib.spreadsheets.writer import write_workbook

COLUMNS: Final = (
    "number",
    "owners_en",
    "owners_ja",
    "title",
    "title_ja",
    "title_en",
    "kind",
    "year",
    "identifiers",
)
VALUE_SEPARATOR: Final = " | "
"""Separator between the owners, or the identifiers, of one work."""


class ScheduleRow(NamedTuple):
    """One row of the schedule. ``number`` starts at 1, and both owner columns use the same order."""

    number: int
    owners_en: tuple[str, ...]
    owners_ja: tuple[str, ...]
    title: str
    title_ja: str
    title_en: str
    kind: str
    year: int | None
    identifiers: tuple[str, ...]


def write_schedule(rows: Iterable[ScheduleRow]) -> bytes:
    """Serialize the rows as CSV. The output is deterministic."""
    text = io.StringIO(newline="")
    writer = csv.writer(text, lineterminator="\r\n")
    writer.writerow(COLUMNS)
    for row in rows:
        writer.writerow(
            (
                row.number,
                VALUE_SEPARATOR.join(row.owners_en),
                VALUE_SEPARATOR.join(row.owners_ja),
                row.title,
                row.title_ja,
                row.title_en,
                row.kind,
                "" if row.year is None else row.year,
                VALUE_SEPARATOR.join(row.identifiers),
            )
        )
    return text.getvalue().encode()


def build_schedule_workbook(data: bytes, made_at: datetime) -> bytes:
    """Convert a CSV schedule to XLSX for convenience. Only the CSV file is sealed."""
    lines = csv.reader(io.StringIO(data.decode(), newline=""), strict=True)
    return write_workbook("schedule", next(lines), lines, made_at)


def read_schedule(data: bytes) -> tuple[ScheduleRow, ...]:
    """Parse a file written by `write_schedule`. Raise `ValueError` for any other input."""
    lines = csv.reader(io.TextIOWrapper(io.BytesIO(data), encoding="utf-8", newline=""), strict=True)
    try:
        if tuple(next(lines, ())) != COLUMNS:
            raise ValueError("the schedule has other columns")
        return tuple(_parse_rows(lines))
    except csv.Error as error:
        raise ValueError(str(error)) from error


def _parse_rows(lines: Iterable[list[str]]) -> Iterator[ScheduleRow]:
    """Parse the rows, interning repeated values: 100,000 rows may share a few owners, kinds and years."""
    owners, kinds, years = cache(lambda names: tuple(names.split(VALUE_SEPARATOR))), cache(str), cache(int)
    for line in lines:
        if len(line) != len(COLUMNS):
            raise ValueError("a row of the schedule has too few or too many columns")
        number, owners_en, owners_ja, title, title_ja, title_en, kind, year, identifiers = line
        yield ScheduleRow(
            int(number),
            owners(owners_en),
            owners(owners_ja),
            title,
            title if title_ja == title else title_ja,
            title if title_en == title else title_en,
            kinds(kind),
            years(year) if year else None,
            tuple(identifiers.split(VALUE_SEPARATOR)) if identifiers else (),
        )
