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
    FORMS_IN_THE_LANGUAGE_OF_THE_PAGE,
    LANGUAGES,
    ONLY,
    SCHEMES,
    WIDTHS,
    every_way,
    in_both_languages,
    is_asked_for,
    keep,
    speak,
)
from tests.journeys.people import Person, at_a_browser
from tests.support.servers import ROOT, Running, headless, running_portal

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
WORKS = """作品名,英題,種別,発表年
星空ニュース劇場,Starlit News Theatre,テレビ,2003
宙の天気図,Weather Map of the Sky,テレビ,平成24年
真夜中の周波数,Midnight Frequency,テレビ,20x1
"""


def main() -> int:
    """Take all screenshots, or the named ones. Return 1 if a main page is missing."""
    ONLY[:] = sys.argv[1:]
    FOLDER.mkdir(parents=True, exist_ok=True)
    for old in FOLDER.glob("*.png"):
        if is_asked_for(old.name):
            old.unlink()
    with (
        tempfile.TemporaryDirectory(prefix="rensho-pictures-") as folder,
        running_portal(Path(folder) / "portal", demo=True) as portal,
        headless(FORMS_IN_THE_LANGUAGE_OF_THE_PAGE) as browser,
    ):
        play_and_take(browser, portal, Path(folder))
    missing = [name for name in wanted() if not (FOLDER / f"{name}.png").exists()]
    total = sum(path.stat().st_size for path in FOLDER.glob("*.png"))
    print(f"{len(list(FOLDER.glob('*.png')))} pictures in {FOLDER.relative_to(ROOT)}, {total // 1024} KB")
    print(*(f"missing: {name}" for name in missing), sep="\n")
    return 1 if missing else 0


def play_and_take(browser: Browser, portal: Running, folder: Path) -> None:
    """Run the demo from start to end, taking the screenshots along the way."""
    newcomer = what_a_new_member_meets(browser, portal, folder)
    how_the_draft_is_written(browser, portal)
    while_the_vote_is_open(browser, portal)
    if all_taken():
        return
    letter = play_to_the_end(browser, portal, folder)
    people_and_their_authority(browser, portal, newcomer, folder)
    what_a_stranger_meets(browser, portal, letter)
    how_a_vote_is_opened(browser, portal)
    pages_of_the_letter(letter)


def all_taken() -> bool:
    """Return True if specific screenshots were selected and all of them exist."""
    return bool(ONLY) and all(any(FOLDER.glob(f"{name}.*png")) for name in ONLY)


def wanted() -> list[str]:
    """Return the names of the main pages' screenshots."""
    return [
        f"{name}.{language}.{screen}.{scheme}"
        for name in MAIN_PAGES
        for language in LANGUAGES
        for screen in WIDTHS
        for scheme in SCHEMES
    ]


# --- Pages ---


def sitting(browser: Browser, portal: Running, email: str) -> Person:
    """Return a signed-in demo user, with the interface in English."""
    person = at_a_browser(browser, portal.url, email=email, password=scenario.PASSWORD)
    person.opens("/")
    person.signs_in()
    speak(person, "en")
    person.opens("/")
    return person


def what_a_new_member_meets(browser: Browser, portal: Running, folder: Path) -> Person:
    """Capture the invitation, second-factor setup and works preview pages. Return the new user."""
    staff = sitting(browser, portal, demo.STAFF_EMAIL)
    staff.clicks("Members")
    staff.clicks("Kumo Toys Inc. くも玩具株式会社")
    staff.clicks("Send again")
    invited = at_a_browser(browser, portal.url, email=NOT_YET_IN)
    invited.opens_the_mail("くも玩具株式会社", of=2)
    invited.follows_the_link("/invitation/")
    invited.sees("Choose a password")
    link = invited.page.url
    every_way(invited, "invitation", lambda person: person.opens(link), desk=1700)
    invited.name, invited.password = "雲井 灯", scenario.PASSWORD
    invited.opens(link)
    invited.fills("Your name", invited.name)
    invited.fills("Choose a password", invited.password)
    invited.clicks("Accept the invitation")
    in_both_languages(invited, "second-factor")
    invited.sets_up_an_app()
    table = folder / "works.csv"
    table.write_text(WORKS, encoding="utf-8-sig")
    giving = sitting(browser, portal, GIVES_WORKS)
    giving.clicks("Open the works list")
    giving.gives_the_file("File", table)
    giving.clicks("Read the file")
    shown = giving.page.url
    every_way(giving, "works-preview", lambda person: person.opens(shown))
    return invited


