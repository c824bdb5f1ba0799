"""Present an uncompressed file of any supported format as a DuckDB query.

Columns are addressed by position. Paths, separators and JSON keys are bound parameters, never SQL.

Line numbers continue across files. In well-formed text over 4 MiB, they omit blank lines and line breaks
within cells.
"""

# ruff: noqa: S608 - only constants and column numbers are interpolated

import json
import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, dropwhile, islice
from pathlib import Path
from statistics import mode
from typing import Any, Final

import duckdb

from portal.core.i18n.messages import msg
from portal.table_imports.spreadsheets.csv_reader import MAX_COLUMNS, MAX_STREAMED_CELL_LENGTH
from portal.table_imports.spreadsheets.encodings import decode_text
from portal.table_imports.spreadsheets.reader import is_workbook
from portal.table_imports.spreadsheets.table import Grid, NumberedRow, ReadError, ReadOptions, Table
from portal.works.published_lists.reading import MAX_LIST_BYTES, open_rows

_SAMPLE_ROWS: Final = 2_000
_HEAD_BYTES: Final = 4 << 20
"""Text up to this size is parsed in Python, which also counts blank lines and line breaks within cells."""
_JSON_START: Final = re.compile(rb'[\s\[]*+\{\s*"(?:[^"\\\n]|\\.)*+"\s*:')
_READ_CSV: Final = (
    "read_csv($path, auto_detect = false, header = false, hive_partitioning = false, columns = $columns, "
    f"delim = $separator, quote = $quote, escape = $quote, skip = $skip, "
    f"max_line_size = {MAX_STREAMED_CELL_LENGTH})"
)
_ROW_NUMBER: Final = "row_number() OVER ()"
_IS_JOINED: Final = """
    CASE WHEN contains(text, chr(10)) THEN list_bool_and([
        len(string_split(line, $separator)) = {width}
        FOR line IN string_split(replace(text, chr(13), ''), chr(10)) IF trim(line) <> ''
    ]) END
"""
"""`Source._is_joined` in SQL. ``text`` is a row's cells with their separators."""
UNREADABLE: Final = msg(
    "The list could not be read. Use complete files in CSV, TSV, JSON Lines or Parquet format, with up to "
    "256 columns and 2 MB in a row. Text over 128 MB must be well-formed and in UTF-8."
)


@dataclass(frozen=True)
class Query:
    """A FROM clause with its parameters, and the expressions for a row's cells and line number."""

    table: str
    parameters: Mapping[str, Any]
    cells: Sequence[str]
    line: str = _ROW_NUMBER


