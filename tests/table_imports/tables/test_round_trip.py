"""Random works lists in random layouts are read back unchanged, or with a notice that names the cause."""

import csv
import io
from dataclasses import dataclass, replace

import pytest
import xlsxwriter
from hypothesis import Phase, event, given, settings
from hypothesis import strategies as st

from portal.table_imports.tables.choices import ImportChoices
from portal.works.fields.schema import WORKS_SCHEMA
from portal.works.formats.spreadsheet import read_works_file
from tests.support.table_imports import read_table
from tests.support.tiers import SOAK

pytestmark = pytest.mark.integration

PLAIN_TITLES = [
    "Total Recall",
    "1917",
    "Work",
    "Name",
    "N/A",
    "Rain, Again",
    'The "Blue" Hour',
    "Ebb; Flow",
    "Oak",
]
JAPANESE_TITLES = ["風の坂道", "夜明けのバス", "海辺の図書館", "ソラとクモ", "合計の謎", "十二月"]
WESTERN_TITLES = ["L’été à Noël", "Über den Fluß", "Mañana", "Sailor’s Café"]
KOREAN_TITLES = ["바람의 언덕", "새벽 버스", "바닷가 도서관"]
CHINESE_TITLES = ["风中的山坡", "黎明的汽车", "海边图书馆"]
ALL_TITLES = JAPANESE_TITLES + WESTERN_TITLES + KOREAN_TITLES + CHINESE_TITLES
TITLES_BY_ENCODING = {
    **dict.fromkeys(["utf-8", "utf-8-sig", "utf-16"], ALL_TITLES),
    **dict.fromkeys(["cp932", "euc_jp", "iso2022_jp"], JAPANESE_TITLES),
    **dict.fromkeys(["cp1252", "mac_roman"], WESTERN_TITLES),
    "cp949": KOREAN_TITLES,
    "gbk": CHINESE_TITLES,
}
ENGLISH = (
    {"title": "Title", "kind": "Type", "published": "Year", "": "Shelf"},
    ["Our catalogue", "Sent in May, 2026"],
    ["Total: 9 works", "Page 1 of 1", "* Provisional list"],
)
JAPANESE = (
    {"title": "作品名", "kind": "種別", "published": "公開年", "": "棚"},
    ["作品目録", "2026年5月現在"],
    ["合計 9件", "※暫定版", "以上"],
)
NO_SHRINKING = (Phase.explicit, Phase.generate)


@dataclass
class Layout:
    """The rows to write, without the offset, and the values that must be read back."""

    rows: list[list[str]]
    keys: list[str]
    expected: dict[str, list[str]]
    left: int
    top: int


@st.composite
def layouts(draw, titles):
    headings, captions, footers = draw(
        st.sampled_from([ENGLISH, JAPANESE] if "十二月" in titles else [ENGLISH])
    )
    keys = draw(
        st.permutations(["title", "kind", *draw(st.sampled_from([[], ["published"], ["published", ""]]))])
    )
    record = st.fixed_dictionaries(
        {
            "title": st.sampled_from(titles) | st.sampled_from(PLAIN_TITLES),
            "kind": st.sampled_from(["film", "book"]),
            "published": st.sampled_from(["", "1999", "2021"]),
            "": st.sampled_from(["", "upper", "lower"]),
        }
    )
    records = draw(st.lists(record, min_size=1, max_size=30))
    header = [headings[key] for key in keys]
    body = [[record[key] for key in keys] for record in records]
    for extra in draw(st.lists(st.sampled_from([header, []]), max_size=2)):
        body.insert(draw(st.integers(1, len(body))), extra)
    above, below = (
        [[text] if text else [] for text in draw(st.lists(st.sampled_from([*texts, ""]), unique=True))]
        for texts in (captions, footers)
    )
    expected = {key: [record[key] for record in records] for key in keys if key}
    return Layout(
        [*above, header, *body, *below], keys, expected, draw(st.integers(0, 3)), draw(st.integers(0, 3))
    )


def write_text(layout, encoding, separator, newline, padded):
    out = io.StringIO(newline="")
    writer = csv.writer(out, delimiter=separator, lineterminator=newline)
    for row in [[]] * layout.top + layout.rows:
        writer.writerow([""] * layout.left + row + [""] * (len(layout.keys) - len(row)) * padded)
    return out.getvalue().encode(encoding)


def write_workbook(layout, merge_notes, merge_kinds):
    out = io.BytesIO()
    kind, left = layout.keys.index("kind"), layout.left
    with xlsxwriter.Workbook(out, {"in_memory": True}) as book:
        sheet = book.add_worksheet()
        merged_until = -1
        for index, row in enumerate(layout.rows):
            line, cells = layout.top + index, list(row)
            if len(row) == 1 and merge_notes:
                sheet.merge_range(line, left, line, left + len(layout.keys) - 1, row[0])
                continue
            following = layout.rows[index + 1] if index + 1 < len(layout.rows) else []
            is_pair = len(row) == len(following) > 1 and row[kind] == following[kind] in {"film", "book"}
            if index == merged_until:
                cells[kind] = ""
            elif merge_kinds and is_pair:
                sheet.merge_range(line, left + kind, line + 1, left + kind, row[kind])
                merged_until = index + 1
            for position, text in enumerate(cells):
                if text:
                    sheet.write_string(line, left + position, text)
    return out.getvalue()


def check_round_trip(data, layout):
    schema = replace(WORKS_SCHEMA, keeps_notes=False)
    table = read_table(data, schema, ImportChoices(answers={"duplicate-rows": "include"}))
    is_equal = {key: list(column) for key, column in table.cells.items()} == layout.expected
    event(f"read back equal: {is_equal}")
    if not is_equal:
        # An unrelated notice is no excuse: only the encoding of these files can be in doubt.
        assert "uncertain-encoding" in {notice.code for notice in table.layout.notices}, table.cells
    result = read_works_file(data)
    report = result.report
    assert report.total == sum(map(any, layout.rows))
    assert report.total == len(result.rows) + result.left_out + len(report.skipped)
    assert (report.imported, report.failed) == (len(result.rows), result.left_out)


@settings(max_examples=1_000 if SOAK else 60, phases=NO_SHRINKING)
@given(
    st.data(),
    st.sampled_from(list(TITLES_BY_ENCODING)),
    st.sampled_from(",;\t"),
    st.sampled_from(["\n", "\r\n"]),
    st.booleans(),
)
def test_random_text_file_layout_round_trips_or_gets_encoding_notice(
    data, encoding, separator, newline, padded
):
    layout = data.draw(layouts(TITLES_BY_ENCODING[encoding]))
    check_round_trip(write_text(layout, encoding, separator, newline, padded), layout)


@settings(max_examples=100 if SOAK else 6, phases=NO_SHRINKING)
@given(layouts(ALL_TITLES), st.booleans(), st.booleans())
def test_random_workbook_layout_round_trips(layout, merge_notes, merge_kinds):
    check_round_trip(write_workbook(layout, merge_notes, merge_kinds), layout)
