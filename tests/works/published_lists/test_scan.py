"""Scanning a published list in each format, and its limits."""

import gzip
import io
import json
import runpy
import sys
import zipfile

import duckdb
import pytest

from portal.table_imports.spreadsheets.reader import open_table
from portal.table_imports.spreadsheets.table import ReadError
from portal.works.fields.work import WorkRow
from portal.works.published_lists import files, scan, sources
from tests.support.workbooks import build_xlsx

VIDEO = "aB-cdefghiQ"
WORKS = [WorkRow("塩の道", creators=("星野 葵",), url=f"https://youtu.be/{VIDEO}")]
TOP = b"ytid,note\n" + b"zZ-cdefghiQ,x\n" * 20
CSV = TOP + b"aB-cdefghiQ,y\n"


def build_zip(members):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in members.items():
            archive.writestr(name, data)
    return buffer.getvalue()


@pytest.fixture
def check(tmp_path, monkeypatch):
    """Scan files with these contents. Text over 200 bytes takes the path of a large file."""
    monkeypatch.setattr(sources, "_HEAD_BYTES", 200)
    monkeypatch.setattr(scan, "_TOP_LINES", 2)

    def run(*contents, **options):
        paths = [tmp_path / f"it's [{number}]*" for number in range(len(contents))]
        for path, data in zip(paths, contents, strict=True):
            path.write_bytes(data)
        return scan.scan_list(paths, WORKS, **options)

    return run


FORMATS = {
    "csv": ([CSV], 21, 22),
    "byte order mark": ([b"\xef\xbb\xbf" + CSV.replace(b"\n", b"\r\n")], 21, 22),
    "blank lines above": ([b"\n\n" + CSV], 21, 24),
    "gzip tsv": ([gzip.compress(CSV.replace(b",", b"\t"))], 21, 22),
    "shards": ([TOP, b"ytid,note\n", files.zstd.compress(CSV)], 41, 43),
    "zip": ([build_zip({"b.gz": gzip.compress(CSV), "a": TOP, "README.txt": "About"})], 41, 43),
    "stray quotes": ([TOP + b'zZ-cdefghiQ,"a" b\naB-cdefghiQ\n'], 22, 23),
    "unquoted tsv": ([(TOP + b'zZ-cdefghiQ,"a\naB-cdefghiQ,b"\n').replace(b",", b"\t")], 22, 23),
    "head ends in a cell": ([TOP[:66] + b'aB-cdefghiQ,"' + b"text\n" * 60 + b'"\n'], 5, 6),
    "values": ([b"# IDs, sorted\n\n" + b"zZ-cdefghiQ\n" * 20 + VIDEO.encode()], 21, 23),
    "file names": (["Holt, Mira - Tide.epub\n星野 葵 - 塩の道.epub\n".encode()], 2, 2),
    "links": ([b"https://a.example/title\nhttps://youtu.be/aB-cdefghiQ\n"], 2, 2),
    "marked json": ([b'\xef\xbb\xbf{"ytid": "aB-cdefghiQ"}'], 1, 1),
    "marked json array": ([b'\xef\xbb\xbf[{"ytid": "aB-cdefghiQ"}]'], 1, 1),
    "wrapped heading": ([CSV.replace(b"note", b'"a\nnote"')], 21, 23),
    "wrapped heading, crlf": ([CSV.replace(b"note", b'"a\nnote"').replace(b"\n", b"\r\n")], 21, 23),
    "inch mark": ([TOP + b'aB-cdefghiQ,"Quay 12" Series"\n'], 21, 22),
    "named authors": ([json.dumps({"title": "塩の道", "authors": [{"name": "星野葵"}]}).encode()], 1, 1),
    "nul": ([json.dumps({"title": "塩の道\0", "authors": ["星野葵\0"]}).encode()], 1, 1),
    "legacy": (["作品名,姓,名\n塩の道,星野,葵\n".encode("cp932")], 1, 2),
    "utf-16": ([CSV.decode().encode("utf-16")], 21, 22),
    "json shards": ([b'{"a": 1, "m": {"ytid": "zZ-cdefghiQ"}}\n', b'{"m": {"ytid": "aB-cdefghiQ"}}'], 2, 2),
    "json array": ([json.dumps([{'it\'s "a/b"; --': [f"https://youtu.be/{VIDEO}"]}]).encode()], 1, 1),
}


@pytest.mark.parametrize(("contents", "row_count", "line"), FORMATS.values(), ids=FORMATS)
def test_list_is_read_as_published(check, contents, row_count, line):
    result = check(*contents)
    assert (result.row_count, result.matches[0].line) == (row_count, line)


def test_parquet_with_nested_columns_is_sampled_and_scanned(check, tmp_path):
    path = tmp_path / "list.parquet"
    with duckdb.connect() as connection:
        query = (
            """SELECT 7 AS "it's; --", {title: '塩の道'} AS meta, ['森川 凛', '星野 葵'] AS artist_names"""
        )
        connection.sql(query).write_parquet(str(path))
    sample = scan.sample_list([path])
    assert sample.headings == ["it's; --", "meta.title", "artist_names"]
    assert sample.columns == {1: "title", 2: "creators"}
    assert check(path.read_bytes()).matches[0].creators == "森川 凛; 星野 葵"


