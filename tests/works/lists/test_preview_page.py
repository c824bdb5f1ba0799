"""The works preview shows how a file was read before it offers to import it."""

import re

import pytest

from tests.works.lists.test_uploads import AtHome
from tests.works.sample_lists import make_works_scenario
from tests.works.workbooks import build_xlsx


@pytest.fixture
def member(app):
    return AtHome(app, make_works_scenario())


def test_every_row_is_accounted_for(member):
    member.gives(b"Our films,\nTitle,Share\nQuiet Pier,12.5%\n,50%\nNight Ferry,\nTotal,\n")
    text = member.reads("/preview")
    assert re.search(r"Total rows\s*6\s*Ready to import\s*2\s*Rows with errors\s*1\s*Skipped rows\s*3", text)
    assert "Our films" in text
    assert "12.5%" in text


def test_a_file_with_only_warnings_can_be_downloaded_with_them(member):
    member.gives(b"Title,Year\nQuiet Pier,20x9\n")
    text = member.reads("/preview")
    assert "View 1 warning" in text
    assert "Download error report" in text


def test_notices_come_before_the_import_button(member):
    member.gives(build_xlsx([["Title"], ["Quiet Pier"]], [["Title"], ["Night Ferry"]]), "works.xlsx")
    text = member.reads("/preview")
    assert text.index("Check before you continue") < text.index("Sheet2") < text.index("Import works")


def test_an_answer_and_a_mapping_survive_each_other(member):
    member.gives(b"Title,Published,Shelf\nQuiet Pier,03/04/2019,B7\nNight Ferry,05/06/2020,C2\n")
    columns = {"column-0": "title", "column-1": "published", "column-2": "code"}
    member.sends("/read", **columns)
    member.sends("/read", **{"answer-0": "day-first"})
    first = member.preview().sample[0]
    assert (first.published, first.code) == ("2019-04-03", "B7")
    member.sends("/read", **columns)
    assert member.preview().sample[0].published == "2019-04-03"
