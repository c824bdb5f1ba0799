"""The public page, its works, logos and preview image, and the public list."""

import io
from dataclasses import replace

import pytest
import sqlalchemy as sa
from flask import get_template_attribute
from lxml import html
from PIL import Image

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.core.digest import digest_bytes
from portal.core.permissions import Role
from portal.correspondence import preview_image, public_names, public_schedule
from portal.correspondence.preview_image import PreviewText
from portal.correspondence.views import public
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.models import Edition
from portal.letters.record.schedule import ScheduleRow, read_schedule, write_schedule
from portal.letters.register.addenda import LetterAddenda, SignatoryStatus
from portal.members.registry.logos import prepare_logo, set_member_logo
from portal.rehearsal import scenario as steps
from portal.signoffs.rounds.closing import close_round
from tests.support.disclosure import Campaign
from tests.support.letters.issued import IssuedLetterFixture
from tests.support.scenario import build_scenario
from tests.support.signoffs.rounds import rename_company

COMPANIES = (
    ("public", "public", ["Harbour Lights", "ほたるの川", "=Plus"]),
    ("addressee", "addressee", ["Zebra Canary"]),
    ("public", "public", ["Quartz Canary"]),
    ("public", "withheld", ["Velvet Canary"]),
    ("unnamed", "withheld", ["Walnut Canary"]),
    ("public", "public", ["Late Arrival"]),
)
"""The naming consent, listing consent and titles of each company. The last one signs a supplement."""


def make_logo(number: int) -> bytes:
    png = io.BytesIO()
    Image.new("RGB", (80, 40), (40 * number, 0, 0)).save(png, "PNG")
    return prepare_logo(png.getvalue())


class LetterWithWorks(IssuedLetterFixture):
    """A sealed letter whose signatories have real works lists and logos."""

    def __post_init__(self) -> None:
        options = LetterOptions(signatories=SignatoryStyle.logos)
        scenario = self.scenario
        db.run(
            campaigns.set_letter_options, scenario.staff, campaign_id=scenario.campaign_id, options=options
        )
        self.letter = self.issue_with(0, 1, 2, 3, 4)

    def carry(self, *numbers: int) -> None:
        scenario, files = self.scenario, self.installation.files
        scenario.open("1")
        for number in numbers:
            naming, listing, titles = COMPANIES[number]
            actor = replace(
                self.member(number), roles=frozenset({Role.signatory, Role.manager, Role.contributor})
            )
            db.run(set_member_logo, actor, member_id=actor.member_id, png=make_logo(number), files=files)
            # Company 1 is named to the recipient only, and the others may remove their names later.
            rows = [f"{title},film,2001,Ann Lee; Company 1; Company 2; Company 3" for title in titles]
            works = "\n".join(["Title,Type,Year,Author", *rows]).encode()
            steps.submit_works_file(actor, scenario.campaign_id, works, "works.csv")
            steps.approve_round(actor, scenario.round.id, naming=naming, listing=listing)
        scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)


@pytest.fixture
def site(app, monkeypatch):
    """Return an anonymous visitor and the unpublished letter. Schedules are cached as if they were long."""
    monkeypatch.setattr(public_schedule, "_MAX_UNCACHED_WORKS", 0)
    issued = LetterWithWorks(build_scenario(6, officers=1), app.extensions["rensho-installation"])
    return PublicReader(app.test_client(), issued.letter.reference, monkeypatch), issued


class PublicReader:
    """An anonymous reader of one letter. ``drawn`` collects the text of each preview image."""

    def __init__(self, client, reference, monkeypatch):
        self.client, self.path, self.drawn = client, f"/letters/{reference}", []
        monkeypatch.setattr(
            preview_image, "render_preview_image", lambda text: self.drawn.append(text) or b""
        )

    def open(self, **query):
        return html.fromstring(self.client.get(self.path, query_string=query).text)

    def titles(self, **query):
        return [cell.text.strip() for cell in self.open(**query).xpath("//*[@id='works']//tbody//th")]

    def totals(self):
        return [int(number) for number in self.open().xpath("//*[@class='totals']//strong/text()")]

    def logos(self):
        """Return the companies whose logo can be downloaded."""
        urls = [f"{self.path}/logo.png?of={digest_bytes(make_logo(number))}" for number in range(6)]
        return [number for number, url in enumerate(urls) if self.client.get(url).status_code == 200]

    def read_everything(self):
        suffixes = ("?in=en", "?in=ja", "/works.csv", "/preview.png?in=en", "/preview.png?in=ja")
        self.drawn.clear()
        paths = ("/", "/letters", *(self.path + suffix for suffix in suffixes))
        return "".join(self.client.get(path).text for path in paths) + repr(self.drawn)

    def find_traces(self):
        """Return the companies whose name, and those whose works, can be read or found by a search."""
        text = self.read_everything()
        names = [(f"Company {number}", f"第{number}社") for number in range(6)]
        named = [n for n, (en, ja) in enumerate(names) if en in text or ja in text or self.titles(q=ja)]
        titles = [company[2][0] for company in COMPANIES]
        return named, [n for n, title in enumerate(titles) if title in text or self.titles(q=title)]


