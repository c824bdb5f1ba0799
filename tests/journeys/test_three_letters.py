"""Three letters without a member account: one with works, a copy, and one whose deadline is extended.

Every link is opened in a new browser. Run with ``-s`` to see the pages / submissions / codes.
"""

import csv
import io
import re
from collections import Counter
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
import sqlalchemy as sa
from playwright.sync_api import expect

from portal import db
from portal.core.actor import system_actor
from portal.signoffs.models import Round
from portal.signoffs.rounds.closing import close_due_rounds
from tests.journeys.auditing import open_app
from tests.journeys.counting import Counts
from tests.journeys.journey import CODE, PHONE, SIGN_LINK
from tests.journeys.people import place_cursor
from tests.journeys.realistic_letter import Company, rewrite, submit_list
from tests.support.audit.contents import read_emails
from tests.support.audit.inventory import list_rows
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.worker import run_worker

pytestmark = pytest.mark.browser

SEND_COPY = Counts(5, 3, 0)
REUSE_LIST = Counts(4, 3, 1)
FIRST, COPY, LATE = "Copying of our works", "Training on our works", "Library funding"
LETTER = "**Re: {}**\n\nDear Commissioner,\n\nWe can meet in January.\n\nYours sincerely,\n"
RECEIPT = "Your answer has been recorded."
ZONE = ZoneInfo("Europe/London")
REASON = "Several boards meet next week."
PUBLIC_WORK, WITHHELD_WORK, CONFIDENTIAL_WORK = "Comet Diaries", "Orchard Patrol", "Glacier Academy"
HARBOUR = Company(
    "Harbour Pictures Ltd",
    "Aiko Mori",
    "aiko@harbour.example",
    works=[{"title": PUBLIC_WORK, "listing": "public"}, {"title": WITHHELD_WORK, "listing": "withheld"}],
)
NORTHGATE = Company(
    "Northgate Animation Ltd", "Sam Okafor", "sam@northgate.example", works=[{"title": CONFIDENTIAL_WORK}]
)
DELTA = Company("Delta Toons LLC", "Dana Reyes", "dana@delta.example")
COMPANIES = (HARBOUR, NORTHGATE, DELTA)


@pytest.fixture
def portal_env():
    return {"RENSHO_TIMEZONE": ZONE.key}


@pytest.fixture
def local_app(empty_portal):
    with open_app([empty_portal]) as opened:
        yield opened


def check_counts(user, goal):
    counts = user.take_counts()
    print(f"\n{user.email}: {counts} (goal {goal})")
    assert counts.is_within(goal), f"{user.email}: {counts}"


def draft_letter(secretary, subject, *, works=False):
    secretary.press("New letter")
    secretary.fill("Recipient", "Copyright Commission")
    secretary.tick("Upload a file")
    letter = {"name": "letter.md", "mimeType": "text/markdown", "buffer": LETTER.format(subject).encode()}
    secretary.find_field("Letter file").set_input_files(letter)
    if works:
        secretary.tick("Collect works lists")
    secretary.press("Continue")
    lines = (f"{company.name}, {company.signer}, {company.email}" for company in COMPANIES)
    secretary.fill("Signers, one per line", "\n".join(lines))
    secretary.press("Continue")


def open_request(journey, company, subject):
    """Open the link in the company's email with this subject, and choose how the company is named."""
    user = journey.add_user(company.email, checked=False, viewport=PHONE)
    user.open(journey.mail.take(company.email, SIGN_LINK, subject=subject)[0])
    journey.choose_naming(user, company.name, "addressee" if company is NORTHGATE else "public")
    return user


def approve(journey, user):
    user.press("Approve and sign")
    journey.enter_code(user, "Confirm and sign")


def sign_without_list(journey, user):
    approve(journey, user)
    user.see(RECEIPT)


def sign_with_remembered_title(journey, user):
    """Sign without typing a job title. The earlier one is shown for confirmation only after the code."""
    approve(journey, user)
    expect(user.find_field("Your job title")).to_have_value("General Counsel")
    user.press("Sign with these details")
    user.see(RECEIPT)


def issue_letter(journey, secretary, subject):
    """Countersign, open the list of files, and return the text of each edition and of the certificate."""
    journey.countersign(secretary, subject=subject)
    secretary.press("All files")
    files = {edition: fetch_file(secretary, f"{edition}/letter.pdf") for edition in ("public", "addressee")}
    certificate = secretary.download("Certificate of approval (PDF)", journey.folder / "certificate.pdf")
    files["certificate"] = certificate.read_bytes()
    return {name: " ".join(extract_pdf_text(pdf).split()) for name, pdf in files.items()}


def fetch_file(secretary, path):
    return secretary.page.request.get(f"{secretary.page.url}/{path}").body()


def check_annexes(secretary, texts):
    for edition, titles in (("public", [PUBLIC_WORK]), ("addressee", [PUBLIC_WORK, CONFIDENTIAL_WORK])):
        works = (PUBLIC_WORK, CONFIDENTIAL_WORK, WITHHELD_WORK)
        assert [title for title in works if title in texts[edition]] == titles
        schedule = fetch_file(secretary, f"{edition}/schedule.csv").decode("utf-8-sig")
        assert sorted(row["title"] for row in csv.DictReader(io.StringIO(schedule))) == titles


