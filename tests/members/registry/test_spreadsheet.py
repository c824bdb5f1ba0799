"""Parsing member tables: accepted formats, and errors with their line, column and reason."""

import csv
import io

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.members.registry.columns import MEMBERS_SCHEMA
from portal.members.registry.spreadsheet import read_members_csv
from portal.members.registry.validation import (
    MemberRow,
    get_member_country_codes,
    get_member_row_errors,
    member_row,
)

HEADER = "slug,name_en,name_ja,name_kana,category,country,contact_email\n"
GOOD = "mizuki,Mizuki Music Publishing Inc.,水城音楽出版株式会社,ミズキオンガクシュッパン,music,JP,aya@mizuki.example\n"


def list_problem_locations(data: str | bytes) -> list[str]:
    return [
        problem.where
        for problem in read_members_csv(data.encode() if isinstance(data, str) else data).problems
    ]


def test_plain_member_csv_is_parsed():
    parsed = read_members_csv((HEADER + GOOD).encode())
    assert parsed.problems == ()
    assert parsed.lines == (2,)
    row = parsed.rows[0]
    assert row.names == {"en": "Mizuki Music Publishing Inc.", "ja": "水城音楽出版株式会社"}
    assert (row.slug, row.reading, row.category, row.country, row.weight) == (
        "mizuki",
        "ミズキオンガクシュッパン",
        "music",
        "JP",
        1,
    )


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp932"])
@pytest.mark.parametrize("delimiter", [",", "\t", ";"])
@pytest.mark.parametrize("line_ending", ["\n", "\r\n"])
def test_member_csv_is_parsed_in_any_encoding_delimiter_and_line_ending(encoding, delimiter, line_ending):
    buffer = io.StringIO(newline="")
    writer = csv.writer(buffer, delimiter=delimiter, lineterminator=line_ending)
    writer.writerow(["会員コード", "英語名", "会社名", "フリガナ", "業種", "国コード", "メールアドレス"])
    writer.writerow(["takahashi", "Takahashi, Inc.", "高橋映像株式会社", "ﾀｶﾊｼｴｲｿﾞｳ", "animation", "jp", ""])
    parsed = read_members_csv(buffer.getvalue().encode(encoding))
    assert parsed.problems == ()
    (row,) = parsed.rows
    assert row.names == {"en": "Takahashi, Inc.", "ja": "高橋映像株式会社"}
    assert (row.reading, row.country) == ("タカハシエイゾウ", "JP")


@pytest.mark.integration
def test_every_heading_synonym_maps_to_its_column():
    values = {"country": "JP", "kind": "company", "contact_email": "a@a.example", "name_ja": "楓"}
    values["copied"] = "b@a.example"
    synonyms = {field.key: (*field.synonyms, *field.weak_synonyms) for field in MEMBERS_SCHEMA.fields}
    for column, headings in synonyms.items():
        for heading in headings:
            name = "" if column in {"name_en", "name_ja"} else ",name_en"
            value = values.get(column, "x")
            parsed = read_members_csv(f"{heading.upper()}{name}\n{value}{',X' if name else ''}\n".encode())
            assert parsed.columns[0] == column or heading in synonyms["name_en"], heading


def test_non_bmp_and_variant_kanji_are_preserved_in_member_names():
    data = (
        HEADER
        + "y,Yoshida,𠮷田アニメーション合同会社,ヨシダ,animation,JP,\nt,T,髙橋﨑株式会社,タカハシ,film,JP,\n"
    )
    parsed = read_members_csv(data.encode())
    assert [row.names["ja"] for row in parsed.rows] == ["𠮷田アニメーション合同会社", "髙橋﨑株式会社"]


@pytest.mark.parametrize(
    ("rows", "where"),
    [
        (",,,,music,JP,\n", []),  # Not a blank line, because it has a category.
        ("a,#REF!,甲社,コウシャ,music,JP,\n", ["line 2, column name_en"]),
        ("a,-,なし,,music,JP,\n", ["line 2, column name_en"]),
        ("a,A Inc.,,,music,JP,\nb,同上,,,music,JP,\n", ["line 3, column name_en"]),
        ("a,Aoba, Inc.,,,music,JP,\n", ["line 2, column name_en"]),
        ("a,A\u202eInc.,,,music,JP,\n", ["line 2, column name_en"]),
        ("a,A Inc.,,,music,JP,,extra\n", ["line 2, column contact_email"]),
        ("a,A Inc.,,,music,JP,\n\na,B Inc.,,,music,JP,\n", ["line 4, column slug"]),
        ("a,A Inc.,,,music,JP,\nb,A Inc.,,,music,JP,\n", ["line 3, column name_en"]),
        (f"a,{'A' * 201},,,music,JP,\n", ["line 2, column name_en"]),
        ('a,"A\nInc.",,,music,JP,\nb,,,,music,JP,\n', ["line 4, column name_en"]),
    ],
)
def test_member_csv_errors_name_line_and_column(rows, where):
    locations = list_problem_locations(HEADER + rows)
    assert locations == (where or ["line 2, column name_en"])


