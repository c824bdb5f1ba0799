"""Invalid and malicious files, one defect each, are rejected or reported with the right reason.

A malicious file may be small, so the limits apply to the cost of reading it, including the sandbox process.
"""

import gzip
import os
import re
import struct
import subprocess
import zipfile
import zlib
from pathlib import Path

import pytest

from portal.table_imports.spreadsheets import workbook_reader
from portal.table_imports.spreadsheets.table import ReadError, ReadOptions
from portal.works.formats.spreadsheet import WorksImportOptions, read_works_file
from tests.support.call_counts import count_calls
from tests.support.workbooks import (
    BOOK,
    BOOK_RELS,
    CONTENT_TYPES,
    HEADER_ROW,
    RELS,
    build_ods,
    build_raw_xlsx,
    build_raw_zip,
    ods_sheet,
    xlsx_cell,
    xlsx_rows,
    xlsx_sheet,
)

MAX_MEMORY_KB = 100 << 10
"""In addition to each process's baseline."""
MAX_CALLS = 15_000_000
"""In the calling process; the file of blank lines takes 11 million. The sandbox has its own CPU limit."""

VALID_XLSX = build_raw_xlsx(xlsx_rows(["Title", "Year"], ["A", "2001"], ["B", "2002"]))
FAR_CELL_XLSX = build_raw_xlsx(HEADER_ROW + f'<row r="2">{xlsx_cell("A1048576", "x")}</row>')
ENTITY_EXPANSION = '<!DOCTYPE x [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;">]>'
EXTERNAL_ENTITY = '<!DOCTYPE x [<!ENTITY a SYSTEM "file:///etc/hostname">]>'


def patched(data, old, new, count=-1):
    assert old in data
    return data.replace(old, new, count)


def with_sizes(data, size):
    """Set every part's declared uncompressed size, in both the local and the central header."""
    out = bytearray(data)
    for mark, offset in ((b"PK\3\4", 22), (b"PK\1\2", 24)):
        for match in re.finditer(re.escape(mark), data):
            struct.pack_into("<L", out, match.start() + offset, size)
    return bytes(out)


def with_overlapping_parts(data):
    """Point every part of a ZIP file at the offset of the first."""
    out = bytearray(data)
    for match in re.finditer(b"PK\1\2", data):
        struct.pack_into("<L", out, match.start() + 42, 0)
    return bytes(out)


def zip_with_part(text):
    """Build a non-workbook ZIP file with a part of this name."""
    return build_raw_zip({text: "<x/>", "[Content_Types].xml": CONTENT_TYPES})


def with_shared_string(text, cells):
    """Build a workbook whose many cells refer to one shared string."""
    body = "".join(f'<row r="{n}"><c r="A{n}" t="s"><v>0</v></c></row>' for n in range(1, cells))
    links = BOOK_RELS.replace(
        "</R",
        '<Relationship Id="s" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/sharedStrings" '
        'Target="sharedStrings.xml"/></R',
    )
    return build_raw_xlsx(body, extra={"xl/sharedStrings.xml": text, "xl/_rels/workbook.xml.rels": links})


def formula(text):
    return build_raw_xlsx(xlsx_rows(["Title"]) + f'<row r="2"><c r="A2">{text}</c></row>')


REPEATED = '<table:table-cell table:number-columns-repeated="{}" office:value-type="string"><text:p>{}</text:p></table:table-cell>'


def ods_with_repeated_rows(times, text):
    return build_ods(
        ods_sheet(["Title"], [text]).replace(
            "<table:table-row>", f'<table:table-row table:number-rows-repeated="{times}">'
        )
    )


