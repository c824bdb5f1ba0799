"""Build a workbook of works."""

import io

import xlsxwriter


def build_workbook(write, **options):
    """Return an XLSX workbook that *write* fills."""
    out = io.BytesIO()
    with xlsxwriter.Workbook(out, {"in_memory": True, **options}) as book:
        write(book)
    return out.getvalue()
