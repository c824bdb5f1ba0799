"""Build workbooks with hidden and crossed-out rows."""

import io

import xlsxwriter


def build_marked_sheet(headings, rows):
    """Return a workbook. Each of *rows* starts with its mark: "hidden", "struck" or ""."""
    output = io.BytesIO()
    with xlsxwriter.Workbook(output, {"in_memory": True, "strings_to_urls": False}) as book:
        sheet, struck = book.add_worksheet(), book.add_format({"font_strikeout": True})
        sheet.write_row(0, 0, headings)
        for index, (mark, *cells) in enumerate(rows, 1):
            sheet.write_row(index, 0, cells[: len(headings)], struck if mark == "struck" else None)
            sheet.set_row(index, options={"hidden": mark == "hidden"})
    return output.getvalue()
