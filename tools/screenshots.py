"""``make pictures``: take the screenshots in docs/pictures from a temporary demo installation.

Nine pages and a letter's first page are captured in English and Japanese, plus one phone view.
Run ``make guides`` afterwards, because the printable guides embed them.
"""

import subprocess
import tempfile
from pathlib import Path

from playwright.sync_api import Browser

from portal.config import ROOT
from portal.rehearsal import demo, scenario
from portal.rehearsal.inputs import EXAMPLE
from tests.journeys.people import Person, open_user_browser
from tests.support.servers import RunningPortal, launch_browser, running_portal
from tools.camera import (
    FOLDER,
    LOCALIZED_FORMS_FLAG,
    PHONE,
    capture_both_languages,
    save_screenshot,
    switch_language,
    take_screenshot,
)

OTHER_SIGNERS = ("aoi@midorinomori.example", "seun@northlight.example", "izumi@tegaki-guild.example")
"""Demo users who have yet to sign, besides the one whose home page is captured."""
WORKS_CONTRIBUTOR = "taku@hoshizora.example"
WORKS = """作品名,英題,種別,発表年,持分
星空ニュース劇場,Starlit News Theatre,テレビ,2003,
宙の天気図,Weather Map of the Sky,テレビ,平成24年,
真夜中の周波数,Midnight Frequency,テレビ,2011,150%
"""
SIGNERS = """Acme Films Ltd, Jane Smith, jane@acme.example
Bell & Sons Publishing, Bo Bell, bo@bell.example
株式会社青空, 山田 太郎, yamada@aozora.example
"""


def main() -> None:
    """Run the demo to its end, taking the screenshots along the way."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    with (
        tempfile.TemporaryDirectory(prefix="rensho-pictures-") as temporary,
        running_portal(Path(temporary) / "portal", demo=True) as portal,
        launch_browser(LOCALIZED_FORMS_FLAG) as browser,
    ):
        folder = Path(temporary)
        capture_works_preview(sign_in_demo_user(browser, portal, WORKS_CONTRIBUTOR), folder)
        staff = sign_in_demo_user(browser, portal, demo.STAFF_EMAIL)
        capture_both_languages(staff, "staff-home")
        staff.clicks("Fable Video 2: use of members’ works")
        capture_both_languages(staff, "status")
        capture_signing(open_user_browser(browser, portal.url))
        capture_member_home(sign_in_demo_user(browser, portal, demo.FEATURED_EMAILS[1]))
        for email in OTHER_SIGNERS:
            member = sign_in_demo_user(browser, portal, email)
            member.clicks("Review and sign")
            approve_letter(member)
        staff.page.reload()
        staff.clicks("Close signing now")
        letter = capture_issue(staff, sign_in_demo_user(browser, portal, demo.OFFICER_EMAIL), folder)
        capture_first_page(letter, "ja")
        capture_first_page(ROOT / "docs/examples/general.pdf", "en")
        capture_verification(open_user_browser(browser, portal.url), letter)
        capture_review(staff)


def sign_in_demo_user(browser: Browser, portal: RunningPortal, email: str) -> Person:
    """Return a signed-in demo user, with the interface in English."""
    person = open_user_browser(browser, portal.url, email=email, password=scenario.PASSWORD)
    person.opens("/")
    person.signs_in()
    switch_language(person, "en")
    person.opens("/")
    return person


def capture_works_preview(member: Person, folder: Path) -> None:
    """Capture the preview of a works list with one invalid row."""
    table = folder / "works.csv"
    table.write_text(WORKS, encoding="utf-8-sig")
    member.clicks("Works")
    member.uploads_file("File", table)
    member.clicks("Preview import")
    capture_both_languages(member, "works-preview")


def capture_signing(signer: Person) -> None:
    """Capture the signing page as the demo's signer without an account opens it from their email."""
    switch_language(signer, "ja")  # Without a choice, the link opens in the language of its email.
    signer.opens("/demo/email")
    with signer.page.expect_navigation():
        signer.page.locator('main a[href*="/sign/"]').first.click()
    capture_both_languages(signer, "sign-off")
    take_screenshot(signer, "sign-off.en.phone", PHONE)


def capture_member_home(member: Person) -> None:
    """Capture a member's home page, then sign."""
    capture_both_languages(member, "member-home")
    member.clicks("Review and sign")
    approve_letter(member)


def approve_letter(member: Person) -> None:
    """Sign on the open signing page, choosing to be named publicly."""
    member.page.get_by_label("Name us publicly").check()
    member.enters_password()
    member.accepts_missing_works()
    member.clicks("Approve and sign")
    member.sees("Your answer has been recorded.")


def capture_issue(staff: Person, officer: Person, folder: Path) -> Path:
    """Capture the countersigning page and the issued letter. Return the path of the letter's PDF."""
    officer.page.goto(staff.page.url)
    capture_both_languages(officer, "countersign")
    officer.page.get_by_label("Your password", exact=True).first.fill(officer.password)
    officer.clicks("Countersign and issue")
    staff.page.reload()
    staff.clicks("All files")
    staff.waits_for("Schedule of works (CSV)")
    capture_both_languages(staff, "letter-issued")
    letter = Path(staff.downloads("Letter (PDF", "Recipient edition", folder))
    staff.clicks("Publish letter")
    return letter


def capture_first_page(letter: Path, language: str) -> None:
    """Render the first page of a letter."""
    command = ["pdftoppm", "-r", "96", "-l", "1", "-png", "-singlefile", str(letter)]
    image = subprocess.run(command, capture_output=True, check=True).stdout
    save_screenshot(f"letter-first-page.{language}", image, colours=32)


def capture_verification(visitor: Person, letter: Path) -> None:
    """Capture the result of verifying a genuine letter."""

    def verify() -> None:
        visitor.opens("/verify")
        visitor.uploads_file("Letter PDF", letter)
        visitor.clicks("Verify file")
        visitor.sees("Verification details")

    capture_both_languages(visitor, "verify", verify)


def capture_review(staff: Person) -> None:
    """Start a new letter and capture its review page."""
    staff.opens("/")
    staff.clicks("New letter")
    staff.fills("Recipient", "Paper Kite Store")
    staff.chooses("Upload a file")
    staff.uploads_file("Letter file", EXAMPLE / "joint-letter.md")
    staff.clicks("Continue")
    staff.fills("Signers, one per line", SIGNERS)
    staff.clicks("Continue")
    staff.sees("New company")
    staff.clicks("Continue")
    capture_both_languages(staff, "review")


if __name__ == "__main__":
    main()
