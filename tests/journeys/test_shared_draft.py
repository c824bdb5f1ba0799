"""A member comments on a draft and proposes changes, staff decide, and the next revision shows the outcome."""

from functools import partial

import pytest
from playwright.sync_api import Browser, expect

from tests.browser.site import Site
from tests.journeys.people import Person, open_user_browser
from tests.journeys.setup_steps import (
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
FIRST, SECOND = "publish this letter in a separate version", "grants no licence"


@pytest.mark.soak
def test_member_comments_and_proposals_are_decided_and_shown_in_next_revision(
    browser: Browser, portal: Site
) -> None:
    staff = create_staff()
    campaign_id = invite_member_to_campaign(staff)
    naoko = open_user_browser(
        browser, portal.url, name=NAME, email=EMAIL, password=PASSWORD, code=partial(next_code, EMAIL)
    )
    sakura = open_user_browser(
        browser, portal.url, email=STAFF_EMAIL, password=PASSWORD, code=partial(next_code, STAFF_EMAIL)
    )
    naoko.opens(mailed_link(portal, EMAIL))
    naoko.accepts_invitation()
    revision = publish_first_draft(staff, campaign_id)

    naoko.opens(f"/drafts/{revision.letter_id}/current")
    naoko.clicks("View comments")
    add_comment(naoko)
    propose_change(naoko, FIRST, "intend to", "will")
    propose_change(naoko, SECOND, "no right", "no claim")

    sakura.signs_in()
    accept_one_proposal_and_reject_other(sakura, f"/drafts/{revision.letter_id}/comments")
    publish_next_revision(sakura)

    naoko.opens_email("Proposal accepted")
    naoko.opens_email("Proposal rejected")
    check_outcome(naoko, f"/drafts/{revision.letter_id}/comments")
    assert naoko.browser_errors == sakura.browser_errors == []


def open_passage(person: Person, passage: str, link: str = "Add comment") -> None:
    with person.page.expect_navigation():
        person.page.locator(".paper p").filter(has_text=passage).get_by_role("link", name=link).click()


def return_to_passage(person: Person, passage: str) -> None:
    """Go back to the letter, and check that it is scrolled to the passage."""
    person.clicks("Back to letter")
    expect(person.page.locator(".paper p").filter(has_text=passage)).to_be_in_viewport()


def add_comment(naoko: Person) -> None:
    open_passage(naoko, SECOND)
    naoko.fills("Your comment", CAPTURED)
    naoko.clicks("Add comment")
    naoko.sees("Submitted.", CAPTURED)
    return_to_passage(naoko, SECOND)


def propose_change(naoko: Person, passage: str, old: str, new: str) -> None:
    with naoko.page.expect_navigation():
        naoko.page.locator(".paper p").filter(has_text=passage).locator("a").last.click()
    naoko.page.get_by_text("Propose a change (English)").click()
    wording = naoko.page.get_by_role("textbox", name="Proposed wording").first
    wording.fill(wording.inner_text().strip().replace(old, new, 1))
    naoko.clicks("Submit proposal")
    naoko.sees("Submitted.", "Under consideration")
    return_to_passage(naoko, passage)


def accept_one_proposal_and_reject_other(sakura: Person, path: str) -> None:
    sakura.opens(path)
    sakura.clicks("Accept proposal")
    sakura.sees("Draft updated.")
    sakura.page.locator("summary").filter(has_text="Reject proposal").click()
    sakura.fills("Reason", REASON)
    sakura.clicks("Reject proposal")
    sakura.sees("Proposal rejected.", "Accepted as proposed", "Proposal rejected")


def publish_next_revision(sakura: Person) -> None:
    sakura.clicks("Edit draft")
    sakura.circulates_draft("The letter will be public.")
    sakura.sees("We will publish this letter")


def check_outcome(naoko: Person, path: str) -> None:
    naoko.opens(path)
    naoko.sees("Accepted as proposed", "Proposal rejected", REASON)
    naoko.clicks("View revision 2")
    naoko.sees("We will publish this letter")
    open_passage(naoko, SECOND, "1 comment")
    naoko.sees(CAPTURED)
    naoko.clicks("Back to letter")
    naoko.clicks("View comments")
    naoko.clicks("Changes since revision 1")
    expect(naoko.page.locator("main ins").filter(has_text="will").first).to_be_visible()