def run_first_letter(journey, secretary):
    draft_letter(secretary, FIRST, works=True)
    secretary.press("Send for signature")
    for company in COMPANIES:
        user = open_request(journey, company, f"Please review and sign: {FIRST}")
        user.fill("Your job title", "General Counsel")  # It is never typed again.
        if company.works:
            submit_list(journey, user, company)
            user.press("Approve and sign")
            user.see(RECEIPT)
        else:
            sign_without_list(journey, user)
    texts = issue_letter(journey, secretary, FIRST)
    check_annexes(secretary, texts)
    return texts


def run_copy(journey, secretary):
    secretary.take_counts()
    secretary.open(journey.portal.url)
    secretary.press("New letter")
    secretary.tick("Copy a letter")
    secretary.fill("Recipient", "Technology Commission")
    secretary.press("Continue")
    editor = secretary.page.get_by_role("textbox", name="Text in English")
    place_cursor(editor.get_by_text(FIRST), at_end=None)
    secretary.page.keyboard.insert_text(COPY)
    rewrite(secretary, "Text in English", "January", "We can meet in March.")
    secretary.press("Save and continue")
    secretary.tick("These lines are right for the new address")
    secretary.press("Send for signature")
    check_counts(secretary, SEND_COPY)

    for company in (HARBOUR, NORTHGATE):
        user = open_request(journey, company, f"Please review and sign: {COPY}")
        approve(journey, user)
        offer = re.compile(rf"Use the list that your company sent on .+ \({len(company.works)} works?\)")
        user.page.get_by_role("checkbox", name=offer).check()
        user.press("Sign with these details")
        user.see(RECEIPT)
        check_counts(user, REUSE_LIST)
    sign_with_remembered_title(journey, open_request(journey, DELTA, f"Please review and sign: {COPY}"))
    texts = issue_letter(journey, secretary, COPY)
    check_annexes(secretary, texts)
    assert "Technology Commission" in texts["public"]
    assert "We can meet in March." in texts["public"]
    return texts


def pass_deadline(app):
    """Move the open round's deadline to now and run its job, because pages require an hour's notice."""
    actor = system_actor(datetime.now(UTC))
    statement = sa.update(Round).where(Round.state == "open").values(deadline=actor.at)
    db.run(lambda session, _actor: session.execute(statement), actor)
    close_due_rounds(actor)
    run_worker(app)
    return actor.at


def list_member_emails(journey):
    addresses = {company.email for company in COMPANIES}
    return [mail for mail in read_emails(journey.mail.folder) if mail.to in addresses]


def run_late_letter(journey, secretary, app):
    secretary.open(journey.portal.url)
    draft_letter(secretary, LATE)
    secretary.press("Send for signature")
    early = open_request(journey, HARBOUR, f"Please review and sign: {LATE}")
    sign_with_remembered_title(journey, early)

    earlier_messages = {row.id for row in list_rows("message")}
    missed = pass_deadline(app)
    queued = {row.template for row in list_rows("message") if row.id not in earlier_messages}
    assert queued == {"signoffs/deadline_missed"}
    early.press("Back to letter")
    early.see("Signatures are kept until then, and can be withdrawn.")
    secretary.open(journey.mail.take(secretary.email, r"http://\S+/rounds/\w+", subject="Extend the")[0])
    secretary.see("The deadline passed without a quorum")
    secretary.press("Extend deadline")
    extended = missed.replace(hour=12) + timedelta(days=7)
    secretary.fill("New deadline", f"{extended.astimezone(ZONE):%Y-%m-%dT%H:%M}")
    secretary.fill("Reason (shown to members)", REASON)
    secretary.press("Extend deadline")
    secretary.see("1 of 3 signed")

    for company in (NORTHGATE, DELTA):
        user = open_request(journey, company, f"Deadline extended: {LATE}")
        user.see(REASON)
        sign_with_remembered_title(journey, user)
    texts = issue_letter(journey, secretary, LATE)
    missed, extended = missed.astimezone(ZONE), extended.astimezone(ZONE)
    assert f"Previous deadline: {missed.day} {missed:%B %Y, %H:%M}" in texts["certificate"]
    assert f"New deadline: {extended.day} {extended:%B %Y, %H:%M}" in texts["certificate"]
    return texts


def test_later_letters_reuse_lists_and_keep_signatures_past_a_deadline(start_journey, local_app):
    journey = start_journey()
    journey.axe = False
    secretary = journey.set_up()
    letters = {
        FIRST: run_first_letter(journey, secretary),
        COPY: run_copy(journey, secretary),
        LATE: run_late_letter(journey, secretary, local_app),
    }

    for subject, texts in letters.items():
        assert texts["certificate"].count("Deadline extended") == (1 if subject == LATE else 0)
        signers = re.findall(r"Answer: Signed Answered by: (.+?) Answered at", texts["certificate"])
        assert sorted(signers) == sorted(company.signer for company in COMPANIES)
        assert texts["certificate"].count("Basis of authority: General Counsel") == len(COMPANIES)
        for name, text in texts.items():
            named = (HARBOUR, DELTA) if name == "public" else COMPANIES
            assert subject in text
            assert tuple(company for company in COMPANIES if company.name in text) == named
            assert "Japan" not in text
    signatures = Counter((row.round_id, row.member_id) for row in list_rows("signoff"))
    assert len(list_rows("round")) == len(letters)
    assert list(signatures.values()) == [1] * len(letters) * len(COMPANIES)
    codes = Counter(mail.to for mail in list_member_emails(journey) if re.search(CODE, mail.body))
    assert codes == {company.email: len(letters) for company in COMPANIES}
    assert not any(seat.member_id for seat in list_rows("seat"))
