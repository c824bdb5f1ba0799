"""The schedule of works as a CSV file (RFC 4180): UTF-8, header row, CRLF, quoted where needed.

The sealed schedule gives titles back exactly: what was submitted is what is read. So a title that
begins with ``=``, ``+``, ``-`` or ``@`` (there are such titles) is *not* changed into something a
spreadsheet would not take for a formula. It is evidence, to be read as text; exports meant for
spreadsheets are made elsewhere, and do guard against that.
"""

from __future__ import annotations

import csv
import io
from collections.abc import Iterable, Iterator
from datetime import datetime
from functools import cache
from typing import Final, NamedTuple

from portal.lib.spreadsheets.writer import workbook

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
BETWEEN: Final = " | "
"""Between several owners, and between several identifiers, of one work."""


class ScheduleRow(NamedTuple):
    """One work as listed; ``number`` from 1, ``owners_…`` in the same order in both."""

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
    """The file's bytes; the same rows give the same bytes."""
    text = io.StringIO(newline="")
    writer = csv.writer(text, lineterminator="\r\n")
    writer.writerow(COLUMNS)
    for row in rows:
        writer.writerow(
            (
                row.number,
                BETWEEN.join(row.owners_en),
                BETWEEN.join(row.owners_ja),
                row.title,
                row.title_ja,
                row.title_en,
                row.kind,
                "" if row.year is None else row.year,
                BETWEEN.join(row.identifiers),
            )
        )
    return text.getvalue().encode()


def schedule_workbook(data: bytes, made_at: datetime) -> bytes:
    """The rows of a schedule as an XLSX file, for people; what is sealed is the CSV file."""
    lines = csv.reader(io.StringIO(data.decode(), newline=""), strict=True)
    return workbook("schedule", next(lines), lines, made_at)


def read_schedule(data: bytes) -> tuple[ScheduleRow, ...]:
    """The rows of a file made by `write_schedule`. Raises `ValueError` for any other."""
    lines = csv.reader(io.TextIOWrapper(io.BytesIO(data), encoding="utf-8", newline=""), strict=True)
    try:
        if tuple(next(lines, ())) != COLUMNS:
            raise ValueError("the schedule has other columns")
        return tuple(_rows(lines))
    except csv.Error as error:
        raise ValueError(str(error)) from error


def _rows(lines: Iterable[list[str]]) -> Iterator[ScheduleRow]:
    """What comes again and again is kept once: there may be 100,000 rows of a few owners, kinds and years."""
    owners, kinds, years = cache(lambda names: tuple(names.split(BETWEEN))), cache(str), cache(int)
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
            tuple(identifiers.split(BETWEEN)) if identifiers else (),
        )
