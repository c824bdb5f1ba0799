"""Workbooks written so that nothing in them can act: every cell is text. Pure."""

from __future__ import annotations

import io
from collections.abc import Iterable, Sequence
from datetime import datetime


def workbook(
    name: str, headings: Sequence[str], rows: Iterable[Sequence[str]], made_at: datetime | None = None
) -> bytes:
    """An XLSX file (ISO/IEC 29500) of one sheet *name*: bold headings that stay in sight, and the rows.

    The same rows and *made_at* give the same bytes; without it the file tells when it was written.
    """
    import xlsxwriter

    out = io.BytesIO()
    options = {"constant_memory": True, "strings_to_formulas": False, "strings_to_urls": False}
    with xlsxwriter.Workbook(out, options) as book:
        if made_at is not None:
            book.set_properties({"created": made_at.replace(tzinfo=None)})
        sheet = book.add_worksheet(name)
        bold = book.add_format({"bold": True})
        sheet.freeze_panes(1, 0)
        for place, heading in enumerate(headings):
            sheet.write_string(0, place, heading, bold)
        for number, row in enumerate(rows, start=1):
            for place, cell in enumerate(row):
                if cell:
                    sheet.write_string(number, place, cell)
    return out.getvalue()
