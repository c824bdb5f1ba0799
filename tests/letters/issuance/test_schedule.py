"""The schedule prints what is known, and a URL only if its owner was told so."""

import io
from dataclasses import replace

import pytest
from pyhanko.pdf_utils.reader import PdfFileReader

from portal import db
from portal.core.letter import layouts
from portal.letters.issuance import snapshot
from portal.letters.pdf.legacy import annexes
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.pdf.page_template import WIDTH, LayoutContext
from portal.letters.pdf.parts.schedule import layout_schedule
from portal.letters.record.schedule import ScheduleRow, write_schedule
from portal.lib.pdf.tables import TableBlock
from portal.rehearsal.scenario import submit_works_file
from portal.signoffs.rounds import freezing
from portal.works.claims.restrictions import _compare_works, restrict_work
from portal.works.fields.printing import list_printed_identifiers
from portal.works.fields.work import WorkKind, WorkListing, WorkRow
from tests.support.app import create_test_app
from tests.support.disclosure import Campaign
from tests.support.pdf.examples import make_projection

URL = "https://herald.example/fees"
NEWS = f"""Section,Title,Byline,URL
Business,Fees to double,Mira Holt,{URL}
Sport,Regatta returns,Tom Vale,https://herald.example/company-1-inc/regatta
"""


@pytest.mark.parametrize(
    ("layout", "cells"), [(7, "other,,"), pytest.param(8, f",,{URL}", marks=pytest.mark.variation)]
)
def test_url_is_listed_only_if_the_signing_form_said_so(tmp_path, database, monkeypatch, layout, cells):
    monkeypatch.setattr(layouts, "CURRENT", layout)
    app = create_test_app(tmp_path)
    campaign = Campaign(app)
    scenario, owner = campaign.scenario, campaign.manager(0)
    submission = submit_works_file(owner, scenario.campaign_id, NEWS.encode(), "news.csv")
    scenario.submissions[owner.member_id] = submission
    campaign.vote()
    assert ("identifiers and URLs" in campaign.read_as(0)) is (layout == 8)
    public = campaign.project()
    assert f"Fees to double,,,{cells},Mira Holt" in public
    assert "company-1-inc" not in public  # That company signed unnamed.

    frozen = db.read(freezing.preview_issuance, campaign.staff, round_id=scenario.round.id)
    monkeypatch.setattr(type(frozen.signoffs[0]), "recorded", {"channel": "phone"})
    assert [work.identifiers for work in db.fetch(snapshot._collect_works, frozen, [owner.member_id])] == [
        (),
        (),
    ]


@pytest.mark.parametrize(
    ("url", "printed"),
    [
        ("https://www.imdb.com/title/tt0000001/", ()),
        ("https://youtu.be/aB3dE6gH9jk", ("YouTube aB3dE6gH9jk",)),
        ("https://herald.example/港?a=%20", ("https://herald.example/%E6%B8%AF?a=%20",)),
        ("https://mira@herald.example/", ()),
        pytest.param(URL + "港" * 200, (), id="too long"),
    ],
)
def test_url_is_printed_once_as_its_id_or_in_ascii(url, printed):
    assert list_printed_identifiers(["IMDb tt0000001"], url) == ("IMDb tt0000001", *printed)


def test_url_can_be_taken_back_and_a_type_added_after_signing():
    signed = WorkRow("Fees", url=URL, consent=WorkListing.public)
    restriction = _compare_works(signed, replace(signed, url="", kind=WorkKind.article))
    assert (restriction, restrict_work(signed, restriction).url) == ({"url"}, "")


@pytest.mark.parametrize(
    ("kinds", "totals", "headings"),
    [
        ([""], [], ["No.", "Title"]),
        (["article", ""], [], ["No.", "Title", "Type"]),
        (["article", "game", ""], ["Article", "Game"], ["No.", "Title", "Type"]),
        (["article", "game"], ["Article", "Game", "Total"], ["No.", "Title", "Type"]),
    ],
)
def test_empty_columns_and_needless_totals_are_omitted(kinds, totals, headings):
    letter = LayoutContext(make_projection(languages=("en",)) | {"layout": 8})
    works = [ScheduleRow(1, ("Elm",), ("Elm",), "Fees", "", "Fees", kind, None, (URL,)) for kind in kinds]
    *others, table = (block for block in layout_schedule(letter, works) if isinstance(block, TableBlock))
    assert [row[0] for other in others for row in other.rows] == totals
    assert [column.head for column in table.columns] == headings
    assert sum(column.width for column in table.columns) == WIDTH
    assert table.rows[1][1] == f"Fees\n{URL}"


@pytest.mark.parametrize(
    ("layout", "last", "has_totals"), [(11, "", True), (12, "", False), (12, "game", True)]
)
def test_totals_need_a_type_for_every_work(layout, last, has_totals):
    letter = LayoutContext(make_projection() | {"layout": layout})
    works = [
        ScheduleRow(1, ("Elm",), ("Elm",), "Fees", "", "", kind, None, ()) for kind in ("film", "game", last)
    ]
    assert sum(isinstance(block, TableBlock) for block in layout_schedule(letter, works)) == 1 + has_totals


@pytest.mark.variation
@pytest.mark.parametrize("layout", [11, 12])
def test_japanese_titles_are_tagged_in_short_and_long_schedules(monkeypatch, layout):
    titles = ["霧の灯台守", "Fees", "潮騒" * 40, "Éclair"]
    works = [ScheduleRow(1, ("Elm",), ("Elm",), title, "", "", "", None, ()) for title in titles]
    schedule = write_schedule(work._replace(number=n) for n, work in enumerate(works, 1))
    record = make_projection(languages=("en",), schedule=schedule) | {"layout": layout}

    def render():
        return PdfFileReader(io.BytesIO(render_letter_pdf(record, schedule))).root

    nodes = [node.get_object() for node in render()["/StructTreeRoot"]["/K"]["/K"]]
    table = [node for node in nodes if node["/S"] == "/Table"][-1]
    expected = ["ja", None, "ja", None] if layout == 12 else [None] * 4
    assert [table["/K"][n]["/K"][1].get("/Lang") for n in range(2, 6)] == expected
    monkeypatch.setattr(annexes, "_MAX_CELL_TAGGED_ROWS", 1)
    content = b"".join(page.get_object()["/Contents"].data for page in render()["/Pages"]["/Kids"])
    assert content.count(b"/Span <</Lang(ja)>>") == expected.count("ja")
