"""Read real-world CSV files: detect the encoding and separator, and locate malformed lines."""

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
MAX_CELL_LENGTH: Final = 100_000
"""The maximum characters in a cell. An unclosed quote runs into this limit or the end of the file."""
MAX_COLUMNS: Final = 256
_SAMPLE_LINES: Final = 50
"""The number of leading lines used to detect the separator."""


def read_csv(data: bytes, how: ReadOptions, *, max_rows: int) -> Table:
    """Parse a CSV-like file. Raises `ReadError` with the line (and column) of the problem."""
    text, encoding = _decode_as(data, how.encoding) if how.encoding else detect_and_decode(data)
    return parse_text(text, how.separator, max_rows=max_rows, encoding=encoding)


def parse_text(text: str, separator: str, *, max_rows: int, encoding: str = "") -> Table:
    """Split decoded text into cells. An empty *separator* is detected. Raises `ReadError`."""
    declaration = _SEP_DECLARATION.match(text)
    separator = separator or (declaration[1] if declaration else _detect_separator(text))
    if len(separator) != 1 or separator in '"\r\n':
        raise ReadError(msg("“%(text)s” cannot part cells.", text=separator))
    rows, lines = _parse_rows(text, separator, max_rows)
    if declaration:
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


_SEP_DECLARATION: Final = re.compile(r"\"?sep=([^\w\s\"]|\t)\"?\r?\n", re.IGNORECASE)
"""The optional first line in which spreadsheet programs declare the separator."""


# --- Encoding ---


def detect_and_decode(data: bytes) -> tuple[str, str]:
    """Detect the encoding and return (text, encoding name). Raises `ReadError`.

    A byte order mark takes precedence. UTF-8 is tried next, because other encodings are almost never valid
    UTF-8, and then CP932 and EUC-JP. Those two are often both valid, so the result with fewer characters that
    are rare in Japanese wins.
    """
    for bom, name in (
        (codecs.BOM_UTF8, "utf-8"),
        (codecs.BOM_UTF16_LE, "utf-16-le"),
        (codecs.BOM_UTF16_BE, "utf-16-be"),
    ):
        if data.startswith(bom):
            return _decode_strictly(data[len(bom) :], name), name
    if wide := _detect_utf16_without_bom(data):
        return _decode_strictly(data, wide), wide
    if b"\x1b$" in data and (text := _try_decode(data, "iso2022_jp")) is not None:
        return text, "iso2022_jp"  # All its bytes are ASCII, so it would pass as UTF-8.
    try:
        return data.decode(), "utf-8"
    except UnicodeDecodeError as error:
        not_utf8 = error
    if not data[: not_utf8.start].isascii():
        # It starts as non-ASCII UTF-8, which no other encoding does by chance, so it is corrupt UTF-8.
        raise _decoding_error(data, not_utf8.start)
    candidates = [
        (text, name) for name in ("cp932", "euc_jp") if (text := _try_decode(data, name)) is not None
    ]
    if candidates:
        return min(candidates, key=lambda candidate: _mojibake_score(candidate[0]))
    if guess := _guess_encoding(data):
        return guess
    raise _decoding_error(data, not_utf8.start)


def _decode_as(data: bytes, name: str) -> tuple[str, str]:
    """Decode with the encoding that the user chose. Raises `ReadError`."""
    if name in {"xlsx", "ods"}:
        raise ReadError(msg("The file is text, not a workbook."))
    try:
        text = data.decode(name) if name.lower().replace("-", "_") in _ENCODINGS else None
    except LookupError:  # A bytes-to-bytes codec, not a text encoding.
        text = None
    except UnicodeError as error:
        offset = error.start if isinstance(error, UnicodeDecodeError) else 0
        line = data.count(b"\n", 0, offset) + 1
        raise ReadError(
            msg("The characters in line %(line)s are not in the encoding %(name)s.", line=line, name=name),
            line=line,
        ) from error
    if text is None:
        raise ReadError(msg("No encoding is called “%(name)s”.", name=name))
    return text.removeprefix("\ufeff"), name


_ENCODINGS: Final = frozenset(aliases.values())
"""Python's codecs, except those for domain names, which are very slow on long input."""


def _try_decode(data: bytes, name: str) -> str | None:
    try:
        return data.decode(name)
    except UnicodeDecodeError:
        return None


def _decode_strictly(data: bytes, name: str) -> str:
    try:
        return data.decode(name)
    except UnicodeDecodeError as error:
        raise _decoding_error(data, error.start) from error