@pytest.mark.integration
def test_public_page_shows_only_what_each_company_currently_allows(site):
    visitor, issued = site
    assert (visitor.find_traces(), visitor.logos(), visitor.drawn) == (([], []), [], [])

    issued.run(letters.publish_issue)
    assert (visitor.find_traces(), visitor.logos(), visitor.totals()) == (
        ([0, 2, 3], [0, 2]),
        [0, 2, 3],
        [5, 4],
    )
    assert [text.summary for text in visitor.drawn] == [
        "Signed by 5 companies  ·  4 works listed",
        "5社が署名  ·  著作物4件を掲載",
    ]
    sealed = issued.installation.files.get(issued.letter.editions[1].schedule_digest)
    assert read_schedule(visitor.client.get(f"{visitor.path}/works.csv").data) == read_schedule(sealed)
    assert "Harbour Lights" in visitor.titles(q="Ann Lee")
    (image_url,) = visitor.open().xpath("//meta[@property='og:image']/@content")
    assert "immutable" in visitor.client.get(image_url).headers["Cache-Control"]

    issued.run(supplements.withdraw_name, issued.member(0))
    assert (visitor.find_traces(), visitor.logos(), visitor.totals()) == (([2, 3], [2]), [2, 3], [5, 1])
    assert visitor.client.get(f"{visitor.path}/works.csv").text.splitlines()[1].startswith("1,")
    assert "Name removed" in visitor.open().xpath("//*[@id='signatories']//li")[-1].text_content()
    assert visitor.client.get(image_url).headers["Cache-Control"] == "no-store"

    issued.scenario.withdraw(2)
    assert (visitor.find_traces(), visitor.logos(), visitor.totals()) == (([2, 3], []), [3], [4])


@pytest.mark.integration
def test_supplement_counts_towards_its_letter_while_both_are_published(site):
    visitor, issued = site

    def list_letters():
        pages = [html.fromstring(visitor.client.get(path).text) for path in ("/", "/letters")]
        return [page.xpath("//tbody//td[@class='num']/text()") for page in pages]

    issued.run(letters.publish_issue)
    supplement = issued.issue_supplement(5)
    assert (visitor.find_traces(), list_letters()) == (([0, 2, 3], [0, 2]), [["5"], ["5"]])

    issued.run(letters.publish_issue, issue_id=supplement.id)
    assert (visitor.find_traces(), list_letters()) == (([0, 2, 3, 5], [0, 2, 5]), [["6"], ["6"]])
    assert visitor.totals() == [6, 5]

    issued.run(letters.withdraw_issue, reason="Settled.")
    assert (visitor.find_traces()[1], visitor.totals()) == ([], [])
    assert visitor.drawn[0].summary == "This letter is no longer in effect."


@pytest.mark.integration
def test_works_are_searched_and_paged_without_reading_the_file_again(site, monkeypatch):
    visitor, issued = site
    issued.run(letters.publish_issue)
    monkeypatch.setattr(public, "_WORKS_PER_PAGE", 2)
    first_page = visitor.open(q="company 0")
    assert "Film · 2001" in first_page.text_content()
    assert (
        "映画 · 2001"
        in visitor.client.get(
            first_page.xpath("//link[@rel='canonical']/@href")[0], headers={"Accept-Language": "ja"}
        ).text
    )
    (officer,) = issued.letter.editions[1].projection["countersignatures"]
    signature = first_page.find_class("signature-block")[0].text_content()
    assert officer["names"]["en"] in signature
    assert officer["title"]["en"] in signature
    assert "Signed electronically" in signature

    monkeypatch.setattr(issued.installation.files, "get", pytest.fail)
    (next_url,) = first_page.xpath("//a[@rel='next']/@href")
    pages = (first_page, html.fromstring(visitor.client.get(next_url).text))
    titles = [cell.text.strip() for page in pages for cell in page.xpath("//*[@id='works']//tbody//th")]
    assert sorted(titles) == sorted(COMPANIES[0][2])
    assert [visitor.titles(q=query) for query in ("ホタル", "hotaru", "=", "<b>")] == [
        ["ほたるの川"], ["ほたるの川"], ["=Plus"], ["Harbour Lights"],
    ]  # fmt: skip
    assert visitor.titles(page="999") == visitor.titles(page="2") != visitor.titles(page="x") != []


