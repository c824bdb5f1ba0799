"""Check that a catalogue's works lists read the same after being saved in other formats.

    python -m tools.catalogue_formats [CATALOGUE]

A character that an encoding cannot represent becomes 〓, in the reference too, so no row is left out.
"""

import argparse
import csv
import io
import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path
from xml.sax.saxutils import escape

from portal.works.formats.spreadsheet import read_works_file
from tests.support.workbooks import build_ods, build_xlsx, ods_sheet
from tools.datasets import TEST_DATA

FORMATS = ("cp932", "shift_jis", "euc_jp", "xlsx", "ods")


@dataclass
class FormatResult:
    """The totals for one format. ``works`` holds catalogue URLs, which co-productions share."""

    lists: int = 0
    rows: int = 0
    altered_rows: int = 0
    works: set[str] = field(default_factory=set)
    failures: list[str] = field(default_factory=list)


def _write_csv(rows: Sequence[Sequence[str]]) -> str:
    out = io.StringIO(newline="")
    csv.writer(out).writerows(rows)
    return out.getvalue()


def _encode(text: str, encoding: str) -> bytes:
    return b"".join(char.encode(encoding, "ignore") or "〓".encode(encoding) for char in text)


def _restrict(text: str, encoding: str) -> str:
    """Return *text* as it reads after being saved. Shift_JIS is read as its Windows variant."""
    return _encode(text, encoding).decode("cp932" if encoding == "shift_jis" else encoding)


def _as_typed_cell(text: str) -> object:
    if re.fullmatch(r"\d{4}-\d\d-\d\d", text):
        return date.fromisoformat(text)
    return int(text) if re.fullmatch(r"[1-9][0-9]{0,8}", text) else text


def _save(rows: list[list[str]], kind: str) -> tuple[bytes, list[list[str]]]:
    """Return the file, and the cells that it can hold."""
    if kind == "xlsx":
        return build_xlsx([[_as_typed_cell(cell) for cell in row] for row in rows]), rows
    if kind == "ods":
        return build_ods(ods_sheet(*[[escape(cell) for cell in row] for row in rows])), rows
    data = _encode(_write_csv(rows), kind)
    return data, [[cell if cell.isascii() else _restrict(cell, kind) for cell in row] for row in rows]


def check_format(catalogue: Path, kind: str) -> FormatResult:
    """Save each list as *kind*, and compare its works and notices with those of the same cells in UTF-8."""
    result = FormatResult()
    for path in sorted(catalogue.glob("works/*.csv")):
        with path.open(encoding="utf-8-sig", newline="") as file:
            rows = list(csv.reader(file))
        data, saved = _save(rows, kind)
        actual, expected = read_works_file(data), read_works_file(_write_csv(saved).encode())
        if actual.problems or list(actual.rows) != list(expected.rows):
            result.failures.append(f"{path.name}: the works differ")
        if actual.report.doubts != expected.report.doubts:
            result.failures.append(f"{path.name}: {[notice.code for notice in actual.report.notices]}")
        result.lists += 1
        result.rows += len(actual.rows)
        result.altered_rows += sum(row != other for row, other in zip(rows, saved, strict=True))
        result.works |= {work.url for work in actual.rows}
    return result


def main() -> int:
    parser = argparse.ArgumentParser(description="Read a catalogue's lists in other formats.")
    parser.add_argument(
        "catalogue", type=Path, nargs="?", default=TEST_DATA / "catalogue", help="a folder with works/*.csv"
    )
    catalogue = parser.parse_args().catalogue
    if not any(catalogue.glob("works/*.csv")):
        parser.error(f"no works/*.csv in {catalogue}; see RENSHO_TEST_DATA in docs/testing.md")
    failed = False
    for kind in FORMATS:
        result = check_format(catalogue, kind)
        print(
            f"{kind}: {result.lists} lists, {result.rows} rows ({result.altered_rows} altered on saving), "
            f"{len(result.works)} works, {len(result.failures)} failures",
            *result.failures,
            sep="\n  ",
        )
        failed |= bool(result.failures) or not result.lists
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
