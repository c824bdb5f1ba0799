"""XLSX: what is in the workbook, which sheet is read, and its cells as texts."""

from __future__ import annotations

import io
import re
from array import array
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice
from posixpath import join, normpath, split
from typing import Any

from .cell_formats import as_shown, padded_styles
from .protocol import BLOCK, TOP, Answer, choose, room_for, shown
from .safe_xml import elements
from .safe_zip import LONGEST, Part, Refused, archive_of, stored
from .sheet_bounds import Extent

MAX_STRINGS = 2_000_000
_VALUE = re.compile(rb"<(?:[^\s<>/:]+:)?(?:v|is)>")
_STRING = re.compile(rb"<(?:[^\s<>/:]+:)?si(?=[\s/>])")
_BOOK = (
    '<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" '
    'xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships">'
    '<workbookPr date1904="{}"/><sheets><sheet name="s" sheetId="1" r:id="r1"/></sheets></workbook>'
)
_LINK = (
    '<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">'
    '<Relationship Id="r1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/{}" '
    'Target="{}"/></Relationships>'
)


def read(parts: dict[str, Part], wanted: str) -> None:
    """Answer with the sheet called *wanted*, or the first that looks like a table. Raises `Refused`."""
    if any(name.endswith("vbaproject.bin") or "/macrosheets/" in name for name in parts):
        raise Refused("macros")
    if any(name.startswith("xl/externallinks/") for name in parts):
        raise Refused("links")
    book = _Book(parts)
    found = [(name, part, width) for name, part in book.sheets if (width := _width(part))]
    number = choose([(name, width) for name, _, width in found], wanted)
    name, sheet, _ = found[number]
    extent = _extent(sheet)
    styles = book.parts["styles"].small() if "styles" in book.parts else b""
    padded = padded_styles(styles)
    if extent.errors or padded:
        sheet = stored(as_shown(b"".join(sheet.pieces()), padded))
    strings = book.parts.get("sharedStrings")
    room = room_for(extent.inflated + (strings.size if strings else 0))
    if strings:
        _check_strings(strings, sheet, extent.cells, room)
    kept = {
        "_rels/.rels": stored(_LINK.format("officeDocument", "xl/workbook.xml").encode()),
        "xl/workbook.xml": stored(_BOOK.format(int(book.since_1904)).encode()),
        "xl/_rels/workbook.xml.rels": stored(_LINK.format("worksheet", "worksheets/sheet1.xml").encode()),
        "xl/worksheets/sheet1.xml": sheet,
    }
    if strings:
        kept["xl/sharedStrings.xml"] = strings
    if styles:
        kept["xl/styles.xml"] = stored(styles)
    answer = Answer("xlsx", name, [one for one, _, _ in found], room)
    _cells(archive_of(kept), answer)
    answer.finish()


def _extent(sheet: Part) -> Extent:
    """How far the sheet reaches. Raises `Refused` where that is too far."""
    extent = Extent()
    for text in sheet.tags():
        extent.look(text)
    if extent.counted:
        extent = Extent(closely=True)
        for text in sheet.tags():
            extent.look(text)
    extent.finish()
    return extent


class _Book:
    """What a workbook says of itself: its visible sheets in their order, where its other parts are.

    ``parts`` are found by what they are, for their names differ between programs. ``since_1904``: days are
    counted from then, as on old Macintoshes.
    """

    def __init__(self, parts: dict[str, Part]) -> None:
        tops = [path for kind, path in _links(parts, "").values() if kind == "officeDocument"]
        path = tops[0] if tops else "xl/workbook.xml"
        if path not in parts:
            raise Refused("not-a-workbook")
        links = _links(parts, path)
        self.parts = {kind: parts[target] for kind, target in links.values() if target in parts}
        self.sheets: list[tuple[str, Part]] = []
        self.since_1904 = False
        for name, about in elements(parts[path].small(), "workbookPr", "sheet"):
            if name == "workbookPr":
                self.since_1904 = about.get("date1904") in {"1", "true"}
            elif about.get("state", "visible") == "visible":
                kind, target = links.get(about.get("id", ""), ("", ""))
                if kind == "worksheet" and target in parts:
                    self.sheets.append((about.get("name", ""), parts[target]))


