"""Edit letter and Letter settings keep what a colleague saved while they were open."""

import html

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.forms import format_addressee
from tests.support.client import Page
from tests.support.scenario import build_scenario
from tests.support.scenarios.shared_draft import SharedDraft


class Tabs:
    """Opens and saves the two pages of one letter."""

    def __init__(self, app):
        self.draft = SharedDraft(app, build_scenario(1)).start("Please reply.")
        self.id = self.draft.scenario.campaign_id
        self.urls = {"editor": f"{self.draft.path}/edit", "settings": f"/campaigns/{self.id}/edit"}

    def open(self, name):
        return self.draft.staff.get(self.urls[name])

    def save(self, page, **fields):
        values = Page(page).read_button("Save").values
        if "text_en" in values:  # A browser drops the first line break of a text area.
            values["text_en"] = values["text_en"].lstrip()
        values |= {"is_same_recipient": "yes", **fields}
        data = {name: value for name, value in values.items() if value is not None}
        return self.draft.staff.post(page.request.path, data=data)

    @property
    def campaign(self):
        return db.fetch(campaigns.load_campaign, self.id)

    def read(self, *names):
        return [format_addressee(self.campaign.addressee)[name] for name in names]


@pytest.fixture
def tabs(app):
    return Tabs(app)


def test_different_fields_merge_and_one_field_asks(tabs):
    first, second, third = (tabs.open("settings") for _ in range(3))
    tabs.save(first, office_en="Harbour Board", recipients="Vantix Ltd\r\n1 Quay Street")
    assert tabs.save(second, office_ja="港湾委員会").status_code == 303
    assert tabs.read("office_en", "office_ja") == ["Harbour Board", "港湾委員会"]

    question = tabs.save(third, recipients="Quillon Ltd", cc="Ida Clerk")
    assert "changed this to “Vantix Ltd / 1 Quay Street”" in html.unescape(question.text)
    assert tabs.read("recipients", "cc") == ["Vantix Ltd\n1 Quay Street", ""]
    assert tabs.save(question).status_code == 303
    assert tabs.read("office_ja", "recipients", "cc") == ["港湾委員会", "Quillon Ltd", "Ida Clerk"]


@pytest.mark.variation
def test_conflict_about_the_recipient_keeps_the_typed_text(tabs):
    first, second = tabs.open("editor"), tabs.open("editor")
    tabs.save(first, block_en="Harbour Board", cc_en="Ida Clerk")
    question = tabs.save(second, block_en="Toll Board", cc_en="Ida Clerk", text_en="# Fees\n\nPlease pay.")
    assert question.text.count("Someone else changed") == 1, "the same edit by both is no conflict"
    tabs.save(question)
    assert ("Please pay." in tabs.draft.text, tabs.read("addressee_en")) == (True, ["Toll Board"])


def test_edits_to_different_lines_of_an_address_merge(tabs):
    tabs.save(tabs.open("editor"), block_en="Ms Dana Roe\r\nHarbour Board\r\n1 Quay Street")
    first, second = tabs.open("editor"), tabs.open("editor")
    tabs.save(first, block_en="Ms Dana Roe\r\nHarbour Board\r\n9 Dock Road")
    tabs.save(second, block_en="Dr Dana Rowe\r\nHarbour Board\r\n1 Quay Street")
    assert tabs.campaign.addressee["blocks"]["en"]["lines"] == [
        "Dr Dana Rowe",
        "Harbour Board",
        "9 Dock Road",
    ]


@pytest.mark.variation
def test_settings_keep_every_field_that_was_not_edited(tabs):
    first, second = tabs.open("settings"), tabs.open("settings")
    tabs.save(first, title_en="Dues", numbered="y", contact_name="Ann Pike", order_rule="category")
    tabs.save(second, summary_en="About fees")
    saved = tabs.campaign
    assert (saved.title["en"], saved.summary["en"], saved.order_rule) == ("Dues", "About fees", "category")
    assert (saved.letter_options.numbered, saved.letter_options.contact) == (True, {"name": "Ann Pike"})


@pytest.mark.variation
def test_settings_without_the_hidden_field_write_every_field(tabs):
    old = tabs.open("settings")
    tabs.save(tabs.open("settings"), cc="Ida Clerk")
    assert tabs.save(old, saved_recipient=None).status_code == 303
    assert tabs.read("cc") == [""]


@pytest.mark.variation
@pytest.mark.parametrize(("name", "field"), [("editor", "block_en"), ("settings", "office_en")])
def test_making_a_statement_conflicts_with_an_edit_to_the_recipient(tabs, name, field):
    stale_statement, stale_edit = tabs.open("settings"), tabs.open(name)
    tabs.save(tabs.open("settings"), person_en="Dana Roe")
    question = tabs.save(stale_statement, statement="y")
    assert ("Dana Roe" in question.text, tabs.campaign.is_statement) == (True, False)
    tabs.save(question)
    question = tabs.save(stale_edit, **{field: "Legal"})
    assert ("Someone else deleted this" in question.text, tabs.campaign.is_statement) == (True, True)
    tabs.save(question)
    assert "Legal" in tabs.read("addressee_en", "office_en")
