"""From a downloaded backup to a working portal on another server, in the browser alone."""

import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page

from portal.identity.mfa import totp
from tests.support.servers import running_portal

pytestmark = pytest.mark.browser

ADMIN = "hana@alliance.example"
PASSWORD = "plum harbour lantern seven"
PASSPHRASE = "three words and 合言葉"
SETUP_LINK = re.compile(r"http://\S+/setup/\S+")


def set_up_and_download(page: Page, link: str, path: Path) -> str:
    """Save a new portal's backup at *path*, and return the secret of the administrator's app."""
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
    page.goto(link.partition("/setup/")[0] + "/settings/backup")
    page.locator("#key_password").fill(PASSPHRASE)
    page.locator("#repeat_password").fill(PASSPHRASE)
    page.get_by_label("Your password").fill(PASSWORD)
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    download.value.save_as(path)
    assert page.get_by_text("Backup requested.").is_visible()
    assert not any(field.input_value() for field in page.locator("[type=password]").all())
    return secret


def upload(page: Page, path: Path, passphrase: str) -> None:
    page.get_by_label("Backup file").set_input_files(path)
    page.get_by_label("Passphrase").fill(passphrase)
    page.get_by_role("button", name="Restore backup").click()


def test_downloaded_backup_is_restored_on_the_setup_page_without_javascript(browser: Browser, tmp_path: Path):
    path = tmp_path / "backup.rensho"
    with running_portal(tmp_path / "old", fast=True) as old, browser.new_context(locale="en") as context:
        secret = set_up_and_download(context.new_page(), SETUP_LINK.search(old.output)[0], path)

    with (
        running_portal(tmp_path / "new", workers=1) as new,
        browser.new_context(locale="en", java_script_enabled=False) as context,
    ):
        page, link = context.new_page(), SETUP_LINK.search(new.output)[0]
        page.goto(link)
        page.get_by_role("link", name="Restore a backup").click()
        upload(page, path, "some other words")
        page.get_by_text("The key passphrase is incorrect.").wait_for()
        upload(page, path, PASSPHRASE)
        page.get_by_role("heading", name="Restoring the backup").wait_for()
        assert context.request.get(f"{new.url}/healthz", timeout=60_000).status == 200
        page.get_by_text("The backup was restored.").wait_for(timeout=120_000)

        page.locator("#email").fill(ADMIN)
        page.locator("#password").fill(PASSWORD)
        page.locator("#password").press("Enter")
        page.locator("#code").fill(totp.generate_code(secret, totp.get_time_step(datetime.now(UTC)) + 1))
        page.locator("#code").press("Enter")
        page.get_by_role("link", name="Settings", exact=True).first.wait_for()
        assert "Creators Alliance" in page.title()
        status = page.goto(f"{new.url}/settings/status").text()
        assert "Keys included" in status
        assert ".rensho" not in status
        assert page.goto(f"{link}/restore").status == 404
        assert not list(new.data.glob("*.rensho"))
