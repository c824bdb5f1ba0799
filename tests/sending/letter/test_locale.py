"""An association outside Japan gets no Japanese defaults, and a letter starts in its recipient's language."""

import re
from types import SimpleNamespace

import pytest

from portal import db
from portal.drafting.wizard.service import get_wizard_state
from portal.members.names import sort_members
from portal.members.registry.importer import plan_import
from portal.members.registry.validation import MemberRow
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.recipient_language import choose_recipient_language
from tests.support.sending.staff_pages import enter_signers, open_review, press
from tests.support.table_imports import import_members


@pytest.mark.parametrize(
    ("prevails", "name", "address", "answer", "chosen", "expected"),
    [
        ("ja", "Example Labs, Inc.", [], "", "", "en"),
        ("ja", "Example Labs", ["〒100-0000 東京都"], "", "", "ja"),
        ("ja", "例示ラボ社", ["Berlin", "Germany"], "", "", "en"),
        ("en", "架空産業省", [], "", "", "ja"),
        ("ja", "例示ラボ社", [], "en", "", "en"),
        ("ja", "Example Labs", [], "en", "ja", "ja"),
        ("en", "Example Labs", [], "", "fr", "en"),
        ("ja", "", [], "", "en", "ja"),
    ],
)
def test_recipient_language_is_chosen_or_guessed(prevails, name, address, answer, chosen, expected):
    letter = SimpleNamespace(
        languages=("en", "ja"), prevails=prevails, brief={"addressee": {"language": answer}}
    )
    addressee = {"names": {"en": name} if name else {}, "address": {"en": address}}
    assert choose_recipient_language(letter, addressee, chosen) == expected


def test_review_shows_guessed_language_and_freezes_correction(office_site, office):
    assert "Recipient’s language" not in open_review(office_site)
    office.add_translation("ja")
    page = open_review(office_site)
    assert re.search(r"<summary>\s*Recipient’s language\s*<small>English</small>", page)
    assert "Use a language code" in press(
        office_site, page, 422, save_options="1", signatory_style="names", recipient_language="<ja>"
    )
    round_id = press(
        office_site, page, 303, send="1", signatory_style="names", recipient_language="ja"
    ).rpartition("/")[2]
    assert db.read(signoffs.get_round, office.staff, round_id=round_id).frame["presentation"] == {
        "recipient_language": "ja"
    }


@pytest.mark.variation
def test_unknown_country_stays_blank(office_site, office):
    office_site.post(office.staff, "/members/new", kind="company", name_en="Elm", weight="1", country="")
    data = b"Company name,Category\nFig,books\nElm,music"
    db.run(
        import_members, office.staff, data=data, shown=db.read(plan_import, office.staff, data=data).digest
    )
    office.send("Borealis, Kim Vale, kim@office.example")
    assert sorted(office.column("SELECT country FROM member")) == ["", "", "", "JP", "JP", "JP"]


def test_country_that_earlier_release_assumed_is_shown_before_sending(office_site, office):
    review = office_site.post(
        office.staff, f"/drafts/{office.letter.id}/signers", lines="ACME, Jane Smith, jane@acme.example"
    ).location
    page = office_site.get(office.staff, review)
    assert "Japan will be printed" not in page
    page = press(office_site, page, 422, send="1", signatory_style="names", locations="y")
    assert "Japan will be printed as the country of: Acme, Inc." in page
    assert office.column("SELECT id FROM round") == []


def test_unknown_country_needs_no_confirmation(office_site, office):
    lines = "Borealis, Kim Vale, kim@office.example"
    review = enter_signers(office_site.client(office.staff), office.letter.id, lines=lines)
    press(
        office_site,
        office_site.get(office.staff, review),
        303,
        send="1",
        signatory_style="names",
        locations="y",
    )


def test_questionnaire_starts_in_english_only(office):
    assert db.read(get_wizard_state, office.staff, campaign_id=office.letter.campaign_id).languages == ("en",)


def test_leading_article_is_ignored_in_alphabetical_order():
    names = ["Alder", "The Bramble Press", "Cedar", "Theatre Books"]
    rows = [MemberRow({"en": name}) for name in reversed(names)]
    assert [row.names["en"] for row in sort_members(rows, "alphabetical")] == names