def _links(parts: dict[str, Part], path: str) -> dict[str, tuple[str, str]]:
    """What a part refers to, by ids: the kind of each and its name in small letters."""
    folder, name = split(path)
    part = parts.get(join(folder, "_rels", f"{name}.rels"))
    if part is None:
        return {}
    return {
        about.get("Id", ""): (
            about.get("Type", "").rpartition("/")[2],
            normpath(join("/", folder, about.get("Target", "").lower()))[1:],
        )
        for _, about in elements(part.small(), "Relationship")
    }


def _width(sheet: Part) -> int:
    """The most cells with something in them in one of the first rows that have any; 0 for a blank sheet."""
    seen = b""
    for text in sheet.tags():
        if seen or _VALUE.search(text):
            seen += text
            if seen.count(b"row>") > TOP or len(seen) > LONGEST:
                break
    return max(len(_VALUE.findall(row)) for row in seen.split(b"row>")[:TOP])


def _check_strings(strings: Part, sheet: Part, cells: int, room: int) -> None:
    """Refuse a sheet in which a few long texts, which are kept once, stand in very many cells."""
    lengths = array("L", [0])  # the first is what stands before all texts
    for piece in strings.tags():
        rest, *others = map(len, _STRING.split(piece))
        lengths[-1] += rest
        lengths.extend(others)
        if len(lengths) > MAX_STRINGS:
            raise Refused("memory")
    if max(lengths) * cells <= room:
        return
    total = 0
    for text in sheet.tags():
        for value in _NUMBER.findall(text):
            place = int(value) + 1 if value and len(value) < 10 else len(lengths)
            total += lengths[place] if place < len(lengths) else 0
        if total > room:
            raise Refused("memory")


_NUMBER = re.compile(rb"<(?:[^\s<>/:]+:)?v(?:\s[^<>]*)?>\s*([0-9]*)")


# --- cells ----------------------------------------------------------------------------------------


@dataclass
class _Merged:
    """Cells joined to one; rows and columns from 0, the last ones among them."""

    top: int
    left: int
    bottom: int
    right: int
    text: str = ""


def _cells(data: bytes, answer: Answer) -> None:
    import python_calamine as calamine

    try:
        with calamine.CalamineWorkbook.from_filelike(io.BytesIO(data)) as book:
            sheet = book.get_sheet_by_index(0)
            merged = [_Merged(*begin, *end) for begin, end in sheet.merged_cell_ranges or ()]
            merged = _within(merged, *(sheet.end or (0, 0)))
            rows = sheet.iter_rows()
            first = 0
            while some := list(islice(rows, BLOCK)):
                columns = _texts(some)
                if merged:
                    merged = _spread(merged, first, columns)
                answer.block(range(first + 1, first + 1 + len(some)), columns)
                first += len(some)
    except (calamine.CalamineError, ValueError, OSError) as error:
        raise Refused("damaged") from error


def _within(merged: list[_Merged], last_row: int, last_column: int) -> list[_Merged]:
    """Merged cells as far as there are rows and columns; they cannot lie over one another."""
    found = [
        _Merged(one.top, one.left, min(one.bottom, last_row), min(one.right, last_column))
        for one in merged
        if one.top <= last_row and one.left <= last_column
    ]
    area = sum((one.bottom - one.top + 1) * (one.right - one.left + 1) for one in found)
    if area > (last_row + 1) * (last_column + 1):
        raise Refused("damaged")
    return sorted(found, key=lambda one: one.top)


def _spread(merged: list[_Merged], first: int, columns: list[Sequence[str]]) -> list[_Merged]:
    """Give each cell of a merged one its text; what is left is for the rows that follow."""
    count = len(columns[0])
    left = []
    for one in merged:
        if one.top < first + count:
            begin, end = max(one.top - first, 0), min(one.bottom + 1 - first, count)
            if one.top >= first:
                one.text = columns[one.left][begin]
            for place in range(one.left, one.right + 1):
                column = columns[place] = (
                    list(columns[place]) if isinstance(columns[place], tuple) else columns[place]
                )
                column[begin:end] = [one.text] * (end - begin)  # type: ignore[index]
        if one.bottom >= first + count:
            left.append(one)
    return left


def _texts(rows: list[list[Any]]) -> list[Sequence[str]]:
    """The columns of *rows*; one that is all text already is taken as it is."""
    return [
        column if set(map(type, column)) == {str} else [shown(cell) for cell in column]
        for column in zip(*rows, strict=True)
    ]
