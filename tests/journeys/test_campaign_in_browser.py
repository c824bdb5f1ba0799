"""A whole campaign in a browser, from the first administrator to anonymous verification of the letter."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import tomli_w
from playwright.sync_api import Browser

from portal.core.i18n.messages import msg
from portal.rehearsal import demo, scenario
from tests.application.demo_after_issue import load_example_brief
from tests.journeys.people import Person, open_user_browser
from tests.support.audit.wishes import Wishes
from tests.support.programs import require_program
from tests.support.servers import ROOT, RunningPortal, running_portal

pytestmark = pytest.mark.browser

PASSWORD = "paper boats under the bridge"
WORKS = """作品名,英題,種別,発表年,持分
髙橋さんの灯台,The Lighthouse of Mr Takahashi,テレビ,2014
𠮷田屋の猫,The Yoshidaya Cat,映画,2018
Café de l'été,,漫画,20x1,150%
Le Phare aux étoiles,,映画,2019
"""


@pytest.fixture
def portal(tmp_path: Path) -> Iterator[RunningPortal]:
    with running_portal(tmp_path / "portal", demo=True) as running:
        yield running


@pytest.mark.soak
def test_campaign_runs_in_browser_from_setup_to_verified_letter(
    browser: Browser, empty_portal: RunningPortal, tmp_path: Path, wishes: Wishes
):
    def open_browser(name: str, email: str) -> Person:
        return open_user_browser(browser, empty_portal.url, name=name, email=email, password=PASSWORD)

    sakura = open_browser("雲野 さくら", "sakura@alliance.example")
    makoto = open_browser("星川 誠", "makoto@alliance.example")
    naoko = open_browser("髙橋 直子", "naoko@takahashi-eizo.example")
    anonymous = open_user_browser(browser, empty_portal.url)

    create_first_administrator(sakura, empty_portal)
    set_up_association(sakura)
    invite_officer(sakura, makoto)
    accept_officer_invitation(makoto)

    add_member(sakura)
    invite_signatory(sakura, naoko)
    accept_member_invitation(naoko)

    create_campaign_and_invite_member(sakura)
    open_invitation(naoko)
    upload_works_with_error(naoko, tmp_path)
    import_and_submit_works(naoko)

    write_and_circulate_letter(sakura, tmp_path)
    read_draft(naoko)
    open_vote(sakura)
    sign_letter(naoko, wishes)

    close_vote(sakura)
    countersign(makoto)
    open_issued_letter(sakura)
    letter = download_public_letter(naoko, tmp_path)
    assert_letter_lists_signers_and_works(letter)
    assert_letter_verifies(anonymous, letter)
    assert_modified_copy_is_rejected(anonymous, letter)

    for person in (sakura, makoto, naoko, anonymous):
        assert person.browser_errors == []


# --- the secretariat ------------------------------------------------------------------------------


def operator_environment(portal: RunningPortal) -> dict[str, str]:
    """Return the environment for running commands against *portal*."""
    inherited = {key: value for key, value in os.environ.items() if not key.startswith("RENSHO_")}
    return {**inherited, "RENSHO_DATA": str(portal.data), "RENSHO_BASE_URL": portal.url, "LANG": "C.UTF-8"}


def create_first_administrator(sakura: Person, portal: RunningPortal) -> None:
    output = subprocess.run(
        [
            sys.executable,
            "-m",
            "flask",
            "--app",
            "wsgi",
            "portal",
            "init",
            "--admin",
            sakura.email,
            "--name",
            sakura.name,
        ],
        cwd=ROOT,
        env=operator_environment(portal),
        capture_output=True,
        text=True,
        check=True,
        timeout=60,
    ).stdout
    link = re.search(rf"{re.escape(portal.url)}/invitation/\S+", output)
    assert link, output
    sakura.opens(link.group())
    sakura.sees("Set up your portal", "Administrator", sakura.email)
    sakura.accepts_invitation()


def set_up_association(sakura: Person) -> None:
    sakura.clicks("Enter your association’s name")
    sakura.fills("Name (Latin script)", "Fictional Content Alliance")
    sakura.fills("Name (Japanese)", "架空コンテンツ連合会")
    sakura.fills("Reference number prefix", "FCA")
    sakura.fills("Address (Latin script)", "4-1 Sora Building\nTokyo 000-0000, Japan")
    sakura.fills("Address (Japanese)", "〒000-0000 東京都三日月区雲ノ町4-1")
    sakura.fills("Reply-to email address", "secretariat@alliance.example")
    sakura.clicks("Save")
    sakura.sees("Settings saved.")
    sakura.clicks("Settings")
    sakura.sees("Current level: Strict")


def invite_officer(sakura: Person, makoto: Person) -> None:
    sakura.clicks("Users")
    sakura.clicks("Invite user")
    sakura.fills("Email address", makoto.email)
    sakura.fills("Name", makoto.name)
    sakura.chooses("Officer", begins=True)
    sakura.fills("Job title in Japanese", "代表理事")
    sakura.fills("Job title in English", "Representative Director")
    sakura.picks("Email language", "English")
    sakura.enters_password()
    sakura.clicks("Send invitation")
    sakura.sees(f"Invitation sent to {makoto.email}.", "Invited to join")


def accept_officer_invitation(makoto: Person) -> None:
    makoto.opens_email("Fictional Content Alliance asks you to countersign its letters")
    makoto.follows_email_link("/invitation/")
    makoto.sees("Officer")
    makoto.accepts_invitation()


def add_member(sakura: Person) -> None:
    sakura.clicks("Members")
    sakura.clicks("Add member")
    sakura.fills("Legal name (Latin script)", "Takahashi Eizo Inc.")
    sakura.fills("Legal name (Japanese)", "髙橋映像株式会社")
    sakura.fills("Phonetic name (katakana)", "タカハシエイゾウ")
    sakura.page.locator("#member-details > summary").click()
    sakura.fills("Category (optional)", "animation")
    sakura.clicks("Save")
    sakura.sees("Member added.", "髙橋映像株式会社")


def invite_signatory(sakura: Person, naoko: Person) -> None:
    sakura.clicks("Add a user with an account")
    sakura.fills("Email address", naoko.email)
    sakura.fills("Name", naoko.name)
    sakura.chooses("Signer", begins=True)
    sakura.fills("Job title in English", "General Counsel")
    sakura.fills("Basis of signing authority", "General Counsel, power of attorney of 1 April 2026")
    sakura.picks("Email language", "English")
    sakura.enters_password()
    sakura.clicks("Send invitation")
    sakura.sees(f"Invitation sent to {naoko.email}.")


def create_campaign_and_invite_member(sakura: Person) -> None:
    sakura.opens("/letters/new")
    sakura.chooses("Use a template")
    sakura.fills("Recipient", "Example Motion Labs, Inc.")
    sakura.chooses("Collect works lists")
    sakura.clicks("Continue")
    campaign = re.search(r"/campaigns/\w+", sakura.page.url)[0]
    sakura.opens(f"{campaign}/edit")
    sakura.fills("Title (English)", "Fable Video 2: use of members' works")
    sakura.fills("Title (Japanese)", "「Fable Video 2」における会員著作物の利用について")
    sakura.fills("Summary (English)", "A service returns clips that show our members' characters.")
    sakura.fills("Postal address (optional)", "100 Invention Way\nSample City, CA 90000")
    sakura.clicks("Save")
    sakura.opens(f"{campaign}/invite")
    sakura.chooses("Takahashi Eizo Inc.", begins=True)
    sakura.clicks("Invite selected members")
    sakura.sees("1 member invited to take part.", "Takahashi Eizo Inc.")


def write_and_circulate_letter(sakura: Person, folder: Path) -> None:
    sakura.clicks("Letters")
    sakura.clicks("Write letter")
    brief = folder / "brief.toml"
    brief.write_text(tomli_w.dumps(load_example_brief().as_json()), encoding="utf-8")
    sakura.chooses("Upload a file")
    sakura.uploads_file("Letter file", brief)
    sakura.clicks("Continue")
    sakura.sees("Letter created.")
    sakura.clicks("Upload exhibit files")
    sakura.uploads_exhibit_files(folder, 4)
    sakura.clicks("Add exhibits")
    sakura.sees("4 exhibits added.")
    sakura.circulates_draft()
    sakura.sees("Example Motion Labs")


def open_vote(sakura: Person) -> None:
    sakura.clicks("Letters")
    sakura.clicks("Review and send")
    sakura.sees("Signers", "Takahashi Eizo Inc.")
    sakura.clicks("Send for signature")
    sakura.sees("Letter sent for signature.")


def close_vote(sakura: Person) -> None:
    sakura.clicks("Letters")
    sakura.sees("Enough companies have signed")
    sakura.clicks("View status")
    sakura.sees("Quorum met")
    sakura.clicks("Close signing now")
    sakura.sees("Signing closed. The letter is ready to countersign.")


def open_issued_letter(sakura: Person) -> None:
    sakura.opens_email("Issued:")
    sakura.follows_email_link("/issues/")
    sakura.sees("Send to recipient")
    sakura.page.goto(sakura.page.url.removesuffix("/send"))
    sakura.waits_for("Schedule of works (CSV)")


# --- the officer ----------------------------------------------------------------------------------


def countersign(makoto: Person) -> None:
    makoto.opens_email("Please countersign")
    makoto.follows_email_link("/rounds/")
    makoto.sees("Takahashi Eizo Inc.", "Preview letter (PDF)")
    makoto.page.get_by_label("Your password", exact=True).first.fill(makoto.password)
    makoto.clicks("Countersign and issue")
    makoto.sees("Letter issued.", "FCA-")


# --- the member -----------------------------------------------------------------------------------


def accept_member_invitation(naoko: Person) -> None:
    naoko.opens_email("invites you to act for Takahashi Eizo Inc.")
    naoko.follows_email_link("/invitation/")
    naoko.sees("Takahashi Eizo Inc.", "Signer")
    naoko.accepts_invitation()
    naoko.sees("No letters yet. We will email you")


def open_invitation(naoko: Person) -> None:
    naoko.opens_email("Takahashi Eizo Inc. is invited to take part")
    naoko.follows_email_link("/campaigns/")
    naoko.sees("A service returns clips that show our members' characters.")


def upload_works_with_error(naoko: Person, folder: Path) -> None:
    table = folder / "works.csv"
    table.write_text(WORKS, encoding="utf-8-sig")
    naoko.clicks("Open works list")
    naoko.uploads_file("File", table)
    naoko.clicks("Preview import")
    naoko.sees(
        "1 row has errors",
        "20x1",
        "髙橋さんの灯台",
        "𠮷田屋の猫",
        "Le Phare aux étoiles",
    )


def import_and_submit_works(naoko: Person) -> None:
    naoko.clicks("Import works")
    naoko.sees("Your list now has 3 works.", "髙橋さんの灯台")
    naoko.clicks("Fix errors")
    naoko.sees("20x1")
    naoko.clicks("Remove")
    naoko.sees("1 row removed.")
    naoko.clicks("Submit list")
    naoko.chooses("Public")
    naoko.clicks("Submit")
    naoko.sees("3 works submitted")


def read_draft(naoko: Person) -> None:
    naoko.clicks("Your letters")
    naoko.clicks("Read draft")
    naoko.sees("Example Motion Labs", "Fable Video 2")


def sign_letter(naoko: Person, wishes: Wishes) -> None:
    naoko.opens_email("Please review and sign")
    naoko.follows_email_link("/rounds/")
    naoko.page.get_by_text(naoko.translate("More options")).click()
    naoko.sees(
        "Takahashi Eizo Inc.", "髙橋映像株式会社", "General Counsel, power of attorney of 1 April 2026"
    )
    naoko.chooses("Name us publicly")
    wishes.choose("Takahashi Eizo Inc.", "public")
    naoko.fills("Your password", "not her password")
    naoko.clicks("Approve and sign")
    naoko.sees("Your answer was not sent.")
    naoko.enters_password()  # the other fields are preserved
    naoko.clicks("Approve and sign")
    naoko.sees("Your answer has been recorded.", "髙橋映像株式会社", "Signed")


def download_public_letter(naoko: Person, folder: Path) -> Path:
    naoko.opens_email("Issued:")
    naoko.follows_email_link("/issues/")
    letter = naoko.downloads("Download letter (PDF)", folder)
    assert letter.name.endswith(".pdf")
    return letter


# --- verifying the letter --------------------------------------------------------------------------


def assert_letter_lists_signers_and_works(letter: Path) -> None:
    text = subprocess.run(
        [require_program("pdftotext"), "-layout", letter, "-"], capture_output=True, text=True, check=True
    ).stdout
    for expected in (
        "髙橋映像株式会社",
        "Takahashi Eizo Inc.",
        "架空コンテンツ連合会",
        "Representative Director",
    ):
        assert expected in text
    for title in ("髙橋さんの灯台", "𠮷田屋の猫", "Le Phare aux étoiles"):
        assert title in text
    assert "Café" not in text  # the row that was left out


def assert_letter_verifies(anonymous: Person, letter: Path) -> None:
    anonymous.opens("/")
    anonymous.clicks("Verify a letter")
    anonymous.uploads_file("Letter PDF", letter)
    anonymous.clicks("Verify file")
    anonymous.sees("This file is genuine", letter.name.split()[0], "Example Motion Labs, Inc.")


def assert_modified_copy_is_rejected(anonymous: Person, letter: Path) -> None:
    copy = letter.with_name("copy.pdf")
    copy.write_bytes(letter.read_bytes() + b"\n")
    anonymous.uploads_file("Letter PDF", copy)
    anonymous.clicks("Verify file")
    anonymous.sees("This is not the file that was issued.")
    assert "This file is genuine" not in anonymous.reads()


# --- the member's part, in Japanese ---------------------------------------------------------------


def in_japanese(english: str) -> str:
    return msg(english).render("ja")


@pytest.mark.soak
def test_a_member_signs_off_in_japanese(browser: Browser, portal: RunningPortal, wishes: Wishes):
    shota = open_user_browser(browser, portal.url, email=demo.FEATURED_EMAILS[1], password=scenario.PASSWORD)
    shota.opens("/")
    shota.clicks("日本語")
    shota.translate = in_japanese
    assert shota.page.locator("html").get_attribute("lang") == "ja"
    sign_in_in_japanese(shota)
    view_works_in_japanese(shota)
    sign_letter_in_japanese(shota)
    wishes.choose("銀河ほたる動画株式会社", "addressee")
    assert shota.browser_errors == []


def sign_in_in_japanese(shota: Person) -> None:
    shota.signs_in()
    shota.clicks("Review and sign")
    assert "銀河ほたる動画株式会社" in shota.page.locator("header").inner_text()


def view_works_in_japanese(shota: Person) -> None:
    shota.clicks("Change list")
    shota.sees("夜汽車のリンゴ", "空飛ぶ図書館")


def sign_letter_in_japanese(shota: Person) -> None:
    shota.clicks("Back to letter")
    shota.sees("銀河ほたる動画株式会社", "Review and sign")
    shota.chooses("Name us to the recipients only")
    shota.accepts_missing_works()
    shota.clicks("Approve and sign")
    shota.sees("Your answer has been recorded.")
    shota.page.get_by_text(shota.translate("View receipt")).click()
    shota.sees("recipients only")
    shota.opens_email("【回答控え】")
    shota.sees("銀河ほたる動画株式会社")