@pytest.mark.integration
def test_workbook_is_not_taken_for_an_archive(check):
    assert check(build_xlsx([["Title", "Author"], ["塩の道", "星野葵"]])).matches[0].line == 2


def test_only_chosen_columns_are_compared(check):
    data = b"ytid,next\naB-cdefghiQ,zZ-cdefghiQ\n"
    result = check(data, columns={1: "youtube"})
    assert (result.matches, result.kinds) == ({}, {"youtube"})
    assert str(result.notices[1].message) == "These columns were not compared: 1 (ytid)."
    with pytest.raises(ReadError, match="do not fit"):
        check(data, columns={2: "youtube"})


def test_occasional_dash_does_not_make_creators_comparable(check):
    assert check(b"title,year\nSalt - The Return,2003\n" + b"Tide,2001\n" * 9).kinds == {"year"}


def test_skipped_files_and_uneven_rows_are_reported(check):
    result = check(build_zip({"a": CSV + b"1,2,3\n", "README": "About"}))
    assert {notice.code for notice in result.notices} >= {
        "skipped-files",
        "uneven-rows",
        "invalid-identifiers",
    }


def test_long_description_is_read_in_a_list_and_named_in_an_import(check, monkeypatch):
    monkeypatch.undo()
    data = CSV + b"zZ-cdefghiQ," + b"long " * 60_000
    assert check(data).row_count == 22
    with pytest.raises(ReadError, match="Line 23 is longer than"):
        open_table(data, max_rows=100)


@pytest.mark.parametrize(
    ("contents", "message"),
    [
        ([b"ytid,note\n"], "empty"),
        ([b"identifier,n\n123:4,1\n"], "Nothing in this list"),
        ([b"ytid,n\n" + b"123:4,1\n" * 6 + b"aB-cdefghiQ,1\n"], "Nothing in this list"),
        ([b"PAR1 cut short"], "could not be read"),
        ([b'{"ytid": "aB-cdefghiQ"}\n{"yt'], "could not be read"),
        ([gzip.compress(CSV)[:-9]], "incomplete"),
        ([files.zstd.compress(CSV)[:-4]], "incomplete"),
        ([TOP + b'"open,1\naB-cdefghiQ,y\n'], "line 22"),
        ([CSV, b"note,ytid\nx,aB-cdefghiQ\n"], "same columns"),
        ([CSV, CSV], "2,000,000,000 rows"),
        ([CSV] * 3, "10,000 files"),
        ([CSV * 9], "64 GB"),
        ([gzip.compress(CSV * 9)], "64 GB"),
        ([build_zip({"a": CSV * 9})], "64 GB"),
    ],
    ids=range(14),
)
def test_unusable_list_is_rejected(check, monkeypatch, contents, message):
    monkeypatch.setattr(files, "_MAX_BYTES", 2_000)
    monkeypatch.setattr(files, "_MAX_FILES", 2)
    monkeypatch.setattr(scan, "_MAX_ROWS", 30)
    monkeypatch.setattr(scan, "_MAX_UNUSABLE_ROWS", 5)
    with pytest.raises(ReadError, match=message):
        check(*contents)


def test_python_without_zstandard_rejects_only_that_format(monkeypatch, tmp_path):
    (tmp_path / "plain").write_bytes(CSV)
    (tmp_path / "packed").write_bytes(files.zstd.compress(CSV))
    monkeypatch.delattr("compression.zstd")
    monkeypatch.setitem(sys.modules, "compression.zstd", None)
    expand = runpy.run_path(files.__file__)["ExpandedFiles"]
    tables = iter(expand([tmp_path / "plain", tmp_path / "packed"], tmp_path))
    assert next(tables).read_bytes() == CSV
    with pytest.raises(ReadError, match="lacks Zstandard"):
        next(tables)


def test_database_cannot_read_other_files_or_change_its_limits(tmp_path):
    for name in ("list", "other"):
        (tmp_path / name).write_bytes(CSV)
    with scan._connect([tmp_path / "list"]) as (connection, _files):
        with pytest.raises(duckdb.PermissionException):
            connection.execute("FROM read_csv(?)", [str(tmp_path / "other")])
        with pytest.raises(duckdb.InvalidInputException, match="locked"):
            connection.execute("SET memory_limit = '1GB'")


@pytest.mark.parametrize("top", [TOP, b"ytid,note\n"], ids=["large", "small"])
@pytest.mark.parametrize(("note", "is_joined"), [(b'"a\naB-cdefghiQ,b"', True), (b'"a\nb"', False)])
def test_rows_joined_by_stray_quotes_are_reported(check, top, note, is_joined):
    result = check(TOP, top + b"zZ-cdefghiQ," + note + b"\n")
    assert ("joined-rows" in {notice.code for notice in result.notices}) is is_joined


def test_parquet_list_of_named_authors_is_read(check, tmp_path):
    path = tmp_path / "list.parquet"
    with duckdb.connect() as connection:
        connection.sql("SELECT '塩の道' AS title, [{id: 3, name: '星野 葵'}] AS authors").write_parquet(
            str(path)
        )
    assert check(path.read_bytes()).matches[0].creators == "星野 葵"
