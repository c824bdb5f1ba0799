"""``make pictures``: take the screenshots in docs/pictures while running the demo to its end.

Ten main pages are captured in both languages, at desktop and phone width, light and dark, as
NAME.LANGUAGE.SCREEN.SCHEME.png. Others, for the tour and the guides, are captured once per language. The
installation is temporary and its data is fictional. ``python -m tests.devtools.screenshots board vote`` takes
only the named screenshots.
"""

import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import Browser

from portal.rehearsal import demo, scenario
from tests.devtools.camera import (
    FOLDER,
    LANGUAGES,
    LOCALIZED_FORMS_FLAG,
    ONLY,
    SCHEMES,
    WIDTHS,
    capture_all_variants,
    capture_both_languages,
    is_selected,
    save_screenshot,
    switch_language,
)
from tests.drafting.letters import ENGLISH
from tests.journeys.people import Person, open_user_browser
from tests.support.servers import ROOT, RunningPortal, launch_browser, running_portal

MAIN_PAGES = (
    "start", "verify", "invitation", "staff-home", "board", "figures", "member-home", "works-preview", "sign-off",
    "letter-issued",
)  # fmt: skip
STILL_OPEN = ("aoi@midorinomori.example", "seun@northlight.example", "izumi@tegaki-guild.example")
"""Demo users who can still sign off, besides the one whose page is captured."""
NOT_YET_IN = "legal@kumo-toys.example"
COLLEAGUE = "clerk@kumo-toys.example"
POWER = "代表取締役の委任状 / power of attorney by the Representative Director"
GIVES_WORKS = "taku@hoshizora.example"
WORKS = """作品名,英題,種別,発表年,持分
星空ニュース劇場,Starlit News Theatre,テレビ,2003
宙の天気図,Weather Map of the Sky,テレビ,平成24年
真夜中の周波数,Midnight Frequency,テレビ,20x1,150%
"""


def main() -> int:
    """Take all screenshots, or the named ones. Return 1 if a main page is missing."""
    ONLY[:] = sys.argv[1:]
    FOLDER.mkdir(parents=True, exist_ok=True)
    for old in FOLDER.glob("*.png"):
        if is_selected(old.name):
            old.unlink()
    with (
        tempfile.TemporaryDirectory(prefix="rensho-pictures-") as folder,
        running_portal(Path(folder) / "portal", demo=True) as portal,
        launch_browser(LOCALIZED_FORMS_FLAG) as browser,
    ):
        capture_demo(browser, portal, Path(folder))
    missing = [name for name in list_main_screenshots() if not (FOLDER / f"{name}.png").exists()]
    total = sum(path.stat().st_size for path in FOLDER.glob("*.png"))
    print(f"{len(list(FOLDER.glob('*.png')))} pictures in {FOLDER.relative_to(ROOT)}, {total // 1024} KB")
    print(*(f"missing: {name}" for name in missing), sep="\n")
    return 1 if missing else 0


def capture_demo(browser: Browser, portal: RunningPortal, folder: Path) -> None:
    """Run the demo from start to end, taking the screenshots along the way."""
    newcomer = capture_onboarding(browser, portal, folder)
    capture_drafting(browser, portal)
    capture_open_vote(browser, portal)
    if all_taken():
        return
    letter = capture_issuance(browser, portal, folder)
    capture_authority_claim(browser, portal, newcomer, folder)
    capture_public_pages(browser, portal, letter)
    capture_vote_opening(browser, portal)
    capture_letter_pages(letter)


def all_taken() -> bool:
    """Return True if specific screenshots were selected and all of them exist."""
    return bool(ONLY) and all(any(FOLDER.glob(f"{name}.*png")) for name in ONLY)


def list_main_screenshots() -> list[str]:
    """Return the names of the main pages' screenshots."""
    return [
        f"{name}.{language}.{screen}.{scheme}"
        for name in MAIN_PAGES
        for language in LANGUAGES
        for screen in WIDTHS
        for scheme in SCHEMES
    ]


# --- Pages ---


def sign_in_demo_user(browser: Browser, portal: RunningPortal, email: str) -> Person:
    """Return a signed-in demo user, with the interface in English."""
    person = open_user_browser(browser, portal.url, email=email, password=scenario.PASSWORD)
    person.opens("/")
    person.signs_in()
    switch_language(person, "en")
    person.opens("/")
    return person


