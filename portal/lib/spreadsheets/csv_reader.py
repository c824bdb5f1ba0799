"""Text tables as people really have them: which encoding, which separator, which line is broken. Pure."""

from __future__ import annotations

import codecs
import csv
import io
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from encodings.aliases import aliases
from itertools import zip_longest
from typing import Final

from portal.core.i18n.messages import msg
from portal.lib.spreadsheets.table import Grid, ReadError, ReadOptions, Table

SEPARATORS: Final = (",", "\t", ";")
MAX_CELL: Final = 100_000
"""Characters of one cell; a quotation mark that is never closed runs into this or the file's end."""
MAX_COLUMNS: Final = 256
_LOOK_AT: Final = 50
"""Lines of the beginning by which the separator is found."""


def read_text(data: bytes, how: ReadOptions, *, max_rows: int) -> Table:
    """The table of a CSV-like file. Raises `ReadError` with the line (and column) where it cannot be read."""
    text, encoding = _decode_as(data, how.encoding) if how.encoding else decode(data)
    said = _SAID.match(text)
    separator = how.separator or (said[1] if said else _separator(text))
    if len(separator) != 1 or separator in '"\r\n':
        raise ReadError(msg("“%(text)s” cannot part cells.", text=separator))
    rows, lines = _parse(text, separator, max_rows)
    if said:
        del rows[0], lines[0]
    if not rows:
        raise ReadError(msg("The file is empty."))
    lengths = [len(row) for row in rows]
    if max(lengths) * len(rows) > 2_000_000 + 10 * sum(lengths):
        line = lines[lengths.index(max(lengths))]
        raise ReadError(
            msg("Line %(line)s has many more cells than the others. Is a line break missing?", line=line),
            line=line,
        )
    return Table(
        Grid(tuple(zip_longest(*rows, fillvalue="")), lines, lengths), ReadOptions(encoding, separator)
    )


_SAID: Final = re.compile(r"\"?sep=([^\w\s\"]|\t)\"?\r?\n", re.IGNORECASE)
"""The first line by which spreadsheet programs tell one another the separator."""


# --- encoding -------------------------------------------------------------------------------------


def decode(data: bytes) -> tuple[str, str]:
    """The text and the name of its encoding: a byte order mark decides; else UTF-8, CP932, EUC-JP.

    UTF-8 is tried first because other encodings practically never pass for it. CP932 and EUC-JP often
    pass for one another; then the reading with fewer characters that Japanese text rarely has wins.
    Raises `ReadError`.
    """
    for mark, name in (
        (codecs.BOM_UTF8, "utf-8"),
        (codecs.BOM_UTF16_LE, "utf-16-le"),
        (codecs.BOM_UTF16_BE, "utf-16-be"),
    ):
        if data.startswith(mark):
            return _strict(data[len(mark) :], name), name
    if wide := _utf16_without_mark(data):
        return _strict(data, wide), wide
    if b"\x1b$" in data and (text := _try(data, "iso2022_jp")) is not None:
        return text, "iso2022_jp"  # it is all ASCII, and would pass for it
    try:
        return data.decode(), "utf-8"
    except UnicodeDecodeError as error:
        not_utf8 = error
    if not data[: not_utf8.start].isascii():
        # It begins as UTF-8 with more than ASCII, which no other encoding does by chance: it is damaged.
        raise _undecodable(data, not_utf8.start)
    readings = [(text, name) for name in ("cp932", "euc_jp") if (text := _try(data, name)) is not None]
    if readings:
        return min(readings, key=lambda reading: _strangeness(reading[0]))
    if found := _guess(data):
        return found
    raise _undecodable(data, not_utf8.start)


def _decode_as(data: bytes, name: str) -> tuple[str, str]:
    """The text, if it is in the encoding that somebody says. Raises `ReadError`."""
    if name in {"xlsx", "ods"}:
        raise ReadError(msg("The file is text, not a workbook."))
    try:
        text = data.decode(name) if name.lower().replace("-", "_") in _ENCODINGS else None
    except LookupError:  # it turns bytes into bytes
        text = None
    except UnicodeError as error:
        place = error.start if isinstance(error, UnicodeDecodeError) else 0
        line = data.count(b"\n", 0, place) + 1
        raise ReadError(
            msg("The characters in line %(line)s are not in the encoding %(name)s.", line=line, name=name),
            line=line,
        ) from error
    if text is None:
        raise ReadError(msg("No encoding is called “%(name)s”.", name=name))
    return text.removeprefix("\ufeff"), name


_ENCODINGS: Final = frozenset(aliases.values())
"""What Python knows but for encodings of names in addresses, which take very long for long texts."""


def _try(data: bytes, name: str) -> str | None:
    try:
        return data.decode(name)
    except UnicodeDecodeError:
        return None


def _strict(data: bytes, name: str) -> str:
    try:
        return data.decode(name)
    except UnicodeDecodeError as error:
        raise _undecodable(data, error.start) from error