def test_public_schedule_follows_withdrawals_and_removed_names(app):
    case = Campaign(app)
    scenario = case.scenario
    data = b'Title,Author\nHarbour Lights,"Company 1, Inc.; Aoba Films"'
    scenario.submissions[scenario.member_ids[0]] = steps.submit_works_file(
        case.manager(0), scenario.campaign_id, data, "works.csv"
    )
    case.list_works(1, "Quartz Canary")
    case.list_works(2, "Velvet Canary")
    case.open()
    for member in range(3):
        scenario.sign(member)
    issue = db.run(letters.publish_issue, case.staff, issue_id=case.issue().id)

    def map_creators():
        page = db.fetch(letters.get_public_letter, issue.reference)
        schedule = db.read(
            public_schedule.load_public_schedule, case.staff, page=page, files=case.installation.files
        )
        return {row.title: row.creators for row in schedule.rows}

    creators = ("Company 1, Inc.", "Aoba Films")
    assert map_creators() == {"Harbour Lights": creators, "Quartz Canary": (), "Velvet Canary": ()}
    scenario.withdraw(1)
    assert map_creators() == {"Harbour Lights": ("Aoba Films",), "Velvet Canary": ()}
    rename_company(scenario, 2, "Aoba Films")  # The letter does not have this name.
    db.run(supplements.withdraw_name, scenario.signatories[scenario.member_ids[2]], issue_id=issue.id)
    assert map_creators() == {"Harbour Lights": ()}
    db.run(letters.withdraw_issue, case.staff, issue_id=issue.id, reason="Settled.")
    assert map_creators() == {}


def test_company_that_removed_its_name_is_not_shown_as_a_creator():
    row = ScheduleRow(1, ("Elm",), ("Elm",), "Mist", "", "", "tv", None, (), ("Ann Lee", "株式会社青葉映像"))
    source = public_schedule._Source("digest", False, frozenset({"Aoba"}), 1, frozenset({"Aoba", "青葉映像"}))
    schedule = public_schedule._read_sources({"digest": write_schedule([row])}, (source,))
    assert [hit.creators for hit in schedule.search("ann lee")] == [("Ann Lee",)]
    assert not schedule.search("青葉")


def test_url_that_names_a_removed_company_is_not_shown():
    urls = ("https://elm.example/mist", "https://elm.example/aoba-films/mist")
    row = ScheduleRow(1, ("Elm",), ("Elm",), "Mist", "", "", "", None, urls)
    source = public_schedule._Source("digest", False, frozenset(), 1, frozenset({"Aoba Films"}), False)
    schedule = public_schedule._read_sources({"digest": write_schedule([row])}, (source,))
    assert schedule.rows[0].identifiers == urls[:1]


def test_work_is_left_out_if_any_of_its_owners_is_excluded():
    owners = [("Ash", "Elm | Oak"), ("Elm | Oak",), ("Ash",), ("Elm | Oakwood",)]
    data = write_schedule(ScheduleRow(1, names, names, "Title", "", "", "film", None, ()) for names in owners)
    source = public_schedule._Source("digest", is_escaped=False, excluded=frozenset({"Elm | Oak"}), works=4)
    rows = public_schedule._read_sources({"digest": data}, (source,)).rows
    assert [(row.number, row.owners_en[-1]) for row in rows] == [(1, "Ash"), (2, "Oakwood")]


@pytest.mark.parametrize(("language", "word"), [("en", "Unlicensed "), ("ja", "無許諾利用")])
def test_preview_image_keeps_long_text_within_its_margins(language, word):
    png = preview_image.render_preview_image(PreviewText(language, word * 30, word * 60, word))
    image = Image.open(io.BytesIO(png))
    assert image.size == (1200, 630)
    subject, right_margin, above_band = (80, 150, 1120, 450), (1125, 0, 1200, 470), (0, 450, 1200, 480)
    is_blank = [image.crop(box).getcolors(1) is not None for box in (subject, right_margin, above_band)]
    assert is_blank == [False, True, True]


def test_signatory_list_does_not_say_how_an_approval_was_given(app):
    signatory = SignatoryStatus(names={"en": "Alder Films"}, recorded=True)
    (members,) = public_names.list_members("ABC-2026-0001", LetterAddenda(signed=1, names=(signatory,)))
    with app.test_request_context("/"):
        render = get_template_attribute("correspondence/public_parts.html", "signatories")
        html = render(members)
    assert "Alder Films" in html
    assert "recorded" not in html


def test_public_page_loads_only_the_public_edition(site):
    visitor, issued = site
    db.run(letters.publish_issue, issued.scenario.staff, issue_id=issued.letter.id, confirmed=True)
    loaded = []

    def record(edition, _context):
        loaded.append(edition.edition)

    sa.event.listen(Edition, "load", record)
    try:
        assert visitor.totals()[0] == 5
    finally:
        sa.event.remove(Edition, "load", record)
    assert loaded == ["public"]
