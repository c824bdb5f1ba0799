"""How far the cells of an XLSX sheet reach, told from its XML before anything is built of it.

A reader takes memory for the whole rectangle between the first and the last cell. Every cell must be
seen, however it is written: so what is not written as spreadsheet programs do is read letter by letter.
"""

from __future__ import annotations

import re

from .safe_zip import MAX_COLUMNS, MAX_ROWS, Refused

MAX_CELLS = 4_000_000

_CELL = re.compile(rb'<c r="([A-Z]{1,2})([0-9]{1,6})"')
_ANY = re.compile(rb"<(?:[^\s<>/:]+:)?(row|c)(?=[\s/>])")
_ATTRIBUTE = rb"""\s+[^\s=<>"'/]+\s*=\s*(?:"[^"<]*"|'[^'<]*')"""
_TAG = re.compile(rb"<(?:[^\s<>/:]+:)?(row|c)((?:" + _ATTRIBUTE + rb")*)\s*/?>")
_PLACE = re.compile(rb"(?:" + _ATTRIBUTE + rb""")*?\s+r\s*=\s*(?:"([^"]*)"|'([^']*)')""")
_REFERENCE = re.compile(rb"([A-Za-z]*)([0-9]{1,9})")
_FORMULA = re.compile(rb"<f[\s/>]")
_NO_VALUE = re.compile(
    rb"""<c\b(?![^>]*\st=["']str["'])[^>]*>\s*<f\b(?:[^>]*/>|[^>]*>[^<]*</f>)\s*(?:<v\s*/>|<v>\s*</v>)?\s*</c>"""
)
_OTHER_PROGRAM = re.compile(rb"<f\b[^>]*>[=+@\s]*[\w.]+\|[^<]*!")
"""DDE: ``program|topic!item`` runs a program."""


class Extent:
    """What has been seen of a sheet so far; rows and columns count from 1.

    ``counted``: some cells do not say where they are but stand behind the one before. The whole sheet must
    then be looked at *closely*, from its beginning.
    """

    def __init__(self, *, closely: bool = False) -> None:
        self.closely = closely
        self.rows = self.columns = self.cells = self.inflated = 0
        self.errors = self.counted = False
        self._formulas = self._without_value = 0
        self._row = self._column = 0

    def look(self, text: bytes) -> None:
        """Look at a piece that ends before a tag. Raises `Refused` once the sheet reaches too far."""
        self.inflated += len(text)
        if b"<f" in text:
            if _OTHER_PROGRAM.search(text):
                raise Refused("links")
            self._formulas += len(_FORMULA.findall(text))
            self._without_value += len(_NO_VALUE.findall(text))
        self.errors = self.errors or b't="e"' in text
        cells = _CELL.findall(text)
        # The tags may have a prefix, <x:c …>; and each <c must be one of the cells that were found.
        if self.closely or b":c" in text or len(cells) != text.count(b"<c"):
            self._look_closely(text)
        elif cells:
            letters, digits = zip(*cells, strict=True)
            self._reach(max(map(int, set(digits))), max(map(_number, set(letters))))
            self.cells += len(cells)
        if self.cells > MAX_CELLS:
            raise Refused("memory")

    def finish(self) -> None:
        """The sheet has ended: whether it is worth its rectangle, and its formulas were ever worked out."""
        if self._formulas and self._formulas == self._without_value:
            raise Refused("formulas")
        check_area(self.rows, self.columns, self.cells)

    def _look_closely(self, text: bytes) -> None:
        tags = list(_TAG.finditer(text))
        if len(tags) != len(_ANY.findall(text)):
            raise Refused("damaged")
        for tag in tags:
            place = _PLACE.match(tag[2])
            said = _REFERENCE.fullmatch(place[1] or place[2] or b"") if place else None
            if place and not said:
                raise Refused("damaged")
            if tag[1] == b"row":
                self._row = int(said[2]) if said else self._row + 1
                self._column = 0
                continue
            self.cells += 1
            self.counted = self.counted or not said
            self._column = _number(said[1]) if said else self._column + 1
            self._reach(int(said[2]) if said else self._row, self._column)

    def _reach(self, row: int, column: int) -> None:
        self.rows, self.columns = max(self.rows, row), max(self.columns, column)
        if self.rows > MAX_ROWS:
            raise Refused("rows", most=MAX_ROWS - 100)
        if self.columns > MAX_COLUMNS:
            raise Refused("columns", most=MAX_COLUMNS)


def _number(letters: bytes) -> int:
    number = 0
    for char in letters[:4].upper():
        number = number * 26 + char - 64
    return number


def check_area(rows: int, columns: int, cells: int) -> None:
    """Refuse a rectangle that is almost empty, which would take memory for nothing."""
    if rows * columns > 2_000_000 + 10 * cells:
        raise Refused("sparse", rows=rows, columns=columns)
