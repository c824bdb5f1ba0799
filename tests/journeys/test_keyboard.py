"""Every member task, and opening a vote, by keyboard only: on desktop, at 320 px and at 200 % zoom.

Each test uses one of these screens, and the soak uses all three.
"""

from datetime import UTC, datetime
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from portal.core.i18n.messages import msg
from portal.identity.mfa import totp
from tests.browser import pages
from tests.browser.site import Site
from tests.browser.walk import SOAK
from tests.journeys.keyboard import KeyboardUser
from tests.journeys.setup_steps import (
    EMAIL,
    NAME,
    PASSWORD,
    STAFF_EMAIL,
    create_officer,
    create_staff,
    invite_member_to_campaign,
    mailed_link,
    open_vote,
    publish_first_draft,
)
from tests.journeys.wording import propose_through_word, propose_wording
from tests.support.audit.wishes import Wishes
from tests.support.sessions import next_code

pytestmark = [pytest.mark.soak, pytest.mark.browser]

WORKS = "作品名,英題,種別,発表年,持分\n星空の灯台,The Starlit Lighthouse,テレビ,2014\n川辺の猫,The Riverside Cat,映画,2018\n雲の便り,,漫画,20x1,150%\n"
SCREENS = {"desktop": pages.DESKTOP, "320 px": pages.NARROW, "200 %": pages.ZOOMED}


def open_keyboard_user(browser: Browser, portal: Site, screen: str) -> KeyboardUser:
    context = browser.new_context(
        locale="en", viewport={"width": SCREENS[screen], "height": 800}, reduced_motion="reduce"
    )
    context.set_default_timeout(60_000)
    page = context.new_page()
    page.mouse.move(0, 0)  # the mouse is not used again
    return KeyboardUser(page, portal.url)


@pytest.mark.parametrize("screen", SCREENS if SOAK else ["320 px"])
def test_member_can_go_from_invitation_to_receipt_by_keyboard(
    browser: Browser, portal: Site, tmp_path: Path, screen: str, wishes: Wishes
) -> None:
    staff = create_staff()
    create_officer()
    campaign_id = invite_member_to_campaign(staff)
    naoko = open_keyboard_user(browser, portal, screen)
    accept_invitation(naoko, mailed_link(portal, EMAIL))
    join_and_upload_works(naoko, tmp_path)
    edit_row_and_submit(naoko)
    revision = publish_first_draft(staff, campaign_id)
    review_draft(naoko, tmp_path)
    open_vote(staff, revision)
    sign_letter(naoko, wishes)
    switch_language_and_sign_out(naoko)
    verify_unknown_file(naoko, tmp_path)


def accept_invitation(naoko: KeyboardUser, link: str) -> None:
    naoko.opens(link)
    naoko.assert_skip_link_works()
    naoko.types("Your name", NAME)
    naoko.types("Choose a password", "short")
    naoko.presses("Accept invitation")
    naoko.assert_error_summary_is_first()
    naoko.types("Choose a password", PASSWORD)
    naoko.presses("Accept invitation")
    naoko.sees("Invitation accepted.", "Set up two-step verification")
    secret = naoko.page.locator("code.secret").inner_text().replace("-", "")
    naoko.types("6-digit verification code", "000 000")
    naoko.presses("Verify and continue")
    naoko.assert_error_summary_is_first()
    code = totp.generate_code(secret, totp.get_time_step(datetime.now(UTC)))
    naoko.types("6-digit verification code", code)
    naoko.presses("Verify and continue")


def join_and_upload_works(naoko: KeyboardUser, folder: Path) -> None:
    naoko.presses("Open works list")
    table = folder / "works.csv"
    table.write_text(WORKS, encoding="utf-8-sig")
    naoko.uploads_file("File", table)
    naoko.presses("Preview import")
    naoko.sees("1 row has errors")
    naoko.presses("Import works")
    naoko.sees("Your list now has 2 works.")
    naoko.presses("Fix errors")
    naoko.presses("Remove")
    naoko.sees("1 row removed.")


def edit_row_and_submit(naoko: KeyboardUser) -> None:
    naoko.presses("Edit 川辺の猫", stays=True)  # inline editing
    naoko.types("First published", "in spring")
    naoko.presses("Save", stays=True)
    naoko.assert_error_summary_is_first()
    naoko.types("First published", "2019")
    naoko.types("Work title", "川辺の白い猫")
    naoko.presses("Save", stays=True)
    naoko.sees("Saved", "川辺の白い猫")
    naoko.presses("Submit list")
    naoko.ticks("Public")
    naoko.presses("Submit")
    naoko.sees("2 works submitted")


def review_draft(naoko: KeyboardUser, folder: Path) -> None:
    naoko.presses("Your letters")
    naoko.presses("Read draft")
    naoko.sees("Example Motion Labs")
    naoko.presses("View comments")
    add_comment(naoko)
    propose_wording(naoko)
    propose_through_word(naoko, folder)


def add_comment(naoko: KeyboardUser) -> None:
    naoko.presses("Add comment")
    naoko.types("Your comment", "Please say when.")
    naoko.presses("Add comment")
    naoko.sees("Submitted.", "Please say when.")
    naoko.presses("Back to letter")
    naoko.presses("View comments")


def sign_letter(naoko: KeyboardUser, wishes: Wishes) -> None:
    naoko.presses("Your letters")
    naoko.presses("Review and sign")
    naoko.ticks("Name us publicly")
    wishes.choose("Takahashi Eizo Inc.", "public")
    naoko.types("Your password", "not her password")
    naoko.presses("Approve and sign")
    naoko.sees("Your answer was not sent.")
    naoko.assert_error_summary_is_first()
    naoko.types("Your password", PASSWORD)
    naoko.presses("Approve and sign")
    naoko.sees("Your answer has been recorded.", "髙橋映像株式会社", "Signed")


def switch_language_and_sign_out(naoko: KeyboardUser) -> None:
    naoko.presses("日本語")
    assert naoko.page.locator("html").get_attribute("lang") == "ja"
    naoko.translate = lambda english: msg(english).render("ja")
    naoko.presses("Sign out")
    naoko.sees("You have signed out.")
    naoko.translate = str
    naoko.presses("English")


def verify_unknown_file(naoko: KeyboardUser, folder: Path) -> None:
    naoko.presses("Verify a letter")
    file = folder / "letter.pdf"
    file.write_bytes(b"%PDF-1.7 not one of ours")
    naoko.uploads_file("Letter PDF", file)
    naoko.presses("Verify file")
    naoko.sees("There is no evidence that this file is a letter from the association.")
    naoko.sees("This page verifies letters only.")


@pytest.mark.parametrize("screen", SCREENS if SOAK else ["desktop"])
def test_staff_can_open_vote_by_keyboard(browser: Browser, portal: Site, screen: str) -> None:
    staff = create_staff()
    create_officer()
    campaign_id = invite_member_to_campaign(staff)
    naoko = open_keyboard_user(browser, portal, screen)
    accept_invitation(naoko, mailed_link(portal, EMAIL))
    publish_first_draft(staff, campaign_id)
    sakura = open_keyboard_user(browser, portal, screen)
    sakura.opens("/sign-in")
    sakura.types("Email address", STAFF_EMAIL)
    sakura.types("Password", PASSWORD)
    sakura.presses("Sign in")
    sakura.types("Code from your authenticator app", next_code(STAFF_EMAIL))
    sakura.presses("Continue")
    sakura.presses("Review and send")
    sakura.sees("Signers")
    sakura.presses("Send for signature")
    sakura.sees("Letter sent for signature.")
