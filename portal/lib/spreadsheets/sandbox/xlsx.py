"""Read XLSX workbooks: locate the parts, choose a sheet, and convert its cells to text."""

from __future__ import annotations

import io
import re
from array import array
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice
from posixpath import join, normpath, split
from typing import Any

from .cell_formats import find_padded_styles, preserve_displayed_values
from .protocol import (
    ROWS_PER_BLOCK,
    SAMPLE_ROWS,
    TableOutput,
    choose_sheet,
    format_cell,
    get_character_budget,
)
from .safe_xml import find_elements
from .safe_zip import MAX_TAG_GAP, WorkbookRejectedError, ZipPart, make_stored_part, repack_zip
from .sheet_bounds import SheetExtent

MAX_STRINGS = 2_000_000
_VALUE = re.compile(rb"<(?:[^\s<>/:]+:)?(?:v|is)>")
_STRING = re.compile(rb"<(?:[^\s<>/:]+:)?si(?=[\s/>])")
_WORKBOOK_XML = (
    '<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" '
    'xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships">'
    '<workbookPr date1904="{}"/><sheets><sheet name="s" sheetId="1" r:id="r1"/></sheets></workbook>'
)
_RELATIONSHIP_XML = (
    '<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">'
    '<Relationship Id="r1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/{}" '
    'Target="{}"/></Relationships>'
)


def read_xlsx(parts: dict[str, ZipPart], wanted: str) -> None:
    """Write the sheet named *wanted*, or the first that looks like a table, to stdout.

    Raises `WorkbookRejectedError`.
    """
    if any(name.endswith("vbaproject.bin") or "/macrosheets/" in name for name in parts):
        raise WorkbookRejectedError("macros")
    if any(name.startswith("xl/externallinks/") for name in parts):
        raise WorkbookRejectedError("links")
    book = _WorkbookIndex(parts)
    candidates = [(name, part, width) for name, part in book.sheets if (width := _sample_width(part))]
    number = choose_sheet([(name, width) for name, _, width in candidates], wanted)
    name, sheet, _ = candidates[number]
    extent = _measure_extent(sheet)
    styles = book.parts["styles"].small() if "styles" in book.parts else b""
    padded = find_padded_styles(styles)
    if extent.errors or padded:
        sheet = make_stored_part(preserve_displayed_values(b"".join(sheet.pieces()), padded))
    strings = book.parts.get("sharedStrings")
    budget = get_character_budget(extent.inflated + (strings.size if strings else 0))
    if strings:
        _check_strings(strings, sheet, extent.cells, budget)
    safe_parts = {
        "_rels/.rels": make_stored_part(
            _RELATIONSHIP_XML.format("officeDocument", "xl/workbook.xml").encode()
        ),
        "xl/workbook.xml": make_stored_part(_WORKBOOK_XML.format(int(book.since_1904)).encode()),
        "xl/_rels/workbook.xml.rels": make_stored_part(
            _RELATIONSHIP_XML.format("worksheet", "worksheets/sheet1.xml").encode()
        ),
        "xl/worksheets/sheet1.xml": sheet,
    }
    if strings:
        safe_parts["xl/sharedStrings.xml"] = strings
    if styles:
        safe_parts["xl/styles.xml"] = make_stored_part(styles)
    output = TableOutput("xlsx", name, [sheet_name for sheet_name, _, _ in candidates], budget)
    _write_cells(repack_zip(safe_parts), output)
    output.finish()


def _measure_extent(sheet: ZipPart) -> SheetExtent:
    """Measure the sheet. Raises `WorkbookRejectedError` if it is too large."""
    extent = SheetExtent()
    for text in sheet.tags():
        extent.look(text)
    if extent.counted:
        extent = SheetExtent(closely=True)
        for text in sheet.tags():
            extent.look(text)
    extent.finish()
    return extent


class _WorkbookIndex:
    """A workbook's metadata: its visible sheets, in order, and its other parts.

    ``parts`` is keyed by relationship type, because part names differ between programs. ``since_1904`` is set
    if dates use the 1904 epoch of old Macintosh versions.
    """

    def __init__(self, parts: dict[str, ZipPart]) -> None:
        roots = [path for kind, path in _read_relationships(parts, "").values() if kind == "officeDocument"]
        path = roots[0] if roots else "xl/workbook.xml"
        if path not in parts:
            raise WorkbookRejectedError("not-a-workbook")
        links = _read_relationships(parts, path)
        self.parts = {kind: parts[target] for kind, target in links.values() if target in parts}
        self.sheets: list[tuple[str, ZipPart]] = []
        self.since_1904 = False
        for name, attributes in find_elements(parts[path].small(), "workbookPr", "sheet"):
            if name == "workbookPr":
                self.since_1904 = attributes.get("date1904") in {"1", "true"}
            elif attributes.get("state", "visible") == "visible":
                kind, target = links.get(attributes.get("id", ""), ("", ""))
                if kind == "worksheet" and target in parts:
                    self.sheets.append((attributes.get("name", ""), parts[target]))


