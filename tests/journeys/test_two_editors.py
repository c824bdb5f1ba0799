"""Two people write in one draft at the same time, each in a browser, and nothing that either wrote is lost."""

from functools import partial

import pytest
from playwright.sync_api import Browser, expect

from portal import db
from portal.drafting import service as drafting
from portal.rehearsal import scenario
from tests.browser.site import Site
from tests.journeys.people import Person, open_user_browser, place_cursor
from tests.journeys.stage import (
    COLLEAGUE_EMAIL,
    PASSWORD,
    STAFF_EMAIL,
    create_colleague,
    create_staff,
    load_brief_without_exhibits,
)
from tests.support.sessions import next_code

pytestmark = [pytest.mark.soak, pytest.mark.browser]


def test_nothing_is_lost(browser: Browser, portal: Site) -> None:
    staff = create_staff()
    create_colleague()
    campaign = scenario.set_up_campaign(staff, load_brief_without_exhibits(), [], "gojuon")
    letter = db.run(
        drafting.create_letter, staff, campaign_id=campaign.id, brief=load_brief_without_exhibits()
    )
    sakura, kaede = (
        open_user_browser(browser, portal.url, email=email, password=PASSWORD, code=partial(next_code, email))
        for email in (STAFF_EMAIL, COLLEAGUE_EMAIL)
    )
    for one in (sakura, kaede):
        one.signs_in()
        one.opens(f"/drafts/{letter.id}/edit")
    they_know_of_each_other(sakura, kaede)

    writes(sakura, "Text in English", "Sakura wrote this.", at_the_end=True)
    writes(sakura, "Text in Japanese", "さくらが書きました。", at_the_end=True)
    writes(kaede, "Text in English", "Kaede wrote this.", at_the_end=False, refused=True)
    kaede.sees("Select “Save” to see both versions.")
    puts_both_together(kaede, "Sakura wrote this.")

    writes(sakura, "Text in English", "Sakura went on.", at_the_end=True, refused=True)
    puts_both_together(sakura, "Kaede wrote this.")

    copy = db.read(drafting.get_working_copy, staff, letter_id=letter.id)
    for words in ("Sakura wrote this.", "Kaede wrote this.", "Sakura went on."):
        assert copy["en"].text.count(words) == 1
    assert copy["ja"].text.count("さくらが書きました。") == 1
    assert sakura.complaints == kaede.complaints == []


def they_know_of_each_other(sakura: Person, kaede: Person) -> None:
    kaede.sees("雲野 さくら also has this page open")
    sakura.page.evaluate("document.querySelector('#beside').dispatchEvent(new Event('look'))")
    expect(sakura.page.locator("#beside")).to_contain_text("月岡 楓 also has this page open")


def writes(person: Person, label: str, words: str, *, at_the_end: bool, refused: bool = False) -> None:
    """Write a paragraph, at the end or before the first, and wait until the page has tried to keep it."""
    paragraphs = person.page.get_by_role("textbox", name=label).locator(".editor-body > p")
    with person.page.expect_response(lambda answer: answer.request.method == "POST") as answer:
        place_cursor(paragraphs.last if at_the_end else paragraphs.first, at_end=at_the_end)
        person.page.keyboard.type(f"\n{words}" if at_the_end else f"{words}\n")
    assert answer.value.status == (409 if refused else 200)
    person.page.wait_for_timeout(200)  # what came back is put into the page


def puts_both_together(person: Person, theirs: str) -> None:
    person.clicks("Save")
    expect(person.page.locator("main ins").filter(has_text=theirs).first).to_be_visible()
    person.clicks("Merge changes")
    person.sees("The changes have been merged. Check the text, then save it.")
    person.clicks("Save")
    person.sees("Draft saved.")
