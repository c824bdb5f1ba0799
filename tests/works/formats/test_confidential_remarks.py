"""A row that a remark or its title marks as confidential is withheld by default."""

from dataclasses import replace

import pytest

from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkListing
from portal.works.formats.spreadsheet import WorksImportOptions, read_works_file
from portal.works.matching.diff import match_imported_works

SHEET = (
    "書名,発行年,備考\n霧,2001,未発表のため非公開\n潮,2002,社外秘\n"
    "灯,2003,掲載しないでください\n港,2004,重版\n"
)


def read_listings(text, **options):
    result = read_works_file(text.encode(), wanted=WorksImportOptions(**options))
    return [row.consent for row in result.rows]


@pytest.mark.parametrize("is_interactive", [False, True])
def test_confidential_remarks_withhold_their_rows(is_interactive):
    result = read_works_file(SHEET.encode(), wanted=WorksImportOptions(is_interactive=is_interactive))
    assert [row.consent for row in result.rows] == ["withheld", "withheld", "withheld", None]
    assert [warning.line for warning in result.report.warnings] == [2, 3, 4]
    assert {question.key: question.answer for question in result.report.questions}[
        "confidential-rows"
    ] == "yes"


def test_answer_or_own_listing_overrules_a_remark():
    assert read_listings(SHEET, answers={"confidential-rows": "no"}) == [None] * 4
    assert read_listings("Title,Listing,Notes\nFog,public,社外秘\nDew,,社外秘\n") == ["public", "withheld"]


def test_second_upload_withholds_marked_works_and_keeps_other_listings():
    result = read_works_file(SHEET.encode())
    existing = WorkColumns.from_rows(replace(row, consent=WorkListing.addressee) for row in result.rows)
    matches = match_imported_works(existing, range(4), result.rows, result.columns, result.ignored_cells)
    assert [row.consent for row in matches.works] == ["withheld", "withheld", "withheld", "addressee"]


MARKS = [
    "来春刊行予定。まだ公表しないでください", "非公開でお願いします", "掲載ＮＧ", "未発表の新作", "情報解禁前",
    "2030年まで非公開", "書簡には載せないでください", "【社外秘】来期の企画", "掲載不可", "CONFIDENTIAL",
    "Do not list before May", "Second edition. Please keep this confidential.", "Unannounced sequel",
    "Not yet announced", "The deal is confidential", "Not to be published", "Reprint - don't publish", "Private",
    "Launch confidential until May", "Not confidential, but do not list",
]  # fmt: skip
OTHER_REMARKS = [
    "not confidential", "No longer confidential", "Non-confidential", "Confidential: no", "非公開ではない",
    "社外秘ではありません", "非公開扱いではない", "非公開解除済み", "掲載可", "劇場未公開", "未発表曲を収録",
    "Sequel to L.A. Confidential", "A spy steals confidential files.", "Private detective story",
    "社外秘の文書を盗んだ男の物語", "They vow not to publish the story.", "This is not confidential",
]  # fmt: skip


@pytest.mark.variation
@pytest.mark.parametrize("remark", MARKS + OTHER_REMARKS)
def test_only_a_statement_about_the_work_withholds_it(remark):
    listing = "withheld" if remark in MARKS else None
    assert read_listings(f"Title\tNotes\nFog\t{remark}\nDew\t\n") == [listing, None]


def test_synopsis_is_not_a_remark():
    assert read_listings("Title,Synopsis\nFog,Her mission is confidential.\n") == [None]


def test_title_that_ends_in_a_mark_is_withheld():
    marked = ["銀河の未刊（非公開）", "Night Ferry (confidential)", "霧 ※社外秘"]
    real = ["L.A. Confidential", "Confidential", "Tide (Confidential Mix)", "Dew (not confidential)"]
    assert read_listings("\n".join(["Title", *marked, *real])) == ["withheld"] * 3 + [None] * 4


@pytest.mark.parametrize("divider", ["以下は非公開", "The titles below are confidential"])
def test_divider_withholds_the_rows_below_it(divider):
    rows = read_works_file(f"Title,Year\nFog,2001\n{divider},\nDew,2002\n".encode()).rows
    assert [row.title for row in rows if row.consent != "withheld"] == ["Fog"]
