"""A member says what it thinks of a draft, staff decide, and the member reads in the next revision what became of it."""

from functools import partial

import pytest
from playwright.sync_api import Browser, expect

from tests.browser.site import Site
from tests.journeys.people import Person, open_user_browser
from tests.journeys.stage import (
    EMAIL,
    NAME,
    PASSWORD,
    STAFF_EMAIL,
    create_staff,
    invite_member_to_campaign,
    mailed_link,
    publish_first_draft,
)
from tests.support.sessions import next_code

pytestmark = pytest.mark.browser

CAPTURED = "Please say when each clip was captured."
REASON = "The exhibits already say so."
FIRST, SECOND = "publish this letter with the names", "Nothing in it is a licence"


def test_a_member_has_its_say(browser: Browser, portal: Site) -> None:
    staff = create_staff()
    campaign_id = invite_member_to_campaign(staff)
    naoko = open_user_browser(
        browser, portal.url, name=NAME, email=EMAIL, password=PASSWORD, code=partial(next_code, EMAIL)
    )
    sakura = open_user_browser(
        browser, portal.url, email=STAFF_EMAIL, password=PASSWORD, code=partial(next_code, STAFF_EMAIL)
    )
    naoko.opens(mailed_link(portal, EMAIL))
    naoko.accepts_the_invitation()
    naoko.clicks("Take part")
    revision = publish_first_draft(staff, campaign_id)

    naoko.opens(f"/revisions/{revision.id}")
    she_comments(naoko)
    she_proposes(naoko, FIRST, "intend to", "will")
    she_proposes(naoko, SECOND, "a complete", "a full")

    sakura.signs_in()
    staff_accepts_one_and_declines_the_other(sakura, f"/drafts/{revision.letter_id}/comments")
    staff_publishes_the_next_revision(sakura)

    naoko.opens_the_mail("Proposal accepted")
    naoko.opens_the_mail("Proposal rejected")
    she_reads_what_became_of_it(naoko, f"/drafts/{revision.letter_id}/comments")
    assert naoko.complaints == sakura.complaints == []


def goes_to_the_passage(person: Person, words: str, link: str = "Add comment") -> None:
    with person.page.expect_navigation():
        person.page.locator(".paper p").filter(has_text=words).get_by_role("link", name=link).click()


def goes_back(person: Person, words: str) -> None:
    """To the passage in the text from which one came, not to the beginning of the letter."""
    person.clicks("Back to revision 1")
    expect(person.page.locator(".paper p").filter(has_text=words)).to_be_in_viewport()


def she_comments(naoko: Person) -> None:
    goes_to_the_passage(naoko, SECOND)
    naoko.fills("Your comment", CAPTURED)
    naoko.clicks("Add comment")
    naoko.sees("Submitted.", CAPTURED)
    goes_back(naoko, SECOND)


def she_proposes(naoko: Person, passage: str, old: str, new: str) -> None:
    with naoko.page.expect_navigation():
        naoko.page.locator(".paper p").filter(has_text=passage).locator("a").last.click()
    naoko.page.get_by_text("Propose a change (English)").click()
    wording = naoko.page.get_by_role("textbox", name="Proposed wording").first
    wording.fill(wording.inner_text().strip().replace(old, new, 1))
    naoko.clicks("Submit proposal")
    naoko.sees("Submitted.", "Under consideration")
    goes_back(naoko, passage)


def staff_accepts_one_and_declines_the_other(sakura: Person, address: str) -> None:
    sakura.opens(address)
    sakura.clicks("Accept proposal")
    sakura.sees("Draft updated.")
    sakura.page.locator("summary").filter(has_text="Reject proposal").click()
    sakura.fills("Reason", REASON)
    sakura.clicks("Reject proposal")
    sakura.sees("Proposal rejected.", "Accepted as proposed", "Proposal rejected")


def staff_publishes_the_next_revision(sakura: Person) -> None:
    sakura.clicks("Edit draft")
    sakura.clicks("Publish revision")
    sakura.fills("Changes and reasons", "The letter will be public.")
    sakura.clicks("Publish")
    sakura.sees("Revision published.", "We will publish this letter")


def she_reads_what_became_of_it(naoko: Person, address: str) -> None:
    naoko.opens(address)
    naoko.sees("Accepted as proposed", "Proposal rejected", REASON)
    naoko.clicks("View revision 2")
    naoko.sees("We will publish this letter")
    goes_to_the_passage(naoko, SECOND, "1 comment")
    naoko.sees(CAPTURED)
    naoko.clicks("Back to revision 2")
    naoko.clicks("Changes since revision 1")
    expect(naoko.page.locator("main ins").filter(has_text="will").first).to_be_visible()