REJECTED_FILES = {
    # other kinds of files
    "nothing": (b"", "empty"),
    "only a BOM": (b"\xef\xbb\xbf\r\n", "empty"),
    "only spaces": (b"  \t \r\n  ", "empty"),
    "only blank cells": (b",,,\n,,,\n", "empty"),
    "only NULs": (b"\0" * 5_000, "empty"),
    "a damaged legacy workbook": (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + b"\0" * 600, "damaged"),
    "PDF": (b"%PDF-1.7\n1 0 obj", "PDF"),
    "PNG": (b"\x89PNG\r\n\x1a\n\0\0", "Images are not supported"),
    "JPEG": (b"\xff\xd8\xff\xe0\0\x10JFIF", "Images are not supported"),
    "GIF": (b"GIF89a\1\0", "Images are not supported"),
    "Web pages": (b"<html><table><tr><td>Title", "Web pages"),
    "web page with its type": (b"\r\n<!DOCTYPE html><title>x", "Web pages"),
    "web page called .xls": ("\ufeff<table border=1><tr><td>題名".encode(), "Web pages"),
    "XML": (b"<?xml version='1.0'?><Workbook/>", "XML"),
    "RTF": (b"{\\rtf1\\ansi Title}", "Word-processor documents"),
    "gzip": (gzip.compress(b"Title\nA\n"), "is compressed"),
    "7-Zip": (b"7z\xbc\xaf\x27\x1c\0\4", "is compressed"),
    "RAR": (b"Rar!\x1a\7\1\0", "is compressed"),
    "binary noise": (bytes((n * n * 31 + n // 7) % 256 for n in range(5_000)), "could not be read"),
    "Word": (zip_with_part("word/document.xml"), "not a workbook"),
    "PowerPoint": (zip_with_part("ppt/presentation.xml"), "not a workbook"),
    "JAR": (build_raw_zip({"META-INF/MANIFEST.MF": "Main-Class: x"}), "not a workbook"),
    "EPUB": (build_raw_zip({"mimetype": "application/epub+zip", "content.opf": "<x/>"}), "not a workbook"),
    "a zipped table": (build_raw_zip({"works.csv": "Title\nA\n"}), "not a workbook"),
    "a zipped workbook": (build_raw_zip({"works.xlsx": VALID_XLSX}), "not a workbook"),
    "binary Excel": (build_raw_zip({"[Content_Types].xml": CONTENT_TYPES, "xl/workbook.bin": "x"}), "xlsb"),
    "OpenDocument text": (build_ods(ods_sheet(["Title"], ["A"]), kind="application/vnd.oasis.opendocument.text"), "not a workbook"),
    # text that cannot be read
    "only a header": (b"Title,Year\n", "no data below"),
    "quotation mark never closed": (b'Title\nA\n"B\nC\n', "line 3 has an unmatched quotation mark"),
    "quotation mark in the middle": (b'Title\nA\n"B" C"D\nD\n', "unmatched quotation mark"),
    "cut in the middle of a character": ("題名\n霧".encode()[:-1], "could not be read"),
    "lone surrogate in UTF-16": (b"\xff\xfeT\0\n\0\0\xd8A\0", "could not be read"),
    "odd length in UTF-16": (b"\xff\xfeT\0\n\0A", "could not be read"),
    "gigantic cell": (b"Title\n" + b"A" * 200_000, "longer than 100,000 characters"),
    "gigantic quoted cell": (b'Title\n"' + b"A\n" * 100_000 + b'"', "quotation mark"),
    "too many rows": (b"Title\n" + b"A\n" * 100_201, "more than 100,000 rows"),
    "too many blank lines": (b"Title\n" + b"\n" * 3_000_000 + b"A\n", "more than 100,000 rows"),
    "too many cells in a line": (b"Title\n" + b"," * 300 + b"A\n", "Line 2 has more than 256 cells"),
    "millions of cells in a line": (b"Title\n" + b"A," * 5_000_000, "Line 2 has more than 256 cells"),
    "one line that is far wider than all others": (b"A," * 250 + b"A\n" + b"A\n" * 50_000, "Line 1 has far more"),
    # damaged workbooks and false metadata
    "only a ZIP signature": (b"PK\x03\x04 and nothing else", "damaged"),
    "an empty ZIP file": (build_raw_zip({}), "not a workbook"),
    **{f"cut off after {part} %": (VALID_XLSX[: len(VALID_XLSX) * part // 100], "damaged") for part in (5, 25, 50, 75, 95, 99)},
    "changed bytes": (patched(VALID_XLSX, VALID_XLSX[-900:-880], b"?" * 20), "damaged"),
    "wrong check sum": (patched(VALID_XLSX, struct.pack("<L", zlib.crc32(BOOK.encode())), b"abcd"), "damaged"),
    "declared sizes too small": (with_sizes(VALID_XLSX, 10), "damaged"),
    "declared sizes too large": (with_sizes(VALID_XLSX, 100_000), "damaged"),
    "declared sizes gigantic": (with_sizes(VALID_XLSX, 0xFFFFFFF0), "uncompressed workbook is larger"),
    "overlapping parts": (with_overlapping_parts(VALID_XLSX), "damaged"),
    "unsupported compression": (build_raw_zip({"[Content_Types].xml": CONTENT_TYPES, "_rels/.rels": RELS, "xl/workbook.xml": BOOK}, zipfile.ZIP_LZMA), "damaged"),
    "encryption flag": (patched(VALID_XLSX, b"PK\1\2\x14\x03\x14\0\0\0", b"PK\1\2\x14\x03\x14\0\1\0"), "password"),
    "too many internal files": (build_raw_xlsx(extra={f"xl/p{n}.xml": "" for n in range(1_100)}), "too many internal files"),
    "two parts of one name": (build_raw_xlsx(extra={"XL/worksheets/sheet1.xml": "<x/>"}), "two with the same name"),
    "no list of sheets": (build_raw_xlsx().replace(b"xl/workbook.xml", b"xl/notabook.xml"), "not a workbook"),
    "a sheet that is not there": (build_raw_xlsx().replace(b"xl/worksheets/sheet1.xml", b"xl/worksheets/sheet2.xml"), "workbook is empty"),
    "XML that does not end": (build_raw_xlsx(sheet_xml="<worksheet><sheetData><row r='1'><c r='A1'><v>1</v>"), "damaged"),
    "a list of sheets that does not end": (build_raw_xlsx(extra={"xl/workbook.xml": BOOK[:-20]}), "damaged"),
    "no content": (build_raw_xlsx(""), "workbook is empty"),
    "blank rows without end": (build_raw_xlsx("<row/>" * 100_200), "workbook is empty"),
    "only a hidden sheet": (build_raw_xlsx(extra={"xl/workbook.xml": BOOK.replace("<sheet ", '<sheet state="hidden" ')}), "workbook is empty"),
    "only a header in a workbook": (build_raw_xlsx(), "no data below"),
    # malicious workbooks
    "macros": (build_raw_xlsx(extra={"xl/vbaProject.bin": b"x"}), "macros"),
    "XLM macro sheet": (build_raw_xlsx(extra={"xl/macrosheets/sheet1.xml": b"x"}), "macros"),
    "a formula that starts a program": (formula("<f>cmd|'/c calc'!A0</f><v>1</v>"), "links"),
    "a far row": (build_raw_xlsx(HEADER_ROW + f'<row r="1048576">{xlsx_cell("A1048576", "x")}</row>'), "below row 100,000"),
    "a far cell in a near row": (FAR_CELL_XLSX, "below row 100,000"),
    "a far column": (build_raw_xlsx(HEADER_ROW + f'<row r="2">{xlsx_cell("XFD2", "x")}</row>'), "beyond column 256"),
    "a far cell, other quotation marks": (build_raw_xlsx(HEADER_ROW + "<row><c\n r = 'XFD1048576' t=\"str\"><v>x</v></c></row>"), "below row"),
    "a far cell, small letters": (build_raw_xlsx(HEADER_ROW + f'<row r="2">{xlsx_cell("xfd1048576", "x")}</row>'), "below row"),
    "a far cell behind a quoted >": (build_raw_xlsx(HEADER_ROW + "<row><c a='>' r='A1048576'><v>1</v></c></row>"), "below row"),
    "a far cell behind a decoy reference": (build_raw_xlsx(HEADER_ROW + """<row><c a=' r="A1"' r='A1048576'><v>1</v></c></row>"""), "below row"),
    "a far cell behind half an attribute": (build_raw_xlsx(HEADER_ROW + "<row><c a r='A1048576'><v>1</v></c></row>"), "damaged"),
    "a far cell whose row number overflows": (build_raw_xlsx(HEADER_ROW + "<row><c r='A4294967297'><v>1</v></c></row>"), "damaged"),
    "a far cell, with a prefix": (build_raw_xlsx(sheet_xml=xlsx_sheet(HEADER_ROW + '<x:row><x:c r="A1048576"><x:v>1</x:v></x:c></x:row>')), "below row"),
    "a far cell behind a long text": (build_raw_xlsx(HEADER_ROW + f'<row r="2">{xlsx_cell("A2", "x" * 1_048_000)}{xlsx_cell("XFD1048576", "x")}</row>'), "below row"),
    "a far cell in UTF-16": (build_raw_xlsx(sheet_xml=xlsx_sheet(f'<row r="2">{xlsx_cell("XFD1048576", "x")}</row>').replace("UTF-8", "UTF-16")), "damaged"),
    "a far cell behind a comment": (build_raw_xlsx(HEADER_ROW + "<!-- <c a=' --><row r='2'><c r='A1048576'><v>1</v></c></row><!-- ' > -->"), "damaged"),
    "a far row of cells without references": (build_raw_xlsx(HEADER_ROW + '<row r="1048576"><c><v>1</v></c></row>'), "below row"),
    "a far row declared long before its cell": (
        build_raw_zip({
            "[Content_Types].xml": CONTENT_TYPES, "_rels/.rels": RELS, "xl/workbook.xml": BOOK, "xl/_rels/workbook.xml.rels": BOOK_RELS,
            "xl/worksheets/sheet1.xml": xlsx_sheet(HEADER_ROW + f'<row r="1048576">{xlsx_cell("A2", "x") * 500}<c><v>1</v></c></row>'),
        }, zipfile.ZIP_STORED),
        "below row",
    ),
    "too many cells without references": (build_raw_xlsx(f"<row>{'<c><v>1</v></c>' * 300}</row>"), "beyond column 256"),
    "two cells far from one another": (build_raw_xlsx(HEADER_ROW + f'<row r="2">{xlsx_cell("IV99999", "x")}</row>'), "mostly empty"),
    "a text without end": (build_raw_xlsx(sheet_xml=xlsx_sheet(HEADER_ROW) + " " * 6_000_000), "damaged"),
    "one long text in many cells": (with_shared_string(f"<sst><si><t>{'A' * 30_000}</t></si></sst>", 20_000), "too large to read"),
    "one long text in many cells, hidden": (with_shared_string(f"<s:sst xmlns:s='x'><s:si ><s:t>{'A' * 30_000}</s:t></s:si></s:sst>", 20_000), "too large to read"),
    "millions of blank texts": (with_shared_string(f"<sst>{'<si/>' * 2_100_000}</sst>", 3), "too large to read"),
    "overlapping merged cells": (
        build_raw_xlsx(sheet_xml=xlsx_sheet(xlsx_rows(["Title", "Year"], ["A", "1"])).replace("</w", '<mergeCells><mergeCell ref="A1:B2"/><mergeCell ref="A1:B2"/></mergeCells></w')),
        "damaged",
    ),
    "an encoding that does not exist": (build_raw_xlsx(extra={"xl/workbook.xml": BOOK.replace("UTF-8", "UTF-88")}), "damaged"),
    "one long text merged over many rows": (
        build_raw_xlsx(sheet_xml=xlsx_sheet(
            xlsx_rows(["Title"], ["A" * 30_000]) + "".join(f'<row r="{n}">{xlsx_cell(f"B{n}", "x")}</row>' for n in range(3, 5_000))
        ).replace("</w", '<mergeCells><mergeCell ref="A2:A5000"/></mergeCells></w')),
        "too large to read",
    ),
    "entity expansion, in the sheet": (build_raw_xlsx(sheet_xml=ENTITY_EXPANSION + '<worksheet><sheetData><row r="1"><c r="A1" t="str"><v>&b;</v></c></row></sheetData></worksheet>'), "damaged"),
    "entity expansion, in the list of sheets": (build_raw_xlsx(extra={"xl/workbook.xml": BOOK.replace("?>", "?>" + ENTITY_EXPANSION, 1)}), "damaged"),
    "external entity": (build_raw_xlsx(extra={"xl/_rels/workbook.xml.rels": BOOK_RELS.replace("?>", "?>" + EXTERNAL_ENTITY, 1)}), "damaged"),
    # OpenDocument
    "OpenDocument without content": (build_ods(ods_sheet()), "workbook is empty"),
    "OpenDocument with macros": (build_ods(ods_sheet(["Title"]), extra={"Basic/Standard/Module1.xml": "x"}), "macros"),
    "OpenDocument with scripts": (build_ods(ods_sheet(["Title"]), extra={"Scripts/python/x.py": "x"}), "macros"),
    "OpenDocument with a password": (build_ods("", extra={"META-INF/manifest.xml": "<manifest:encryption-data/>"}), "password"),
    "OpenDocument that starts a program": (build_ods(ods_sheet(["Title"]).replace("<table:table-row>", '<office:dde-source office:name="x"/><table:table-row>')), "links"),
    "OpenDocument with a row a million times": (ods_with_repeated_rows(1_048_576, "A"), "below row 100,000"),
    "OpenDocument with a long row many times": (ods_with_repeated_rows(50_000, "A" * 5_000), "too large to read"),
    "OpenDocument with a cell 16,384 times": (build_ods(ods_sheet([REPEATED.format(16_384, "A")])), "beyond column 256"),
    "OpenDocument with far too many cells": (ods_with_repeated_rows(50_000, REPEATED.format(255, "A")), "too large to read"),
    "OpenDocument with far too many repeated cells": (
        build_ods(ods_sheet(["Title"]) + ods_sheet(*[[REPEATED.format(250, "A")]] * 16_200)), "too large to read"
    ),
    "OpenDocument that does not end": (build_ods(ods_sheet(["Title"])[:-20]), "damaged"),
    "OpenDocument with entity expansion": (build_raw_zip({"mimetype": "application/vnd.oasis.opendocument.spreadsheet", "content.xml": ENTITY_EXPANSION + "<x>&b;</x>"}), "damaged"),
}  # fmt: skip


@pytest.fixture
def cost(monkeypatch):
    """Return a function that measures a read in kB, sandbox included, and in calls (zero if unsupported)."""
    status = Path("/proc/self/status")
    if not os.access("/proc/self/clear_refs", os.W_OK):  # only Linux reports peak memory
        return lambda read: read() or (0, 0.0)
    monkeypatch.setattr(
        workbook_reader,
        "SANDBOX_BOOTSTRAP",
        workbook_reader.SANDBOX_BOOTSTRAP.replace("sys.exit(main(sys.argv[2]))", "code = main(sys.argv[2])")
        + "; sys.stderr.write(open('/proc/self/status').read()); sys.exit(code)",
    )
    child_peaks = []
    run = subprocess.run

    def run_and_record(*args, **options):
        process = run(*args, **options)
        child_peaks.append(_kilobytes(process.stderr.decode(), "VmHWM") - IDLE_MEMORY_KB)
        return process

    monkeypatch.setattr(workbook_reader.subprocess, "run", run_and_record)

    def measure(read):
        Path("/proc/self/clear_refs").write_text("5")  # reset the peak
        before = _kilobytes(status.read_text(), "VmRSS")
        with count_calls() as calls:
            read()
        return _kilobytes(status.read_text(), "VmHWM") - before + sum(child_peaks), calls.total

    return measure


IDLE_MEMORY_KB = 14_000
"""The memory of a sandbox process that reads nothing."""


def _kilobytes(status, name):
    return int(re.search(rf"{name}:\s+(\d+)", status)[1])


@pytest.mark.integration
@pytest.mark.parametrize("case", REJECTED_FILES)
@pytest.mark.asvs("1.5.1", "5.2.1", "5.2.2", "5.2.3")
def test_bad_file_is_rejected_with_reason_within_resource_limits(case, cost):
    data, reason = REJECTED_FILES[case]

    def read():
        with pytest.raises(ReadError, match=re.escape(reason)) as error:
            read_works_file(data)
        assert error.value.status == 422
        assert "%(" not in str(error.value)

    memory, calls = cost(read)
    assert memory < MAX_MEMORY_KB
    assert calls < MAX_CALLS


@pytest.mark.variation
@pytest.mark.asvs("5.2.1", "15.2.2")
def test_sandbox_limits_contain_workbook_that_evades_size_check(monkeypatch):
    """With the size check disabled, only the child process dies and the caller gets an error message."""
    bootstrap = "from sandbox.main import main; from sandbox.sheet_bounds import SheetExtent; SheetExtent.scan_chunk = lambda *_: None;"
    assert "from sandbox.main import main;" in workbook_reader.SANDBOX_BOOTSTRAP
    monkeypatch.setattr(
        workbook_reader,
        "SANDBOX_BOOTSTRAP",
        workbook_reader.SANDBOX_BOOTSTRAP.replace("from sandbox.main import main;", bootstrap),
    )
    with pytest.raises(ReadError, match="too large to read"):
        read_works_file(build_raw_xlsx(HEADER_ROW + f'<row r="2">{xlsx_cell("CQ1048576", "x")}</row>'))


@pytest.mark.parametrize(
    ("data", "how", "reason"),
    [
        (
            "題名\n霧\n".encode(),
            ReadOptions("euc_jp"),
            "Line 1 contains characters that are not valid in the euc_jp encoding",
        ),
        (
            b"Title\nA\n\xff\n",
            ReadOptions("utf-8"),
            "Line 3 contains characters that are not valid in the utf-8 encoding",
        ),
        (b"Title\nA\n", ReadOptions("nothing"), "Unknown encoding"),
        (b"Title\nA\n", ReadOptions("zlib"), "Unknown encoding"),
        (b"Title\nA\n", ReadOptions("punycode"), "Unknown encoding"),
        (b"Title\nA\n", ReadOptions("xlsx"), "text file, not a workbook"),
        (b"Title\nA\n", ReadOptions("", "ab"), "cannot be used as a separator"),
        (b"Title\nA\n", ReadOptions("", '"'), "cannot be used as a separator"),
        (VALID_XLSX, ReadOptions(sheet="Other"), "“Other” is missing or empty. Available sheets: Works"),
        (VALID_XLSX, ReadOptions(sheet="x" * 1_000_000), "is missing or empty"),
        (VALID_XLSX, ReadOptions("cp932"), "workbook, not a text file"),
    ],
)
def test_read_options_that_do_not_fit_the_file_are_rejected(data, how, reason):
    with pytest.raises(ReadError, match=reason):
        read_works_file(data, options=WorksImportOptions(read_options=how))


# --- rows -----------------------------------------------------------------------------------------

HEADER = "Title,Kind,Year,ISBN,URL,Share,Rights from,Rights until,Territories,Co-owners"
ROW_ERRORS = {
    "no title": (",tv", "Enter a title"),
    "a bell": ("A\x07B", "hidden control characters"),
    "a NUL": ("A\0B", "hidden control characters"),
    "a bidi override": ("gpj.\u202eexe", "hidden control characters"),
    "a bidi isolate": ("A\u2066B", "hidden control characters"),
    "an unprintable title": ("A\U00020000B", "cannot be printed"),
    "an overlong title": ("A" * 501, "500 characters or fewer"),
    "a share above 100%": ("A,,,,,150%", "is not a valid share"),
    "rights that end before they begin": ("A,,,,,,2020,2019", "cannot be before the start date"),
    "an unknown country": ("A,,,,,,,,Atlantis", "recognise the country"),
    "co-owners with more than 100%": ("A,,,,,,,,,B [60%] | C [60%]", "more than 100%"),
    "more cells than columns": ("A,,,,,,,,,,more", "too many cells"),
}


@pytest.mark.parametrize("case", ROW_ERRORS)
def test_invalid_row_is_reported_with_reason_and_other_rows_are_read(case):
    row, reason = ROW_ERRORS[case]
    result = read_works_file(f"{HEADER}\nGood\n{row}\nGood too\n".encode())
    assert [work.title for work in result.rows] == ["Good", "Good too"]
    assert [problem.line for problem in result.problems] == [3]
    assert reason in str(result.problems[0].message)


CELL_WARNINGS = {
    "an unknown kind": ("A,unheard of", "don’t recognise the type"),
    "a month too many": ("A,,2001-13", "not a valid date"),
    "a day too many": ("A,,2001-02-29", "not a valid date"),
    "an invalid year": ("A,,20x1", "is not a valid date"),
    "a wrong check digit": ("A,,,9784088725094", "check"),
    "a javascript URL": ("A,,,,javascript:alert(1)", "not a valid URL"),
    "an invalid URL": ("A,,,,catalogue", "not a valid URL"),
}


@pytest.mark.parametrize("case", CELL_WARNINGS)
def test_invalid_optional_cell_warns_with_reason_and_row_is_read(case):
    row, reason = CELL_WARNINGS[case]
    result = read_works_file(f"{HEADER}\nGood\n{row}\nGood too\n".encode())
    assert [work.title for work in result.rows] == ["Good", "A", "Good too"]
    assert [warning.line for warning in result.report.warnings] == [3]
    assert reason in str(result.report.warnings[0].message)