def _undecodable(data: bytes, place: int) -> ReadError:
    line = data.count(b"\n", 0, place) + 1
    column = place - data.rfind(b"\n", 0, place)
    return ReadError(
        msg(
            "The characters in line %(line)s cannot be read: the file is not UTF-8, UTF-16, Shift_JIS "
            "or EUC-JP, or it is damaged there. Save it as “CSV UTF-8”.",
            line=line,
        ),
        line=line,
        column=column,
    )


def _utf16_without_mark(data: bytes) -> str | None:
    """UTF-16 if every other byte of the beginning is often zero: the ASCII of separators and line ends."""
    start = data[: 4_000 & ~1]
    if len(start) < 4 or len(data) % 2:
        return None
    even, odd = start[::2].count(0), start[1::2].count(0)
    if even + odd < max(2, len(start) // 20) or min(even, odd) * 10 > max(even, odd):
        return None
    return "utf-16-le" if odd > even else "utf-16-be"


_KANA = re.compile("[ぁ-んァ-ヶー]")
_STRANGE = re.compile("[｡-ﾟ\ue000-\uf8ff\x80-\x9f]")


def _strangeness(text: str) -> float:
    """High where kanji and half-width kana were made of bytes that meant something else."""
    sample = text[:200_000]
    return len(_STRANGE.findall(sample)) * 3 - len(_KANA.findall(sample))


def _guess(data: bytes) -> tuple[str, str] | None:
    """What remains, such as Windows-1252 of a European member."""
    from charset_normalizer import from_bytes

    matches = from_bytes(data[:500_000], threshold=0.15)
    best = matches.best()
    if best is None:
        return None
    # Several often fit as well; then Windows-1252 is by far the most likely.
    equal = {name for one in matches if one.chaos == best.chaos for name in one.could_be_from_charset}
    name = "cp1252" if "cp1252" in equal else best.encoding
    text = _try(data, name)
    return None if text is None or "\0" in text else (text, name)


# --- separator and cells --------------------------------------------------------------------------


def _separator(text: str) -> str:
    """The separator that most lines of the beginning have in the same number, outside quotation marks.

    A ``|`` also parts names inside a cell: it parts the cells only if each line has as many, and the first
    has no other separator.
    """
    start = re.sub(r'"[^"]*"', "", text[:50_000])
    lines = [line for line in re.split(r"\r\n|\r|\n", start)[:_LOOK_AT] if line.strip()]
    lines = lines[:-1] or lines or [""]
    bars = {line.count("|") for line in lines}
    if len(bars) == 1 and bars != {0} and not any(separator in lines[0] for separator in SEPARATORS):
        return "|"

    def agreement(separator: str) -> tuple[int, int]:
        counts = Counter(line.count(separator) for line in lines)
        counts.pop(0, None)
        if not counts:
            return (0, 0)
        number, times = counts.most_common(1)[0]
        return (times, number)

    return max(SEPARATORS, key=agreement)


def _parse(text: str, separator: str, max_rows: int) -> tuple[list[Sequence[str]], list[int]]:
    """The rows with content, and the line (from 1) at which each begins."""
    csv.field_size_limit(MAX_CELL)
    reader = csv.reader(_narrow(text, separator), delimiter=separator, strict=True)
    rows: list[Sequence[str]] = []
    lines: list[int] = []
    before = 0
    try:
        for row in reader:
            if any(row) and any(map(str.strip, row)):
                rows.append(row if len(row) <= MAX_COLUMNS else _cut(row, before + 1))
                lines.append(before + 1)
            before = reader.line_num
            if len(rows) > max_rows + 100 or before > 10 * max_rows + MAX_CELL:
                raise ReadError(
                    msg("The file has more than %(most)s rows. Divide it.", most=max_rows),
                    line=reader.line_num,
                )
    except csv.Error as error:
        # The quotation mark that misleads stands in the row that began here, not where the parser stopped.
        raise ReadError(
            msg(
                'In the row that begins in line %(line)s a quotation mark (") is not closed, or stands alone '
                'inside a cell. Write it twice ("").',
                line=before + 1,
            ),
            line=before + 1,
            column=1,
        ) from error
    return rows, lines


def _narrow(text: str, separator: str) -> Iterator[str]:
    """The lines of *text*; one with thousands of separators is not even taken apart."""
    for number, line in enumerate(io.StringIO(text, newline=""), start=1):
        if len(line) > MAX_COLUMNS and line.count(separator) > 20 * MAX_COLUMNS:
            raise _too_wide(number)
        yield line


def _cut(row: Sequence[str], line: int) -> Sequence[str]:
    if any(row[MAX_COLUMNS:]):
        raise _too_wide(line)
    return row[:MAX_COLUMNS]


def _too_wide(line: int) -> ReadError:
    return ReadError(
        msg("Line %(line)s has more than %(most)s cells.", line=line, most=MAX_COLUMNS), line=line
    )
