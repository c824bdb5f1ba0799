"""Split typed or pasted lines into cells. Unlike in a file, each line may use a different separator."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from portal.lib.contacts.addresses import ADDRESS

_COMMAS: Final = ",、，"
_SEPARATORS: Final = ";,、，；|"
_QUOTED: Final = r'"(?:[^"]|""){0,2000}"'
_MULTILINE_CELL: Final = re.compile(rf"(?:^|(?<=[\t,;])) ?{_QUOTED}(?=[\t,;]|$)", re.MULTILINE)
_MARKDOWN_RULE: Final = re.compile(r"\|[-|: ]+")
_MAX_LINE_LENGTH: Final = 20_000


def split_lines(text: str) -> Iterator[tuple[int, list[str], bool]]:
    """Yield each non-empty line's number and cells, and whether ASCII commas separated them."""
    text = re.sub(r"\r\n?|[\u2028\u2029]", "\n", text.removeprefix("\ufeff"))
    number = 1
    for line in _MULTILINE_CELL.sub(_protect_line_breaks, text).split("\n"):
        if line.strip() and not _MARKDOWN_RULE.fullmatch(line):
            cells, by_comma = _split_line(line.replace("\r", " "))
            if any(cells):
                yield number, cells, by_comma
        number += 1 + line.count("\r")


def format_rows(rows: Iterable[tuple[int, Sequence[str]]], *, max_gap: int) -> str:
    """Return tab-separated text with each row on its numbered line, after at most *max_gap* blank lines."""
    out = io.StringIO(newline="")
    writer = csv.writer(out, delimiter="\t", lineterminator="\n")
    previous = 0
    for number, cells in rows:
        gap = number - previous - 1
        out.write("\n" * min(gap, max_gap))
        writer.writerow([" ".join(cell.split()) for cell in cells])
        previous = number
    return out.getvalue().rstrip("\n")


def _protect_line_breaks(match: re.Match[str]) -> str:
    """Keep a quoted cell on one line, unless it holds an address: two stray quotes must not join people."""
    return match[0] if ADDRESS.search(match[0]) else match[0].replace("\n", "\r")


def _split_line(line: str) -> tuple[list[str], bool]:
    if len(line) > _MAX_LINE_LENGTH:
        return [line[:_MAX_LINE_LENGTH]], False
    line = line.rstrip(" ;")
    separators = _choose_separators(line)
    if not separators:
        return _split_at_spaces(line.strip()), False
    marks = re.escape(separators)
    cell = re.compile(rf"[ \u3000]*((?:{_QUOTED})?[^{marks}]*)(?:[{marks}]|$)")
    cells = [_unquote(match[1].strip()) for match in cell.finditer(line) if match[0]]
    return cells, "," in separators


def _choose_separators(line: str) -> str:
    """Prefer a tab, then the mark next to the address, then the most frequent mark."""
    unquoted = re.sub(_QUOTED, lambda match: "x@x" if ADDRESS.search(match[0]) else "x", line)
    if "\t" in unquoted:
        return "\t"
    candidates = [mark for mark in _SEPARATORS if mark in unquoted]
    if addresses := list(ADDRESS.finditer(unquoted)):
        before = unquoted[: addresses[0].start()].rstrip()[-1:]
        after = unquoted[addresses[-1].end() :].lstrip(" \u3000>)]")[:1]
        candidates = (
            [mark for mark in candidates if mark == before]
            or [mark for mark in candidates if mark == after]
            or candidates
        )
    if not candidates:
        return ""
    best = max(candidates, key=unquoted.count)
    return _COMMAS if best in _COMMAS and unquoted.count(best) < 2 else best


def _split_at_spaces(line: str) -> list[str]:
    """Split at runs of spaces, and around an address that stands between spaces."""
    cells = []
    for part in re.split(r"\s{2,}", line):
        address = ADDRESS.search(part)
        if address and part[: address.start()][-1:].strip() == "":
            cells += [part[: address.start()], address[0], part[address.end() :]]
        else:
            cells.append(part)
    return [_unquote(cell.strip()) for cell in cells if cell.strip()]


def _unquote(cell: str) -> str:
    return cell[1:-1].replace('""', '"').strip() if re.fullmatch(_QUOTED, cell) else cell