def _read_relationships(parts: dict[str, ZipPart], path: str) -> dict[str, tuple[str, str]]:
    """Return a part's relationships by id, each as (type, lowercase target path)."""
    folder, name = split(path)
    part = parts.get(join(folder, "_rels", f"{name}.rels"))
    if part is None:
        return {}
    return {
        attributes.get("Id", ""): (
            attributes.get("Type", "").rpartition("/")[2],
            normpath(join("/", folder, attributes.get("Target", "").lower()))[1:],
        )
        for _, attributes in find_elements(part.small(), "Relationship")
    }


def _sample_width(sheet: ZipPart) -> int:
    """Return the most filled cells in any of the first non-blank rows, or 0 for a blank sheet."""
    sample = b""
    for text in sheet.tags():
        if sample or _VALUE.search(text):
            sample += text
            if sample.count(b"row>") > SAMPLE_ROWS or len(sample) > MAX_TAG_GAP:
                break
    return max(len(_VALUE.findall(row)) for row in sample.split(b"row>")[:SAMPLE_ROWS])


def _check_strings(strings: ZipPart, sheet: ZipPart, cells: int, budget: int) -> None:
    """Reject a sheet that would exceed its budget by repeating long shared strings in many cells."""
    lengths = array("L", [0])  # The first item is the XML before the first string.
    for piece in strings.tags():
        rest, *others = map(len, _STRING.split(piece))
        lengths[-1] += rest
        lengths.extend(others)
        if len(lengths) > MAX_STRINGS:
            raise WorkbookRejectedError("memory")
    if max(lengths) * cells <= budget:
        return
    total = 0
    for text in sheet.tags():
        for value in _NUMBER.findall(text):
            index = int(value) + 1 if value and len(value) < 10 else len(lengths)
            total += lengths[index] if index < len(lengths) else 0
        if total > budget:
            raise WorkbookRejectedError("memory")


_NUMBER = re.compile(rb"<(?:[^\s<>/:]+:)?v(?:\s[^<>]*)?>\s*([0-9]*)")


# --- Cells ---


@dataclass
class _MergedRange:
    """A merged cell range. Rows and columns count from 0, and the bounds are inclusive."""

    top: int
    left: int
    bottom: int
    right: int
    text: str = ""


def _write_cells(data: bytes, output: TableOutput) -> None:
    import python_calamine as calamine

    try:
        with calamine.CalamineWorkbook.from_filelike(io.BytesIO(data)) as book:
            sheet = book.get_sheet_by_index(0)
            merged = [_MergedRange(*begin, *end) for begin, end in sheet.merged_cell_ranges or ()]
            merged = _clip_merged_ranges(merged, *(sheet.end or (0, 0)))
            rows = sheet.iter_rows()
            first = 0
            while block := list(islice(rows, ROWS_PER_BLOCK)):
                columns = _to_text_columns(block)
                if merged:
                    merged = _fill_merged_ranges(merged, first, columns)
                output.block(range(first + 1, first + 1 + len(block)), columns)
                first += len(block)
    except (calamine.CalamineError, ValueError, OSError) as error:
        raise WorkbookRejectedError("damaged") from error


def _clip_merged_ranges(merged: list[_MergedRange], last_row: int, last_column: int) -> list[_MergedRange]:
    """Clip merged ranges to the sheet, and reject them if their total area proves an overlap."""
    clipped = [
        _MergedRange(span.top, span.left, min(span.bottom, last_row), min(span.right, last_column))
        for span in merged
        if span.top <= last_row and span.left <= last_column
    ]
    area = sum((span.bottom - span.top + 1) * (span.right - span.left + 1) for span in clipped)
    if area > (last_row + 1) * (last_column + 1):
        raise WorkbookRejectedError("damaged")
    return sorted(clipped, key=lambda span: span.top)


def _fill_merged_ranges(
    merged: list[_MergedRange], first: int, columns: list[Sequence[str]]
) -> list[_MergedRange]:
    """Copy each merged range's text to all its cells. Return the ranges that reach later rows."""
    count = len(columns[0])
    remaining = []
    for span in merged:
        if span.top < first + count:
            begin, end = max(span.top - first, 0), min(span.bottom + 1 - first, count)
            if span.top >= first:
                span.text = columns[span.left][begin]
            for index in range(span.left, span.right + 1):
                column = columns[index] = (
                    list(columns[index]) if isinstance(columns[index], tuple) else columns[index]
                )
                column[begin:end] = [span.text] * (end - begin)  # type: ignore[index]
        if span.bottom >= first + count:
            remaining.append(span)
    return remaining


def _to_text_columns(rows: list[list[Any]]) -> list[Sequence[str]]:
    """Transpose *rows* into columns of text, leaving columns that are already text unchanged."""
    return [
        column if set(map(type, column)) == {str} else [format_cell(cell) for cell in column]
        for column in zip(*rows, strict=True)
    ]
