"""From an empty installation to a delivered email and an uploaded certificate, in the browser alone."""

import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page

from portal.identity.mfa import totp
from tests.browser import pages
from tests.support.notifications.relay import running_mail_server
from tests.support.ops.seals import PASSPHRASE, make_certificate_file
from tests.support.servers import running_portal

pytestmark = pytest.mark.browser

ADMIN = "hana@alliance.example"
PASSWORD = "plum harbour lantern seven"


def set_up_portal(page: Page, link: str) -> None:
    page.goto(link)
    page.get_by_label("Your full name").fill("Hana Sato")
    page.get_by_label("Your email address").fill(ADMIN)
    page.get_by_label("Choose a password").fill(PASSWORD)
    page.get_by_label("Association name").fill("Creators Alliance")
    page.locator("#officer_title").fill("Secretary General")
    page.get_by_role("button", name="Create portal").click()
    secret = page.locator("code.secret").inner_text().replace("-", "")
    page.locator("#new_code").fill(totp.generate_code(secret, totp.get_time_step(datetime.now(UTC))))
    page.get_by_role("button", name="Verify and continue").click()


def open_settings(page: Page, name: str) -> None:
    page.get_by_role("link", name="Settings", exact=True).first.click()
    page.get_by_text("Advanced", exact=True).click()
    page.get_by_role("link", name=name).click()
    page.get_by_role("heading", level=1, name=name).wait_for()


def test_administrator_configures_email_server_and_seal_certificate_in_browser(
    browser: Browser, tmp_path: Path
) -> None:
    with (
        running_mail_server() as smtp,
        running_portal(tmp_path / "data", fast=True) as portal,
        browser.new_context(locale="en", viewport={"width": 1280, "height": 900}) as context,
    ):
        page = context.new_page()
        set_up_portal(page, re.search(r"http://\S+/setup/\S+", portal.output)[0])

        open_settings(page, "Email server")
        page.get_by_role("link", name="Another service").click()
        page.get_by_label("Server", exact=True).fill("127.0.0.1")
        page.get_by_label("Port", exact=True).fill(str(smtp.port))
        page.get_by_label("Sender").fill("office@alliance.example")
        page.get_by_label("Your password").fill(PASSWORD)
        page.get_by_role("button", name="Save settings").click()
        page.get_by_text(f"Test email sent to {ADMIN}").wait_for()
        assert any(mail.rcpt_tos == [ADMIN] and b"Test email" in mail.content for mail in smtp.envelopes)
        assert context.request.get(f"{portal.url}/inbox").status == 404

        self_signed = context.request.get(f"{portal.url}/verify/seal.pem").text()
        open_settings(page, "Seal certificate")
        file = {"name": "seal.p12", "mimeType": "application/x-pkcs12", "buffer": make_certificate_file()}
        page.get_by_label("Certificate file").set_input_files(file)
        page.get_by_label("Passphrase").fill(PASSPHRASE)
        page.get_by_label("Your password").fill(PASSWORD)
        page.get_by_role("button", name="Upload certificate").click()
        page.get_by_text("CN=Alliance Seal").wait_for()
        assert pages.check_overflow(page, "Seal certificate") == []
        assert context.request.get(f"{portal.url}/verify/seal.pem").text() != self_signed

        # The worker runs in another process, which started before the server was saved.
        with browser.new_context(locale="en") as visitor:
            sent_before, reset = len(smtp.envelopes), visitor.new_page()
            reset.goto(f"{portal.url}/reset")
            reset.locator("#email").fill(ADMIN)
            reset.locator("#email").press("Enter")
            for _ in range(300):
                if len(smtp.envelopes) > sent_before:
                    break
                reset.wait_for_timeout(100)
            assert len(smtp.envelopes) > sent_before
