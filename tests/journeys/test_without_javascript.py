"""A member's tasks and the main staff pages, in a browser with JavaScript disabled."""

from functools import partial
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from tests.browser.site import Site
from tests.journeys.people import Person
from tests.journeys.setup_steps import (
    EMAIL,
    NAME,
    PASSWORD,
    STAFF_EMAIL,
    create_officer,
    create_staff,
    invite_member_to_campaign,
    mailed_link,
    publish_first_draft,
)
from tests.support.audit.wishes import Wishes
from tests.support.sessions import next_code

pytestmark = [pytest.mark.soak, pytest.mark.browser]

WORKS = "作品名,英題,種別,発表年\n星空の灯台,The Starlit Lighthouse,テレビ,2014\n"


def open_browser(browser: Browser, portal: Site, name: str, email: str) -> Person:
    context = browser.new_context(
        locale="en", viewport={"width": 1280, "height": 900}, java_script_enabled=False
    )
    context.set_default_timeout(60_000)
    return Person(
        context.new_page(),
        portal.url,
        name=name,
        email=email,
        password=PASSWORD,
        code=partial(next_code, email),
    )


def test_member_and_staff_reach_quorum_without_javascript(
    browser: Browser, portal: Site, tmp_path: Path, wishes: Wishes
) -> None:
    staff = create_staff()
    create_officer()
    campaign_id = invite_member_to_campaign(staff)
    naoko = open_browser(browser, portal, NAME, EMAIL)
    sakura = open_browser(browser, portal, "雲野 さくら", STAFF_EMAIL)
    accept_and_submit_works(naoko, mailed_link(portal, EMAIL), tmp_path)
    revision = publish_first_draft(staff, campaign_id)
    visit_main_pages_and_open_vote(sakura)
    read_and_sign_letter(naoko, wishes)
    assert_quorum_is_shown(sakura)
    naoko.clicks("日本語")
    assert naoko.page.locator("html").get_attribute("lang") == "ja"
    assert revision.number == 1


def accept_and_submit_works(naoko: Person, link: str, folder: Path) -> None:
    naoko.opens(link)
    naoko.accepts_invitation()
    naoko.clicks("Open works list")
    table = folder / "works.csv"
    table.write_text(WORKS, encoding="utf-8-sig")
    naoko.uploads_file("File", table)
    naoko.clicks("Preview import")
    naoko.clicks("Import works")
    naoko.clicks("Edit 星空の灯台")
    naoko.fills("First published", "2015")
    naoko.clicks("Save")
    naoko.clicks("Submit list")
    naoko.chooses("Public")
    naoko.clicks("Submit")
    naoko.sees("1 work submitted")


def visit_main_pages_and_open_vote(sakura: Person) -> None:
    sakura.signs_in()
    for label in ("Members", "Settings", "Email log"):
        sakura.clicks(label)
    sakura.clicks("Letters")
    sakura.clicks("Review and send")
    sakura.sees("Signers")
    sakura.clicks("Send for signature")
    sakura.sees("Letter sent for signature.")


def read_and_sign_letter(naoko: Person, wishes: Wishes) -> None:
    naoko.clicks("Your letters")
    naoko.clicks("Review and sign")
    naoko.chooses("Name us publicly")
    wishes.choose("Takahashi Eizo Inc.", "public")
    naoko.enters_password()
    naoko.clicks("Approve and sign")
    naoko.sees("Your answer has been recorded.", "Signed")


def assert_quorum_is_shown(sakura: Person) -> None:
    sakura.clicks("Letters")
    sakura.sees("Enough companies have signed")
    sakura.clicks("View status")
    sakura.sees("Quorum met")
