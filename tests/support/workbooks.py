"""Build test workbooks: valid ones with xlsxwriter, and malformed or malicious ones from raw parts."""

import io
import zipfile
from collections.abc import Callable, Iterable, Sequence

import xlsxwriter

CONTENT_TYPES = (
    '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>'
    '<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types">'
    '<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>'
    '<Default Extension="xml" ContentType="application/xml"/>'
    '<Override PartName="/xl/workbook.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.sheet.main+xml"/>'
    '<Override PartName="/xl/worksheets/sheet1.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.worksheet+xml"/>'
    "</Types>"
)
RELS = (
    '<?xml version="1.0" encoding="UTF-8"?><Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">'
    '<Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument" Target="xl/workbook.xml"/></Relationships>'
)
BOOK = (
    '<?xml version="1.0" encoding="UTF-8"?><workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" '
    'xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships">'
    '<sheets><sheet name="Works" sheetId="1" r:id="rId1"/></sheets></workbook>'
)
BOOK_RELS = (
    '<?xml version="1.0" encoding="UTF-8"?><Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">'
    '<Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet" Target="worksheets/sheet1.xml"/></Relationships>'
)


def xlsx_cell(reference: str, text: str) -> str:
    return f'<c r="{reference}" t="inlineStr"><is><t>{text}</t></is></c>'


def xlsx_sheet(rows: str) -> str:
    return (
        '<?xml version="1.0" encoding="UTF-8"?><worksheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main">'
        f"<sheetData>{rows}</sheetData></worksheet>"
    )


HEADER_ROW = f'<row r="1">{xlsx_cell("A1", "Title")}</row>'


def build_raw_xlsx(
    rows: str = HEADER_ROW, *, extra: dict[str, bytes | str] | None = None, sheet_xml: str | None = None
) -> bytes:
    """Build a minimal workbook from these XML rows and *extra* parts."""
    return build_raw_zip(
        {
            "[Content_Types].xml": CONTENT_TYPES,
            "_rels/.rels": RELS,
            "xl/workbook.xml": BOOK,
            "xl/_rels/workbook.xml.rels": BOOK_RELS,
            "xl/worksheets/sheet1.xml": xlsx_sheet(rows) if sheet_xml is None else sheet_xml,
            **(extra or {}),
        }
    )


def build_xlsx(*sheets: list[list[object]], hidden: tuple[int, ...] = ()) -> bytes:
    """Build a workbook as a spreadsheet program would write it."""
    out = io.BytesIO()
    with xlsxwriter.Workbook(out, {"in_memory": True, "default_date_format": "yyyy-mm-dd"}) as book:
        worksheets = [book.add_worksheet() for _ in sheets]
        for number, (sheet, rows) in enumerate(zip(worksheets, sheets, strict=True)):
            for r, row in enumerate(rows):
                for c, value in enumerate(row):
                    sheet.write(r, c, value)
            if number in hidden:
                sheet.hide()
        visible = next(n for n in range(len(sheets)) if n not in hidden)
        worksheets[visible].activate()
        worksheets[visible].set_first_sheet()
    return out.getvalue()


def xlsx_rows(*rows: list[str]) -> str:
    """Return the XML of XLSX rows that contain only text cells."""
    return "".join(
        f'<row r="{r}">'
        + "".join(xlsx_cell(f"{chr(65 + c)}{r}", text) for c, text in enumerate(texts))
        + "</row>"
        for r, texts in enumerate(rows, start=1)
    )


def build_raw_zip(parts: dict[str, bytes | str], method: int = zipfile.ZIP_DEFLATED) -> bytes:
    """Build a ZIP archive of arbitrary parts."""
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", method) as archive:
        for name, content in parts.items():
            archive.writestr(name, content)
    return out.getvalue()


NAMESPACES = " ".join(
    f'xmlns:{prefix}="urn:oasis:names:tc:opendocument:xmlns:{name}:1.0"'
    for prefix, name in {
        "office": "office", "table": "table", "text": "text", "style": "style", "draw": "drawing",
    }.items()
)  # fmt: skip
ODS = "application/vnd.oasis.opendocument.spreadsheet"


def build_ods(
    *sheets: str, styles: str = "", extra: dict[str, bytes | str] | None = None, kind: str = ODS
) -> bytes:
    """Build an OpenDocument spreadsheet from these XML sheets (see `ods_sheet`)."""
    content = (
        f'<?xml version="1.0" encoding="UTF-8"?><office:document-content {NAMESPACES}>'
        f"<office:automatic-styles>{styles}</office:automatic-styles><office:body><office:spreadsheet>"
        f"{''.join(sheets)}</office:spreadsheet></office:body></office:document-content>"
    )
    return build_raw_zip({"mimetype": kind, "content.xml": content, **(extra or {})})


def ods_sheet(*rows: list[str], name: str = "Works", about: str = "") -> str:
    """Return an OpenDocument sheet's XML. Text that starts with ``<table:`` is used as raw cell XML.

    *about* holds further XML attributes for the table element.
    """
    return (
        f'<table:table table:name="{name}" {about}>'
        + "".join(f"<table:table-row>{''.join(map(ods_cell, texts))}</table:table-row>" for texts in rows)
        + "</table:table>"
    )


def ods_cell(text: str) -> str:
    if text.startswith("<table:"):
        return text
    return f'<table:table-cell office:value-type="string"><text:p>{text}</text:p></table:table-cell>'


def build_workbook(write: Callable[[xlsxwriter.Workbook], object], **options: object) -> bytes:
    """Return an XLSX workbook that *write* fills."""
    out = io.BytesIO()
    with xlsxwriter.Workbook(out, {"in_memory": True, **options}) as book:
        write(book)
    return out.getvalue()


def build_marked_sheet(headings: Sequence[str], rows: Iterable[Sequence[object]]) -> bytes:
    """Return a workbook. Each of *rows* starts with its mark: "hidden", "struck" or ""."""

    def write(book: xlsxwriter.Workbook) -> None:
        sheet, struck = book.add_worksheet(), book.add_format({"font_strikeout": True})
        sheet.write_row(0, 0, headings)
        for index, (mark, *cells) in enumerate(rows, 1):
            sheet.write_row(index, 0, cells[: len(headings)], struck if mark == "struck" else None)
            sheet.set_row(index, options={"hidden": mark == "hidden"})

    return build_workbook(write, strings_to_urls=False)


def build_hidden_columns(*sheets: tuple[int | None, Iterable[Sequence[object]]]) -> bytes:
    """Return a workbook. Each of *sheets* is the position of its hidden column, or None, and its rows."""
    output = io.BytesIO()
    with xlsxwriter.Workbook(output, {"in_memory": True, "strings_to_urls": False}) as book:
        for hidden, rows in sheets:
            sheet = book.add_worksheet()
            if hidden is not None:
                sheet.set_column(hidden, hidden, options={"hidden": True})
            for index, cells in enumerate(rows):
                sheet.write_row(index, 0, cells)
    return output.getvalue()
