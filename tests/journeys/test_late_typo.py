"""Staff fix a letter's deadline, text and recipient and record emailed answers. Nobody signs twice."""

from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from urllib.parse import urljoin

import pytest

from tests.journeys.journey import LATE_COMPANY, LATE_EMAIL, PASSWORD, SIGNERS
from tests.support.cli import run_command
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.server_clock import shared_clock
from tests.support.servers import running_portal

pytestmark = pytest.mark.browser

LETTER = (
    "Mr. Stephen Clark\nHarbour Commission\n113 Queen Street\n\n"
    "**Re: Harbour fees**\n\nDear Commissioner,\n\nThe goverment should defer the fees.\n\nYours sincerely,\n"
)
CORRECTED = "The government should defer the fees."
DIRECTORY = {**SIGNERS, LATE_EMAIL: f"{LATE_COMPANY}, Ren Sato"}


@pytest.fixture
def advance(tmp_path):
    with shared_clock(tmp_path / "clock") as advance:
        yield advance


@pytest.fixture
def empty_portal(tmp_path, advance):
    with running_portal(tmp_path / "portal", fast=True, clock=tmp_path / "clock") as running:
        yield running


def press_and_confirm(officer, label, **fields):
    officer.activate(officer.page.locator("summary", has_text=label))
    for name, value in fields.items():
        officer.page.locator(f"details[open] [name={name}]").fill(value)
    officer.press(label)


def hurry_signers(journey, officer):
    officer.press("Change deadline")
    field = officer.page.locator("main input[name=deadline]")
    field.fill(f"{datetime.now().astimezone() + timedelta(days=4):%FT%R}")
    officer.page.locator("main [name=reason]").fill("The hearing has moved.")
    officer.press("Change deadline")
    press_and_confirm(officer, "Send reminders", message="We need two more by Friday.")
    for email in DIRECTORY:
        journey.mail.take(email, "The hearing has moved")
    journey.mail.take(LATE_EMAIL, "We need two more by Friday")


def record_yes(journey, officer, email, *, at=None, title=""):
    """Record an emailed approval, and return its time as the form has it."""
    company = DIRECTORY[email].rpartition(", ")[0]
    officer.press(f"Record answer ({company})")
    at = at or datetime.fromisoformat(officer.find_field("Date and time received").input_value())
    officer.fill("Date and time received", f"{at:%FT%R}")
    officer.fill("Paste the email or a call note", "Yes, add us. You may fix typos.")
    journey.choose_naming(officer, company)
    officer.tick("Yes")
    if title:
        officer.fill("Company’s works, one title per line (optional)", title)
        officer.tick("The public, if we are named publicly")
    if officer.find_field("Your password").is_visible():
        officer.enter_credential("Your password", PASSWORD)
    officer.press("Record approval and authority to send")
    officer.press(f"Receipt ({company})")
    receipt = officer.page.locator("main").text_content()
    assert f"{at:%R}" in receipt
    assert ("Listing of works" in receipt) == bool(title)
    journey.mail.take(email, "as a signatory", subject="has been recorded")
    return at


def correct_letter(journey, officer):
    officer.press("Edit letter")
    officer.press("Reopen signing")
    editor = officer.page.get_by_role("textbox", name="Text in English")
    editor.locator("p", has_text="goverment").click(click_count=3)
    officer.page.keyboard.insert_text(CORRECTED)
    officer.page.locator("#recipient > summary").click()
    field = officer.page.locator("#recipient [name=block_en]")
    field.fill(field.input_value().replace("Clark", "Clarke").replace("113", "131"))
    officer.tick("Yes, the recipient is the same")
    officer.axe = True
    officer.press("Save and continue")
    officer.axe = False
    officer.see("3 signatures will be kept")
    officer.see("With 48 hours for objections, the letter can be issued on")
    officer.fill("Objection period (hours)", "2")
    officer.see("With 2 hours for objections, the letter can be issued on")
    for box in officer.page.locator("input[type=checkbox][name=accepted]").all():
        box.check()
    officer.press("Apply correction")
    for email in SIGNERS:
        notice = journey.mail.take(
            email, r"(?s)\[government\].*?https?://\S+", subject="Editorial correction"
        )
    assert "you need not sign again" in officer.page.request.get(notice[0].split()[-1]).text()


def save(journey, user, url, name):
    response = user.page.request.get(urljoin(journey.portal.url, url))
    assert response.ok, url
    (journey.folder / name).write_bytes(response.body())
    return journey.folder / name


def list_links(user, selector):
    return sorted({link.get_attribute("href") for link in user.page.locator(selector).all()})


def verify_offline(journey, command, *arguments):
    folder = journey.folder
    with ThreadPoolExecutor(1) as executor:  # Playwright has this thread's event loop.
        result = executor.submit(
            run_command, folder / "no-installation", command, "--key", folder / "log.vkey", *arguments
        ).result()
    assert result.returncode == 0, result.stdout + result.stderr


def read_verified_letter(journey, officer):
    url = list_links(officer, "main a[href$='/letter.pdf']")[0]
    pdf = save(journey, officer, url, "letter.pdf")
    proof = save(journey, officer, urljoin(url, "proof"), "proof")
    verify_offline(
        journey, "verify", "--offline", "--cert", journey.folder / "seal.pem", "--proof", proof, pdf
    )
    text = extract_pdf_text(pdf.read_bytes())
    assert "Stephen Clarke" in text
    assert "131 Queen Street" in text
    return text


def test_mistakes_after_sending_cost_no_signature(start_journey, advance):
    journey = start_journey()
    journey.axe = False  # Other journeys check the pages of the main path.
    officer = journey.set_up()
    journey.start_letter(officer, works=True, text=LETTER)
    officer.fill("Signers, one per line", "\n".join(f"{name}, {email}" for email, name in DIRECTORY.items()))
    for label in ("Continue", "Send for signature"):
        officer.press(label)
    status = officer.page.url
    *online, by_email = SIGNERS
    for email in online:
        journey.sign(email, works=email == online[0])
    officer.open(status)
    hurry_signers(journey, officer)
    recorded_at = record_yes(journey, officer, by_email)
    officer.open(status)
    press_and_confirm(officer, "Close signing now")
    correct_letter(journey, officer)
    for _ in range(5):  # Reloading keeps the officer signed in.
        officer.see("Waiting for the objection period to end")
        advance(timedelta(minutes=24))
        officer.open(status)
    press_and_confirm(officer, "Close signing now")
    journey.countersign(officer, by_email=False)

    officer.open(status)
    record_yes(journey, officer, LATE_EMAIL, at=recorded_at + timedelta(hours=1), title="Paper Moon")
    officer.open(status)
    officer.open(urljoin(status, list_links(officer, "#to-do a[href*='/rounds/']")[0]))
    journey.countersign(officer, by_email=False, button="Countersign and add")

    save(journey, officer, "/verify/log.vkey", "log.vkey")
    save(journey, officer, "/verify/seal.pem", "seal.pem")
    officer.open(status)
    receipts = list_links(officer, "td a[href^='/signoffs/']")
    assert len(receipts) == len(DIRECTORY)
    for url in receipts:
        verify_offline(journey, "verify-receipt", save(journey, officer, f"{url}/receipt.pdf", "receipt.pdf"))
    text = read_verified_letter(journey, officer)
    assert CORRECTED in text
    assert all(signer.rpartition(", ")[0] in text for signer in SIGNERS.values())
    with officer.page.expect_navigation():
        officer.page.get_by_role("link", name="Added on").click()
    supplement = read_verified_letter(journey, officer)
    assert LATE_COMPANY in supplement
    assert "Paper Moon" in supplement