def capture_onboarding(browser: Browser, portal: RunningPortal, folder: Path) -> Person:
    """Capture the invitation, second-factor setup and works preview pages. Return the new user."""
    staff = sign_in_demo_user(browser, portal, demo.STAFF_EMAIL)
    staff.clicks("Members")
    staff.clicks("Kumo Toys Inc. くも玩具株式会社")
    staff.clicks("Send again")
    invited = open_user_browser(browser, portal.url, email=NOT_YET_IN)
    invited.opens_the_mail("くも玩具株式会社", of=2)
    invited.follows_the_link("/invitation/")
    invited.sees("Choose a password")
    link = invited.page.url
    capture_all_variants(invited, "invitation", lambda person: person.opens(link), desk=1700)
    invited.name, invited.password = "雲井 灯", scenario.PASSWORD
    invited.opens(link)
    invited.fills("Your name", invited.name)
    invited.fills("Choose a password", invited.password)
    invited.clicks("Accept the invitation")
    capture_both_languages(invited, "second-factor")
    invited.sets_up_an_app()
    table = folder / "works.csv"
    table.write_text(WORKS, encoding="utf-8-sig")
    giving = sign_in_demo_user(browser, portal, GIVES_WORKS)
    giving.clicks("Works")
    giving.gives_the_file("File", table)
    giving.clicks("Read the file")
    shown = giving.page.url
    capture_all_variants(giving, "works-preview", lambda person: person.opens(shown))
    return invited


def capture_drafting(browser: Browser, portal: RunningPortal) -> None:
    """Capture the brief wizard, clause library, readiness check and members' comments."""
    staff = sign_in_demo_user(browser, portal, demo.STAFF_EMAIL)
    staff.opens("/clauses")
    capture_both_languages(staff, "clauses", height=1200)
    staff.opens("/")
    staff.clicks("View status")
    staff.clicks("Overview")
    campaign = staff.page.url.removesuffix("/board")
    staff.opens(f"{campaign}/brief/demands")
    capture_both_languages(staff, "brief", height=1300)
    staff.opens(f"{campaign}/letters")
    draft = staff.page.locator("main a[href*='/drafts/']").first.get_attribute("href")
    assert draft is not None
    staff.opens(f"{draft}/readiness")
    capture_both_languages(staff, "readiness", height=1300)
    staff.opens(f"{draft}/comments")
    capture_both_languages(staff, "comments", height=1500)
    member = sign_in_demo_user(browser, portal, demo.FEATURED_EMAILS[1])
    member.opens(draft)
    member.clicks("Revision 1")
    capture_both_languages(member, "draft", height=1500)
    member.page.get_by_role("link", name="Comment", exact=True).nth(3).click()
    capture_both_languages(member, "passage", height=1500)


def capture_open_vote(browser: Browser, portal: RunningPortal) -> None:
    """Capture the home pages, board, statistics and sign-off page."""
    staff = sign_in_demo_user(browser, portal, demo.STAFF_EMAIL)
    capture_all_variants(staff, "staff-home", lambda person: person.opens("/"))
    staff.opens("/")
    staff.clicks("View status")
    staff.clicks("Overview")
    board = staff.page.url
    capture_all_variants(staff, "board", lambda person: person.opens(board))
    capture_both_languages(staff, "board-members", lambda person: person.opens(board), at="#the-members")
    staff.opens(board)
    staff.clicks("To the vote")
    capture_both_languages(staff, "vote", height=3000)
    figures = board.removesuffix("/board") + "/figures"
    capture_all_variants(staff, "figures", lambda person: person.opens(figures), desk=2300)
    member = sign_in_demo_user(browser, portal, demo.FEATURED_EMAILS[1])
    capture_all_variants(member, "member-home", lambda person: person.opens("/"))
    member.opens("/")
    member.clicks("Review and sign")
    sign = member.page.url
    capture_all_variants(member, "sign-off", lambda person: person.opens(sign), desk=1800, phone=1620)


def capture_issuance(browser: Browser, portal: RunningPortal, folder: Path) -> Path:
    """Approve, countersign and issue the letter in the browser. Return the path of its PDF."""
    member = sign_in_demo_user(browser, portal, demo.FEATURED_EMAILS[1])
    approve_letter(member)
    capture_both_languages(member, "receipt")
    for email in STILL_OPEN:
        approve_letter(sign_in_demo_user(browser, portal, email))
    staff = sign_in_demo_user(browser, portal, demo.STAFF_EMAIL)
    staff.clicks("View status")
    staff.clicks("Close the vote now")
    officer = sign_in_demo_user(browser, portal, demo.OFFICER_EMAIL)
    officer.clicks("Review and countersign")
    capture_both_languages(officer, "countersign", height=2000)
    capture_both_languages(officer, "countersign-signing", at="#your-countersignature")
    officer.page.get_by_label("Your password", exact=True).first.fill(officer.password)
    officer.clicks("Countersign and issue")
    staff.page.reload()
    staff.clicks("View the issued letter")
    staff.waits_for("Schedule of works (CSV)")
    issued = staff.page.url
    capture_all_variants(staff, "letter-issued", lambda person: person.opens(issued))
    staff.opens(issued)
    staff.clicks("Publish the public edition")
    return staff.downloads("Letter (PDF", "Addressee edition", folder)


def approve_letter(member: Person) -> None:
    """Sign off, with public naming and listing."""
    member.clicks("Review and sign")
    member.proves_who_it_is()
    member.clicks("Approve and sign")
    member.sees("This is your receipt.")


