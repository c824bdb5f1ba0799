"""The works preview shows how a file was read before it offers to import it."""

import re

import pytest

from tests.support.client import submit
from tests.support.workbooks import build_hidden_columns, build_xlsx
from tests.support.works.sample_lists import WorksListPage, make_works_scenario

pytestmark = pytest.mark.variation


@pytest.fixture
def member(app):
    """Return the works list page of a signed-in member."""
    return WorksListPage(app, make_works_scenario())


def test_preview_counts_ready_invalid_and_skipped_rows(member):
    member.upload(b"Our films,\nTitle,Share\nQuiet Pier,12.5%\n,50%\nNight Ferry,\nTotal,\n")
    member.post_preview("/read", **{"shown-answers": "", "other-lines": "omit"})
    text = member.page_text("/preview")
    assert re.search(r"Total rows\s*5\s*Ready to import\s*2\s*Rows with errors\s*1\s*Skipped rows\s*2", text)
    assert "Our films" in text
    assert "12.5%" in text


def test_preview_does_not_report_the_header_as_skipped(member):
    member.upload(b"Title,Year\nQuiet Pier,2019\n")
    text = member.page_text("/preview")
    assert re.search(r"Total rows\s*1\s*Ready.*Skipped rows\s*0", text, re.DOTALL)
    assert "Reason for skipping" not in text


def test_preview_offers_error_report_for_file_with_only_warnings(member):
    member.upload(b"Title,Year\nQuiet Pier,20x9\n")
    text = member.page_text("/preview")
    assert "View 1 warning" in text
    assert "Download error report" in text


def test_notices_come_before_the_import_button(member):
    member.upload(build_xlsx([["Title"], ["Quiet Pier"]], [["Title"], ["Night Ferry"]]), "works.xlsx")
    text = member.page_text("/preview")
    assert text.index("Check before you continue") < text.index("Sheet2") < text.index("Import works")


def test_changing_column_mapping_or_answers_preserves_the_other(member):
    member.upload(b"Title,Published,Shelf\nQuiet Pier,03/04/2019,B7\nNight Ferry,05/06/2020,C2\n")
    columns = {"column-0": "title", "column-1": "published", "column-2": "code"}
    member.post_preview("/read", **columns)
    member.post_preview("/read", **{"answer-0": "day-first"})
    first = member.preview().sample[0]
    assert (first.published, first.code) == ("2019-04-03", "B7")
    member.post_preview("/read", **columns)
    assert member.preview().sample[0].published == "2019-04-03"


def test_preview_accepts_several_columns_of_creators(member):
    member.upload(b"Title,Words,Tune\nQuiet Pier,Ann Lee,Bo Ek\n")
    member.post_preview("/read", **{"column-0": "title", "column-1": "creators", "column-2": "creators"})
    assert "Ann Lee; Bo Ek" in member.page_text("/preview")


def test_hidden_column_can_be_included_after_the_mapping_was_changed(member):
    rows = [["Title", "Author", "Shelf"], ["Quiet Pier", "Ann Lee", "B7"]]
    member.upload(build_hidden_columns((1, rows)), "works.xlsx")
    assert "Skipped because it is hidden" in member.page_text("/preview")
    member.post_preview("/read", **{"column-0": "title", "column-2": "code"})
    assert member.preview().sample[0].creators == ()
    member.post_preview("/read", **{"answer-0": "include"})
    first = member.preview().sample[0]
    assert (first.creators, first.code) == (("Ann Lee",), "B7")


def test_imported_creators_can_be_edited(member):
    member.upload(b"Title,Author\nQuiet Pier,Ann Lee\n")
    member.post_preview("/confirm", do="add")
    path = f"{member.home}/rows/1"
    assert "Ann Lee</textarea>" in member.client.get(path).text
    fields = {"title": "Quiet Pier", "kind": "book", "consent": "", "creators": "Lee, Ann\r\nBo Ek"}
    submit(member.client, path, on=path, version=member.version(), **fields)
    assert "Lee, Ann; Bo Ek" in member.page_text()


@pytest.mark.parametrize(
    ("data", "last"),
    [(b"Title\nFees\nQuay\n", "article"), (b"Title,Type\nFees,\nQuay,Photo\n", "photograph")],
)
def test_one_type_can_be_set_for_all_works_without_one(member, data, last):
    member.upload(data)
    assert "Type for all works that have none" in member.page_text("/preview")
    for answer in ("game", "", "article"):
        member.post_preview("/read", **{"answer-0": answer})
        assert member.preview().sample[0].kind == (answer or "other")
    assert member.preview().sample[1].kind == last
    member.post_preview("/confirm", do="replace")
    assert "Fees" in member.page_text("?kind=article")


@pytest.mark.parametrize("small_rows", [100, 0], ids=["request", "background"])
def test_guessed_column_and_type_wait_for_an_answer(app, member, monkeypatch, small_rows):
    def first_row():
        for worker in app.extensions["rensho-workers"]():
            worker.drain()
        row = member.preview().sample[0]
        return bool(row.url), row.kind

    monkeypatch.setattr("portal.works.formats.spreadsheet.SMALL_ROWS", small_rows)
    member.upload(b"Headline,rightsstatement\nFees,https://pd.example/1\nQuay,https://pd.example/2\n")
    assert first_row() == (False, "other")
    text = member.page_text("/preview")
    assert "Import as “URL”" in text
    assert "suggests articles" in text
    assert text.count("all works that have none") == 1
    member.post_preview("/read", **{"answer-0": "url"})
    assert first_row() == (True, "other")
    member.post_preview("/read", **{"answer-0": "", "answer-1": "article"})
    assert first_row() == (False, "article")
