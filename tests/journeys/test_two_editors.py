"""Two users edit one draft concurrently in their browsers, and neither loses any text."""

from functools import partial

import pytest
from playwright.sync_api import Browser, expect

from portal import db
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.rehearsal import scenario
from tests.browser.site import Site
from tests.journeys.people import Person, open_user_browser, place_cursor
from tests.journeys.setup_steps import (
    COLLEAGUE_EMAIL,
    PASSWORD,
    STAFF_EMAIL,
    create_colleague,
    create_staff,
    load_brief_without_exhibits,
)
from tests.support.sessions import next_code

pytestmark = [pytest.mark.soak, pytest.mark.browser]


def test_concurrent_draft_edits_are_merged_without_loss(browser: Browser, portal: Site) -> None:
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
    for editor in (sakura, kaede):
        editor.signs_in()
        editor.opens(f"/drafts/{letter.id}/edit")
    assert_presence_is_shown(sakura, kaede)

    write_paragraph(sakura, "Text in English", "Sakura wrote this.", at_the_end=True)
    write_paragraph(sakura, "Text in Japanese", "さくらが書きました。", at_the_end=True)
    write_paragraph(kaede, "Text in English", "Kaede wrote this.", at_the_end=False, conflicts=True)
    kaede.sees("Select “Save” to see both versions.")
    merge_changes(kaede, "Sakura wrote this.")

    write_paragraph(sakura, "Text in English", "Sakura went on.", at_the_end=True, conflicts=True)
    merge_changes(sakura, "Kaede wrote this.")

    copy = db.read(working_copy.get_working_copy, staff, letter_id=letter.id)
    for text in ("Sakura wrote this.", "Kaede wrote this.", "Sakura went on."):
        assert copy["en"].text.count(text) == 1
    assert copy["ja"].text.count("さくらが書きました。") == 1
    assert sakura.browser_errors == kaede.browser_errors == []


def assert_presence_is_shown(sakura: Person, kaede: Person) -> None:
    kaede.sees("雲野 さくら also has this page open")
    sakura.page.evaluate("document.querySelector('#beside').dispatchEvent(new Event('look'))")
    expect(sakura.page.locator("#beside")).to_contain_text("月岡 楓 also has this page open")


def write_paragraph(
    person: Person, label: str, text: str, *, at_the_end: bool, conflicts: bool = False
) -> None:
    """Write a paragraph at the end or the start, and wait for the autosave request."""
    paragraphs = person.page.get_by_role("textbox", name=label).locator(".editor-body > p")
    with person.page.expect_response(lambda response: response.request.method == "POST") as response:
        place_cursor(paragraphs.last if at_the_end else paragraphs.first, at_end=at_the_end)
        person.page.keyboard.type(f"\n{text}" if at_the_end else f"{text}\n")
    assert response.value.status == (409 if conflicts else 200)
    person.page.wait_for_timeout(200)  # let the page process the response


def merge_changes(person: Person, theirs: str) -> None:
    person.clicks("Save")
    expect(person.page.locator("main ins").filter(has_text=theirs).first).to_be_visible()
    person.clicks("Merge changes")
    person.sees("The changes have been merged. Check the text, then save it.")
    person.clicks("Save")
    person.sees("Draft saved and ready to publish.")