def capture_authority_claim(browser: Browser, portal: RunningPortal, manager: Person, folder: Path) -> None:
    """Capture a manager's authority claim for a colleague, its review, and the company's users."""
    colleague = invite_colleague(browser, portal, manager)
    manager.opens("/")
    manager.page.locator("details.account > summary").click()
    manager.page.get_by_role("link", name="People of your company").click()
    manager.page.get_by_role("link", name=f"Change {colleague.name}").click()
    manager.clicks(f"Claim authority for {colleague.name}")
    capture_both_languages(manager, "authority-claim")
    manager.chooses("Power of attorney")
    manager.fills("Title held, or who gave the power", POWER)
    manager.fills("Date of the document", "2026-10-01")
    power = folder / "power-of-attorney.pdf"
    power.write_bytes(b"%PDF-1.7\n%%EOF\n")
    manager.gives_the_file("Documents", power)
    fill_step_up_password(manager)
    manager.clicks("Claim this authority")
    staff = sign_in_demo_user(browser, portal, demo.STAFF_EMAIL)
    staff.clicks("Check the claims")
    staff.page.get_by_role("link", name=f"Review {colleague.name}").click()
    capture_both_languages(staff, "authority", height=1600)
    staff.clicks("Members")
    staff.clicks("Kumo Toys Inc. くも玩具株式会社")
    capture_both_languages(staff, "people")


def invite_colleague(browser: Browser, portal: RunningPortal, manager: Person) -> Person:
    """Have *manager* invite a contributor, and return the new user after they accept."""
    manager.opens("/")
    manager.page.locator("details.account > summary").click()
    manager.page.get_by_role("link", name="People of your company").click()
    manager.clicks("Invite a person")
    manager.fills("E-mail address", COLLEAGUE)
    manager.chooses("Contributor", begins=True)
    fill_step_up_password(manager)
    manager.clicks("Send the invitation")
    colleague = open_user_browser(
        browser, portal.url, email=COLLEAGUE, name="雲野 進", password=scenario.PASSWORD
    )
    colleague.opens_the_mail("くも玩具株式会社")
    colleague.follows_the_link("/invitation/")
    colleague.fills("Your name", colleague.name)
    colleague.fills("Choose a password", colleague.password)
    colleague.clicks("Accept the invitation")
    return colleague


def fill_step_up_password(person: Person) -> None:
    """Fill in the password if the form requires step-up authentication."""
    field = person.page.get_by_label(person.said("Your password"), exact=True)
    if field.count():
        field.first.fill(person.password)


def capture_public_pages(browser: Browser, portal: RunningPortal, letter: Path) -> None:
    """Capture the public home page and the verification page with a result."""
    stranger = open_user_browser(browser, portal.url)
    capture_all_variants(stranger, "start", lambda person: person.opens("/"))

    def check(person: Person) -> None:
        person.opens("/verify")
        person.gives_the_file("The letter’s PDF", letter)
        person.clicks("Check this file")
        person.sees("What was checked")

    capture_all_variants(stranger, "verify", check)


def capture_vote_opening(browser: Browser, portal: RunningPortal) -> None:
    """Capture the page that opens a vote, using a second letter in the campaign."""
    staff = sign_in_demo_user(browser, portal, demo.STAFF_EMAIL)
    staff.clicks("View status")
    staff.clicks("Overview")
    staff.opens(staff.page.url.removesuffix("/board") + "/letters/new")
    staff.page.get_by_label("Or upload a file").set_input_files(
        {"name": "letter.md", "mimeType": "text/markdown", "buffer": ENGLISH.encode()}
    )
    staff.clicks("Continue")
    draft = staff.page.url.removesuffix("/edit")
    staff.clicks("Publish a revision")
    staff.fills("What changed and why", "A second letter.")
    staff.clicks("Publish")

    def review(person: Person) -> None:
        person.opens(f"{draft}/review")

    def build_rule(person: Person) -> None:
        review(person)
        person.page.locator("details:has(#conditions) > summary").click()
        person.clicks("Build a custom rule")

    capture_both_languages(staff, "vote-opening", review, height=1700)
    capture_both_languages(staff, "vote-opening-meaning", build_rule, at="#conditions", height=1900)


def capture_letter_pages(letter: Path) -> None:
    """Capture the letter's first page and the first page of its schedule of works."""
    pages = subprocess.run(
        ["pdftotext", letter, "-"], capture_output=True, text=True, check=True
    ).stdout.split("\f")
    schedule = next(number for number, text in enumerate(pages, 1) if ": Schedule of Works" in text)
    for name, number in (("letter-first-page", 1), ("letter-schedule", schedule)):
        command = [
            "pdftoppm",
            "-r",
            "96",
            "-f",
            str(number),
            "-l",
            str(number),
            "-png",
            "-singlefile",
            letter,
        ]
        if is_selected(name):
            save_screenshot(name, subprocess.run(command, capture_output=True, check=True).stdout, colours=32)


if __name__ == "__main__":
    sys.exit(main())