def how_the_draft_is_written(browser: Browser, portal: Running) -> None:
    """Capture the brief wizard, clause library, readiness check and members' comments."""
    staff = sitting(browser, portal, demo.STAFF_EMAIL)
    staff.opens("/clauses")
    in_both_languages(staff, "clauses", height=1200)
    staff.opens("/")
    staff.clicks("Board")
    campaign = staff.page.url.removesuffix("/board")
    staff.opens(f"{campaign}/brief/demands")
    in_both_languages(staff, "brief", height=1300)
    staff.opens(f"{campaign}/letters")
    draft = staff.page.locator("main a[href*='/drafts/']").first.get_attribute("href")
    assert draft is not None
    staff.opens(f"{draft}/readiness")
    in_both_languages(staff, "readiness", height=1300)
    staff.opens(f"{draft}/comments")
    in_both_languages(staff, "comments", height=1500)
    member = sitting(browser, portal, demo.SHOWN[1])
    member.opens(draft)
    member.clicks("Revision 1")
    in_both_languages(member, "draft", height=1500)
    member.page.get_by_role("link", name="Comment", exact=True).nth(3).click()
    in_both_languages(member, "passage", height=1500)


def while_the_vote_is_open(browser: Browser, portal: Running) -> None:
    """Capture the home pages, board, statistics and sign-off page."""
    staff = sitting(browser, portal, demo.STAFF_EMAIL)
    every_way(staff, "staff-home", lambda person: person.opens("/"))
    staff.opens("/")
    staff.clicks("Board")
    board = staff.page.url
    every_way(staff, "board", lambda person: person.opens(board))
    in_both_languages(staff, "board-members", lambda person: person.opens(board), at="#the-members")
    staff.opens(board)
    staff.clicks("To the vote")
    in_both_languages(staff, "vote", height=3000)
    figures = board.removesuffix("/board") + "/figures"
    every_way(staff, "figures", lambda person: person.opens(figures), desk=2300)
    member = sitting(browser, portal, demo.SHOWN[1])
    every_way(member, "member-home", lambda person: person.opens("/"))
    member.opens("/")
    member.clicks("Sign off")
    sign = member.page.url
    every_way(member, "sign-off", lambda person: person.opens(sign), desk=1800, phone=1620)
    member.opens(sign)
    in_both_languages(member, "sign-off-decision", at="#the-decision")


def play_to_the_end(browser: Browser, portal: Running, folder: Path) -> Path:
    """Approve, countersign and issue the letter in the browser. Return the path of its PDF."""
    member = sitting(browser, portal, demo.SHOWN[1])
    approves(member)
    in_both_languages(member, "receipt")
    for email in STILL_OPEN:
        approves(sitting(browser, portal, email))
    staff = sitting(browser, portal, demo.STAFF_EMAIL)
    staff.clicks("To the vote")
    staff.clicks("Declare it carried now")
    officer = sitting(browser, portal, demo.OFFICER_EMAIL)
    officer.clicks("To the countersignatures")
    in_both_languages(officer, "countersign", height=2000)
    in_both_languages(officer, "countersign-signing", at="#your-countersignature")
    officer.page.get_by_label("Your password", exact=True).first.fill(officer.password)
    officer.clicks("Countersign")
    staff.clicks("Home")
    staff.clicks("Issue the letter")
    staff.proves_who_it_is()
    staff.clicks("Issue the letter now")
    staff.waits_for("Schedule of works (CSV)")
    issued = staff.page.url
    every_way(staff, "letter-issued", lambda person: person.opens(issued))
    staff.opens(issued)
    staff.clicks("Publish the public edition")
    return staff.downloads("Letter (PDF", "Addressee edition", folder)


def approves(member: Person) -> None:
    """Sign off, with public naming and listing."""
    member.clicks("Sign off")
    member.chooses("Approve")
    member.chooses("We approve the text.")
    member.chooses("We give the mandate.")
    member.chooses("Publicly", begins=True)
    member.chooses("In both editions", begins=True)
    member.proves_who_it_is()
    member.clicks("Place the decision")
    member.sees("This is the receipt.")