@dataclass(kw_only=True)
class Source:
    """A file and its first rows. If the format names its columns, ``query`` is set and they are line 0."""

    path: Path
    top: Table
    query: Query | None = None
    rows: Iterable[NumberedRow] | None = None
    uneven_rows: int = 0
    joined_rows: int = 0

    def build_query(self, connection: duckdb.DuckDBPyConnection, first_line: int) -> tuple[Query, int, int]:
        """Return a query of the rows from *first_line* on, their number, and the last line number."""
        if self.query:
            [(count,)] = connection.execute(
                f"SELECT count(*) FROM {self.query.table}", self.query.parameters
            ).fetchall()
            return self.query, count, count
        separator, width = self.top.read_options.separator, len(self.top.grid.columns)
        names = [f"c{position}" for position in range(width)]
        rows = self.rows
        if rows is None:
            # DuckDB skips records, and a heading can have several lines.
            above = chain.from_iterable(self.top.grid.rows(0, bisect_left(self.top.grid.lines, first_line)))
            options = {
                "path": str(self.path),
                "skip": first_line - 1 - sum(len(re.findall(r"\r\n?|\n", cell)) for cell in above),
                "quote": '"' if separator else "",
                "separator": separator or "\x1f",
                "columns": dict.fromkeys(names, "VARCHAR"),
            }
            # Strict mode only: with null_padding, DuckDB silently drops the rows after an unclosed quote.
            with suppress(duckdb.InvalidInputException):
                counts = ", ".join(f"count(*) FILTER (contains({name}, chr(9)))" for name in names)
                text = f"concat({', $separator, '.join(names)})"
                [(count, joined, *tabs)] = connection.execute(
                    f"SELECT count(*), count(*) FILTER ({_IS_JOINED.format(width=width)}), {counts} "
                    f"FROM (SELECT *, {text} AS text FROM {_READ_CSV})",
                    options,
                ).fetchall()
                if separator != "\t" or not any(tabs):  # Otherwise stray quotes have joined cells.
                    self.joined_rows = joined
                    return (
                        Query(_READ_CSV, options, names, f"{_ROW_NUMBER} + {first_line - 1:d}"),
                        count,
                        first_line - 1 + count,
                    )
            rows = self._split_lines() if separator in {"", "\t"} else open_rows(_read_whole(self.path))[1]
        return self._convert(row for row in rows if row[0] >= first_line)

    def _convert(self, rows: Iterable[NumberedRow]) -> tuple[Query, int, int]:
        """Write rows that only Python can parse to a file that DuckDB can."""
        count = number = 0
        width = len(self.top.grid.columns)
        usual_width = mode(self.top.grid.lengths or [width])
        converted = self.path.with_name("converted")
        with converted.open("w", encoding="ascii") as file:
            for number, cells in rows:
                file.write(json.dumps({"number": number, "cells": cells}) + "\n")
                count += 1
                self.uneven_rows += len(cells) != usual_width
                self.joined_rows += self._is_joined(cells)
        table = "read_ndjson($path, columns = {number: 'BIGINT', cells: 'VARCHAR[]'})"
        return (
            Query(
                table,
                {"path": str(converted)},
                [f"cells[{position + 1}]" for position in range(width)],
                "number",
            ),
            count,
            number,
        )

    def _is_joined(self, cells: Sequence[str]) -> bool:
        """Return True if a row of text has several lines, each as wide as a whole row."""
        separator = self.top.read_options.separator
        if not separator or "\n" not in (text := separator.join(cells)):
            return False
        return all(line.count(separator) == len(cells) - 1 for line in text.split("\n") if line.strip())

    def _split_lines(self) -> Iterator[NumberedRow]:
        """Read irregular text of any size, in which quotes enclose no tab or line break."""
        with self.path.open(encoding="utf-8-sig", newline="\n") as file:
            for number, line in enumerate(iter(lambda: file.readline(MAX_STREAMED_CELL_LENGTH), ""), 1):
                if len(line) == MAX_STREAMED_CELL_LENGTH:
                    raise ReadError(UNREADABLE)
                if line.strip():
                    cells = line.rstrip("\r\n").split(self.top.read_options.separator or "\n")
                    yield number, [cell[1:-1] if cell[:1] == cell[-1:] == '"' else cell for cell in cells]


def open_source(connection: duckdb.DuckDBPyConnection, path: Path, first: Source | None = None) -> Source:
    """Detect the format of *path*. *first* is the list's first file, if this is a later one."""
    with path.open("rb") as file:
        head = file.read(_HEAD_BYTES)
    if head.startswith(b"PAR1"):
        headings, query = _query_parquet(connection, path)
    elif _JSON_START.match(head):
        headings, query = _query_json(connection, path, first)
    else:
        return _open_text(path, head)
    if len(headings) > MAX_COLUMNS:
        raise ReadError(UNREADABLE)
    cells = ", ".join(f"coalesce(replace(left({cell}, 1000), chr(0), ''), '')" for cell in query.cells)
    rows = connection.execute(f"SELECT {cells} FROM {query.table} LIMIT 200", query.parameters).fetchall()
    return Source(path=path, top=_build_table(list(enumerate([headings, *rows]))), query=query)


def _build_table(rows: Sequence[NumberedRow]) -> Table:
    columns = tuple(zip(*(cells for _, cells in rows), strict=True))
    return Table(Grid(columns=columns, lines=[line for line, _ in rows]), ReadOptions())


def _query_parquet(connection: duckdb.DuckDBPyConnection, path: Path) -> tuple[list[str], Query]:
    table, parameters = "read_parquet($path, hive_partitioning = false)", {"path": str(path)}
    columns = connection.execute(f"FROM {table} LIMIT 0", parameters).description
    if any(column[1].id == "struct" for column in columns):
        table = f"(SELECT unnest(_row, recursive := true, keep_parent_names := true) FROM {table} _row)"
        columns = connection.execute(f"FROM {table} LIMIT 0", parameters).description
    cells = [_cast_to_text(number, str(column[1])) for number, column in enumerate(columns, 1)]
    return [column[0] for column in columns], Query(table, parameters, cells)