def _decoding_error(data: bytes, offset: int) -> ReadError:
    line = data.count(b"\n", 0, offset) + 1
    column = offset - data.rfind(b"\n", 0, offset)
    return ReadError(
        msg(
            "The characters in line %(line)s cannot be read: the file is not UTF-8, UTF-16, Shift_JIS "
            "or EUC-JP, or it is damaged there. Save it as “CSV UTF-8”.",
            line=line,
        ),
        line=line,
        column=column,
    )


def _detect_utf16_without_bom(data: bytes) -> str | None:
    """Detect UTF-16 without a BOM from the alternating zero bytes of ASCII separators and newlines."""
    start = data[: 4_000 & ~1]
    if len(start) < 4 or len(data) % 2:
        return None
    even, odd = start[::2].count(0), start[1::2].count(0)
    if even + odd < max(2, len(start) // 20) or min(even, odd) * 10 > max(even, odd):
        return None
    return "utf-16-le" if odd > even else "utf-16-be"


_KANA = re.compile("[ぁ-んァ-ヶー]")
_RARE_CHARS = re.compile("[｡-ﾟ\ue000-\uf8ff\x80-\x9f]")


def _mojibake_score(text: str) -> float:
    """Score how much *text* looks like mojibake: half-width kana and private-use or control codes."""
    sample = text[:200_000]
    return len(_RARE_CHARS.findall(sample)) * 3 - len(_KANA.findall(sample))


def _guess_encoding(data: bytes) -> tuple[str, str] | None:
    """Guess any other encoding, such as a European member's Windows-1252."""
    from charset_normalizer import from_bytes

    matches = from_bytes(data[:500_000], threshold=0.15)
    best = matches.best()
    if best is None:
        return None
    # Several encodings often fit equally well, and Windows-1252 is by far the most likely.
    equal = {name for match in matches if match.chaos == best.chaos for name in match.could_be_from_charset}
    name = "cp1252" if "cp1252" in equal else best.encoding
    text = _try_decode(data, name)
    return None if text is None or "\0" in text else (text, name)


# --- Separator and cells ---


def _detect_separator(text: str) -> str:
    """Detect the separator: the one with the same unquoted count on the most leading lines.

    ``|`` also separates names within a cell. It is chosen only if every line has the same number of them and
    the first line has no other separator.
    """
    start = re.sub(r'"[^"]*"', "", text[:50_000])
    lines = [line for line in re.split(r"\r\n|\r|\n", start)[:_SAMPLE_LINES] if line.strip()]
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


def _parse_rows(text: str, separator: str, max_rows: int) -> tuple[list[Sequence[str]], list[int]]:
    """Return the non-blank rows and the line number (from 1) at which each starts."""
    csv.field_size_limit(MAX_CELL_LENGTH)
    reader = csv.reader(_iter_checked_lines(text, separator), delimiter=separator, strict=True)
    rows: list[Sequence[str]] = []
    lines: list[int] = []
    previous_line = 0
    try:
        for row in reader:
            if any(row) and any(map(str.strip, row)):
                rows.append(row if len(row) <= MAX_COLUMNS else _trim_row(row, previous_line + 1))
                lines.append(previous_line + 1)
            previous_line = reader.line_num
            if len(rows) > max_rows + 100 or previous_line > 10 * max_rows + MAX_CELL_LENGTH:
                raise ReadError(
                    msg("The file has more than %(most)s rows. Divide it.", most=max_rows),
                    line=reader.line_num,
                )
    except csv.Error as error:
        # The stray quote is in the row that started here, not where the parser stopped.
        raise ReadError(
            msg(
                'In the row that begins in line %(line)s a quotation mark (") is not closed, or stands alone '
                'inside a cell. Write it twice ("").',
                line=previous_line + 1,
            ),
            line=previous_line + 1,
            column=1,
        ) from error
    return rows, lines


def _iter_checked_lines(text: str, separator: str) -> Iterator[str]:
    """Yield the lines of *text*, rejecting any with thousands of separators before it is parsed."""
    for number, line in enumerate(io.StringIO(text, newline=""), start=1):
        if len(line) > MAX_COLUMNS and line.count(separator) > 20 * MAX_COLUMNS:
            raise _too_wide_error(number)
        yield line


def _trim_row(row: Sequence[str], line: int) -> Sequence[str]:
    if any(row[MAX_COLUMNS:]):
        raise _too_wide_error(line)
    return row[:MAX_COLUMNS]


def _too_wide_error(line: int) -> ReadError:
    return ReadError(
        msg("Line %(line)s has more than %(most)s cells.", line=line, most=MAX_COLUMNS), line=line
    )
