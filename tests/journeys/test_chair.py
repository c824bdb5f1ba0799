"""A secretary asks 14 companies before the chair has an account, and the chair countersigns on a phone.

Every page view and submission of these two is counted, from setup to delivery, except the chair's signature
for her own company. Signing closes on a later day, so both sign in again.
"""

from datetime import UTC, datetime

import pytest

from portal.identity.mfa import totp
from tests.journeys.journey import CODE, PASSWORD, PHONE, SIGN_LINK, enrol_authenticator
from tests.support.drafting.word_editor import make_file
from tests.support.notifications.relay import running_mail_server

pytestmark = pytest.mark.browser

TREES = "Alder Birch Cedar Damson Elder Fig Ginkgo Hazel Juniper Kauri Larch Maple Nutmeg Olive"
COMPANIES = {f"kim@{tree.lower()}.example": f"{tree} Films" for tree in TREES.split()}
CHAIR, UNNAMED, *OTHERS = COMPANIES
LETTER = """Fictional Printers Guild
12 Water Street, Halifax

4 May 2026

Harbour Commission
1 Quay Road, Ottawa

Re: Harbour fees

Dear Commissioner,

The fees are too high. We ask you to:

1. Defer the fees.
2. Meet us.

Yours sincerely,
"""
CONTROLS = "main :is(a, button, input, select, textarea, summary):not(.unseen):visible"
NAMES_AND_TITLES = "#letter-text, #letter-entries > ul bdi"


def count_words(locator):
    return len(" ".join(locator.all_inner_texts()).split())


def approve(journey, member, naming="public"):
    company = COMPANIES[member.email]
    member.fill("Your job title", "Producer")
    member.page.fill("[name=works_titles]", f"Under the {company.split()[0]} Tree")
    journey.choose_naming(member, company, naming)
    member.press("Approve and sign")


@pytest.fixture
def smtp(empty_portal):
    with running_mail_server() as server:
        server.folder = empty_portal.data / "delivered"
        server.folder.mkdir()
        yield server


def prepare_letter(journey, secretary, smtp):
    """Follow the suggestions of New letter and the home page, up to Review."""
    secretary.press("Set up an email server")
    secretary.press("Another service")
    for label, text in (("Server", "127.0.0.1"), ("Port", str(smtp.port)), ("Sender", secretary.email)):
        secretary.fill(label, text)
    secretary.enter_credential("Your password", PASSWORD)
    secretary.press("Save settings")
    journey.mail.folder = smtp.folder

    sheet, letter = journey.folder / "members.csv", journey.folder / "letter.docx"
    rows = (f"{name},Kim Lee,{email}" for email, name in COMPANIES.items())
    sheet.write_text("\n".join(["Company,Contact,Email", *rows]))
    secretary.press("Add members")
    secretary.find_field("Member list (CSV, XLSX)").set_input_files(sheet)
    secretary.press("Preview import")
    secretary.press("Add and start a letter")

    paragraphs = (f"<w:p><w:r><w:t>{line}</w:t></w:r></w:p>" for line in LETTER.splitlines())
    letter.write_bytes(make_file("".join(paragraphs)))
    secretary.tick("Upload a file")
    secretary.find_field("Letter file").set_input_files(letter)
    secretary.tick("Collect works lists")
    secretary.press("Continue")
    secretary.press("Continue with all 14 members")


def sign_in_again(user, url):
    user.page.goto("about:blank")  # A late reply to a poll by Status would set the cookie again.
    user.page.context.clear_cookies()
    user.open(url)
    user.page.locator("form:has([name=password]) [name=email]").fill(user.email)
    user.enter_credential("Password", PASSWORD)
    user.press("Sign in")
    unused_step = totp.get_time_step(datetime.now(UTC)) + 1
    user.enter_credential("Code from your authenticator app", totp.generate_code(user.secret, unused_step))
    user.press("Continue")


def deliver(journey, secretary):
    secretary.open(journey.mail.take(secretary.email, r"https?://\S+/issues/\w+/send", subject="Issued")[0])
    secretary.fill("To", "clerk@commission.example")
    secretary.press("Send letter")
    assert list(journey.mail.take("clerk@commission.example", r"\w")[1].iter_attachments())


def test_first_letter_takes_few_steps_and_shows_little_besides_the_letter(
    start_journey, smtp, record_property
):
    journey = start_journey()
    journey.axe = False
    secretary = journey.create_portal(officer=CHAIR)
    prepare_letter(journey, secretary, smtp)
    review_controls = secretary.page.locator(CONTROLS).count()
    fields = [
        secretary.page.locator(f"[name={name}]").first
        for name in ("deadline", "threshold", "message", "send")
    ]
    tops = [field.bounding_box()["y"] for field in fields]
    assert tops == sorted(tops)
    secretary.press("Send for signature")
    secretary.see("Makoto Hoshikawa has yet to accept the invitation to countersign.")

    chair = journey.add_user(CHAIR, viewport=PHONE)
    chair.open(journey.mail.take(CHAIR, r"https?://\S+/invitation/\S+", subject="countersign")[0])
    chair.enter_credential("Choose a password", PASSWORD)
    chair.press("Accept invitation")
    enrol_authenticator(chair)
    enrolment = chair.take_counts()
    chair.press("Review and sign")
    approve(journey, chair)
    chair.counts = enrolment
    for email in (UNNAMED, *OTHERS[:11]):
        member = journey.add_user(email)
        member.open(journey.mail.take(email, SIGN_LINK)[0])
        approve(journey, member, "unnamed" if email == UNNAMED else "public")
        member.enter_credential("Six-digit code", journey.mail.take(email, CODE)[0])
        member.press("Confirm and sign")
        assert (member.counts.pages, member.counts.submissions) == (3, 2)
        member.page.close()
    sign_in_again(secretary, secretary.page.url)
    secretary.activate(secretary.page.locator("summary", has_text="Close signing now"))
    secretary.press("Close signing now")

    chair.axe = True
    sign_in_again(
        chair, journey.mail.take(CHAIR, r"https?://\S+/rounds/\w+", subject="Please countersign")[0]
    )
    shown = chair.page.locator("main").inner_text()
    order = ("The fees are too high", "Not in the letter", "Alder Films", "Your password")
    assert sorted(order, key=shown.index) == list(order)
    assert "Under the Alder Tree" not in shown
    folded = chair.page.locator("#entry-details").text_content()
    assert "Under the Alder Tree" in folded
    assert "Under the Birch Tree" not in folded
    words = len(shown.split()) - count_words(chair.page.locator(NAMES_AND_TITLES))
    controls = chair.page.locator(CONTROLS).count()
    record_property("counts", (words, controls, review_controls))
    assert words <= 150
    assert controls <= 12
    assert review_controls <= 20
    text = journey.countersign(chair, by_email=False)
    assert "Alder Films" in text
    assert "12 Water Street, Halifax" in text
    deliver(journey, secretary)
    print(f"Secretary: {secretary.counts}; chair: {chair.counts}")
    assert secretary.counts.pages + chair.counts.pages <= 25
    assert secretary.counts.submissions + chair.counts.submissions <= 17