def _cast_to_text(number: int, column_type: str) -> str:
    """Return SQL for the text of a Parquet column. A list becomes a JSON array of texts or objects."""
    if not column_type.endswith("[]"):
        return f"#{number}::VARCHAR"
    items = f"#{number}" if column_type.startswith("STRUCT") else f"#{number}::VARCHAR[]"
    return f"to_json({items})::VARCHAR"


def _query_json(
    connection: duckdb.DuckDBPyConnection, path: Path, first: Source | None
) -> tuple[list[str], Query]:
    table = "read_json_objects($path, format = 'auto', hive_partitioning = false)"
    result = connection.execute(f"SELECT json FROM {table} LIMIT {_SAMPLE_ROWS}", {"path": str(path)})
    keys = list(
        dict.fromkeys(
            key for (text,) in iter(result.fetchone, None) for key in _iter_pointers(json.loads(text))
        )
    )
    # Objects may omit keys or order them differently.
    known = first.query.parameters.get("keys", []) if first and first.query else []
    keys = known if 2 * len(set(keys).intersection(known)) > len(keys) else keys
    table = f"(SELECT json_extract_string(json, $keys) AS cells FROM {table})"
    cells = [f"cells[{position + 1}]" for position in range(len(keys))]
    headings = [key[1:].replace("/", ".").replace("~1", "/").replace("~0", "~") for key in keys]
    return headings, Query(table, {"path": str(path), "keys": keys}, cells)


def _iter_pointers(value: object, prefix: str = "") -> Iterator[str]:
    """Yield the JSON Pointer (RFC 6901) of each field, to a depth of two."""
    if isinstance(value, dict) and prefix.count("/") < 2:
        for key, item in value.items():
            yield from _iter_pointers(item, f"{prefix}/{key.replace('~', '~0').replace('/', '~1')}")
    elif prefix:
        yield prefix


def _open_text(path: Path, head: bytes) -> Source:
    """Open a workbook or text. The rows of large UTF-8 text are left for DuckDB."""
    if is_workbook(head):
        top, rows = open_rows(_read_whole(path))
        return Source(path=path, top=top, rows=rows)
    if head.startswith((b"BZh9", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd")) or head[257:262] == b"ustar":
        raise ReadError(UNREADABLE)
    data = head[: head.rfind(b"\n") + 1]
    is_partial = len(head) == _HEAD_BYTES and _is_utf8(data)
    data = data if is_partial else _read_whole(path)
    if values := _find_single_values(decode_text(data).text):
        return Source(path=path, top=_build_table(values[:_SAMPLE_ROWS]), rows=None if is_partial else values)
    try:
        top, rows = open_rows(data)
    except ReadError as error:
        if not is_partial or error.line < 3:
            raise
        # The head may end within a quoted cell.
        top, rows = open_rows(b"".join(data.splitlines(keepends=True)[: error.line - 1]))
    return Source(path=path, top=top, rows=None if is_partial else rows)


def _is_utf8(data: bytes) -> bool:
    """Return False also for UTF-16 and ISO-2022-JP, whose bytes can be valid UTF-8."""
    return bool(data) and data.decode(errors="ignore").encode() == data and not re.search(rb"\0|\x1b\$", data)


def _read_whole(path: Path) -> bytes:
    if path.stat().st_size > MAX_LIST_BYTES:
        raise ReadError(UNREADABLE)
    return path.read_bytes()


def _find_single_values(text: str) -> list[NumberedRow]:
    """Return the lines after any opening comments if each is one value, in which commas are text."""
    numbered = (
        (number, match[1]) for number, match in enumerate(re.finditer(r"([^\r\n]*)(?:\r\n?|\n|\Z)", text), 1)
    )
    lines = dropwhile(lambda item: item[1].startswith("#"), (item for item in numbered if item[1].strip()))
    top = list(islice(lines, 100))
    is_single = [
        not re.search(r'\t|^"|[,;|]"', line) and not re.search(r"[,;|]\S" if " - " in line else "[,;|]", line)
        for _, line in top
    ]
    if not top or not is_single[0] or sum(is_single) <= 0.8 * len(top):
        return []
    return [(number, (line,)) for number, line in chain(top, lines)]