@pytest.mark.parametrize(
    ("data", "where"),
    [
        (b"", "line 1"),
        (b"\n\n", "line 1"),
        (b"what,ever\n1,2\n", "line 1"),
        (b"\x89PNG\r\n\x1a\n\x00\x00", "line 1"),
        (b"\xff\xff\xff", "line 1"),
        ((HEADER + 'a,"A Inc.,,,music,JP,\n').encode(), "line 2"),
        (b"x" * (5 << 20), "line 1"),
        (("name_en\n" + "A\n" * 10_002).encode(), "line 10002"),
    ],
)
def test_unreadable_member_file_gives_one_error_and_no_rows(data, where):
    parsed = read_members_csv(data)
    assert [problem.where for problem in parsed.problems] == [where]
    assert parsed.rows == ()


def test_corporate_number_and_lei_check_digits_are_validated():
    good = member_row(
        {
            "name_en": "A",
            "category": "x",
            "corporate_number": "5-8356-7825-6246",
            "lei": "213800KUD8LAJWSQ9D15",
        }
    )
    assert get_member_row_errors(good) == ()
    bad = member_row(
        {"name_en": "A", "category": "x", "corporate_number": "4835678256246", "lei": "213800KUD8LXJWSQ9D15"}
    )
    assert [problem.where for problem in get_member_row_errors(bad)] == ["corporate_number", "lei"]


def test_grouped_corporate_number_and_lei_are_stored_without_separators():
    row = member_row({"corporate_number": "5‐8356−7825 6246", "lei": "2138 00ku-d8la JWSQ 9D15"})
    assert (row.corporate_number, row.lei) == ("5835678256246", "213800KUD8LAJWSQ9D15")


def test_overlong_identifiers_with_valid_check_digits_are_rejected():
    row = MemberRow({"en": "A"}, corporate_number="5-8356-7825-6246", lei="00213800KUD8LAJWSQ9D15")
    assert [problem.where for problem in get_member_row_errors(row)] == ["corporate_number", "lei"]


@pytest.mark.parametrize(
    ("text", "weight"),
    [("", 1), ("3", 3), ("１２", 12), ("2口", 2), ("4.0", 4), ("2E+00", 2), ('"1,200"', 1200)],
)
def test_member_weight_is_parsed_from_common_number_formats(text, weight):
    assert read_members_csv(f"name_en,category,weight\nA,x,{text}\n".encode()).rows[0].weight == weight


@pytest.mark.parametrize("text", ["0", "-1", "1.5", "many", "なし", "-", "1.000", "#N/A", "99999999"])
def test_invalid_member_weight_is_rejected(text):
    assert list_problem_locations(f"name_en,category,weight\nA,x,{text}\n") == ["line 2, column weight"]


def test_unknown_columns_are_reported_as_ignored():
    assert read_members_csv(b"name_en,category,works,memo\nA,x,9,y\n").ignored == ("works", "memo")


@given(st.binary(max_size=300))
def test_member_csv_parser_does_not_raise_for_arbitrary_bytes(data):
    parsed = read_members_csv(data)
    assert len(parsed.rows) == len(parsed.lines)


@given(st.text(max_size=200))
def test_member_csv_parser_returns_only_valid_rows_for_arbitrary_text(text):
    parsed = read_members_csv((HEADER + text).encode("utf-8", "surrogatepass"))
    assert len(parsed.rows) == len(parsed.lines)
    for row in parsed.rows:
        assert get_member_row_errors(row, require_reading=False) == ()


def test_country_codes_exclude_regions_and_language_codes():
    assert {"JP", "US", "FR", "GB", "KR", "TW"} <= get_member_country_codes()
    assert not {"EU", "UN", "ZZ", "JA", "EN"} & get_member_country_codes()


@pytest.mark.shared("catalogue")
def test_shared_member_catalogue_is_parsed_without_errors(shared_data):
    parsed = read_members_csv((shared_data / "catalogue" / "members.csv").read_bytes())
    assert parsed.problems == ()
    assert len(parsed.rows) == 36
    assert parsed.ignored == ("works",)
    assert all(row.reading and row.names["ja"] and row.names["en"] for row in parsed.rows)


@pytest.mark.parametrize(("heading", "title"), [("役職", "課長"), ("内線", None)])
def test_contact_below_a_group_heading_gets_nothing_of_the_president(heading, title):
    table = (
        f"会社名,代表者,,連絡担当者,,,\n,役職,氏名,部署,{heading},氏名,E-mail\n"
        "株式会社青葉出版,代表取締役,青葉 一郎,法務部,課長,佐藤 花子,sato@aoba.example\n"
    )
    (row,) = read_members_csv(table.encode()).rows
    assert (row.contact_name, row.contact_title, row.contact_email) == (
        "佐藤 花子",
        title,
        "sato@aoba.example",
    )