def people_and_their_authority(browser: Browser, portal: Running, manager: Person, folder: Path) -> None:
    """Capture a manager's authority claim for a colleague, its review, and the company's users."""
    colleague = a_colleague_comes_in(browser, portal, manager)
    manager.opens("/")
    manager.page.locator("details.account > summary").click()
    manager.page.get_by_role("link", name="People of your company").click()
    manager.page.get_by_role("link", name=f"Change {colleague.name}").click()
    manager.clicks(f"Claim authority for {colleague.name}")
    in_both_languages(manager, "authority-claim")
    manager.chooses("Power of attorney")
    manager.fills("Title held, or who gave the power", POWER)
    manager.fills("Date of the document", "2026-10-01")
    power = folder / "power-of-attorney.pdf"
    power.write_bytes(b"%PDF-1.7\n%%EOF\n")
    manager.gives_the_file("Documents", power)
    proves_if_asked(manager)
    manager.clicks("Claim this authority")
    staff = sitting(browser, portal, demo.STAFF_EMAIL)
    staff.clicks("Check the claims")
    staff.page.get_by_role("link", name=f"Check {colleague.name}").click()
    in_both_languages(staff, "authority", height=1600)
    staff.clicks("Members")
    staff.clicks("Kumo Toys Inc. くも玩具株式会社")
    in_both_languages(staff, "people")


def a_colleague_comes_in(browser: Browser, portal: Running, manager: Person) -> Person:
    """Have *manager* invite a contributor, and return the new user after they accept."""
    manager.opens("/")
    manager.page.locator("details.account > summary").click()
    manager.page.get_by_role("link", name="People of your company").click()
    manager.clicks("Invite a person")
    manager.fills("E-mail address", COLLEAGUE)
    manager.chooses("Contributor", begins=True)
    proves_if_asked(manager)
    manager.clicks("Send the invitation")
    colleague = at_a_browser(browser, portal.url, email=COLLEAGUE, name="雲野 進", password=scenario.PASSWORD)
    colleague.opens_the_mail("くも玩具株式会社")
    colleague.follows_the_link("/invitation/")
    colleague.fills("Your name", colleague.name)
    colleague.fills("Choose a password", colleague.password)
    colleague.clicks("Accept the invitation")
    return colleague


def proves_if_asked(person: Person) -> None:
    """Fill in the password if the form requires step-up authentication."""
    field = person.page.get_by_label(person.said("Your password"), exact=True)
    if field.count():
        field.first.fill(person.password)


def what_a_stranger_meets(browser: Browser, portal: Running, letter: Path) -> None:
    """Capture the public home page and the verification page with a result."""
    stranger = at_a_browser(browser, portal.url)
    every_way(stranger, "start", lambda person: person.opens("/"))

    def check(person: Person) -> None:
        person.opens("/verify")
        person.gives_the_file("The letter’s PDF", letter)
        person.clicks("Check this file")
        person.sees("What was checked")

    every_way(stranger, "verify", check)


def how_a_vote_is_opened(browser: Browser, portal: Running) -> None:
    """Capture the page that opens a vote, using a second letter in the campaign."""
    staff = sitting(browser, portal, demo.STAFF_EMAIL)
    staff.clicks("Board")
    staff.opens(staff.page.url.removesuffix("/board") + "/letters/new")
    staff.clicks("Compose")
    draft = staff.page.url.removesuffix("/edit")
    staff.clicks("Publish a revision")
    staff.fills("What changed and why", "A second letter.")
    staff.clicks("Publish")

    def check(person: Person) -> None:
        person.opens(f"{draft}/rounds/new")
        person.picks("A further condition", person.said("Approvals from one category"))
        person.clicks("Add")
        person.fills("At least so many approvals", "1")
        person.page.locator('[name="rule.2.category"]').select_option("publishing")
        person.clicks("Check")

    in_both_languages(staff, "vote-opening", check, height=1700)
    in_both_languages(staff, "vote-opening-meaning", check, at="#meaning", height=1900)


def pages_of_the_letter(letter: Path) -> None:
    """Capture the letter's first page and the first page of its schedule of works."""
    pages = subprocess.run(
        ["pdftotext", letter, "-"], capture_output=True, text=True, check=True
    ).stdout.split("\f")
    schedule = next(number for number, text in enumerate(pages, 1) if "霧の灯台守" in text)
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
        if is_asked_for(name):
            keep(name, subprocess.run(command, capture_output=True, check=True).stdout, colours=32)


if __name__ == "__main__":
    sys.exit(main())
