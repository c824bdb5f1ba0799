"""The officer finds a typo in an approved letter, and the corrected letter is issued two hours later."""

from datetime import timedelta

import pytest

from tests.support.scenarios.browser_journey import SIGNERS, start
from tests.support.server_clock import shared_clock
from tests.support.servers import running_portal

__all__ = ["start"]  # fixtures

pytestmark = pytest.mark.browser

LETTER = (
    "**Re: Harbour fees**\n\nDear Commissioner,\n\nThe goverment should defer the fees.\n\nYours sincerely,\n"
)
CORRECTED = "The government should defer the fees."


@pytest.fixture
def advance(tmp_path):
    with shared_clock(tmp_path / "clock") as advance:
        yield advance


@pytest.fixture
def empty_portal(tmp_path, advance):
    with running_portal(tmp_path / "portal", fast=True, clock=tmp_path / "clock") as running:
        yield running


def test_corrected_letter_is_issued_two_hours_later_with_its_signatures(start, advance):
    journey = start()
    axe, journey.axe = journey.axe, ""  # Other journeys check the pages of the main path.
    officer = journey.set_up()
    journey.send_letter(officer, SIGNERS, text=LETTER)
    status = officer.page.url
    for email in SIGNERS:
        journey.sign(email)
    officer.open(journey.mail.take(officer.email, r"https?://\S+/rounds/\w+", subject="ountersign")[0])

    officer.press("Edit letter")
    officer.press("Reopen signing")
    editor = officer.page.get_by_role("textbox", name="Text in English")
    editor.locator("p", has_text="goverment").click(click_count=3)
    officer.page.keyboard.insert_text(CORRECTED)
    officer.axe = axe
    officer.press("Save and continue")
    officer.axe = ""
    officer.see("3 signatures will be kept")
    officer.see("With 48 hours for objections, the letter can be issued on")
    officer.fill("Objection period (hours)", "2")
    officer.see("With 2 hours for objections, the letter can be issued on")
    officer.press("Apply correction")
    for email in SIGNERS:
        notice = journey.mail.take(
            email, r"(?s)\[government\].*?https?://\S+", subject="Editorial correction"
        )
    assert "you need not sign again" in officer.page.request.get(notice[0].split()[-1]).text()

    for _ in range(5):  # Reloading keeps the officer signed in.
        officer.see("Waiting for the objection period to end")
        advance(timedelta(minutes=24))
        officer.open(status)
    officer.activate(officer.page.locator("summary", has_text="Close signing now"))
    officer.press("Close signing now")
    text = journey.countersign(officer, by_email=False)
    assert CORRECTED in text
    assert all(signer.rpartition(", ")[0] in text for signer in SIGNERS.values())
