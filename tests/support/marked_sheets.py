"""Build workbooks with hidden and crossed-out rows, or hidden columns."""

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


def build_hidden_columns(*sheets):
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
