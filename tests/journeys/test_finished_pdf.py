"""A finished PDF is replaced, signed, issued, joined by a late signer and verified, in a browser."""

import pytest
from playwright.sync_api import expect

from tests.journeys.journey import SIGN_LINK, SIGNERS
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.pdf_files import make_pdf

pytestmark = [pytest.mark.browser, pytest.mark.soak]

NAMED, UNNAMED, LATE = SIGNERS


def choose_pdf(user, text):
    file = {"name": "letter.pdf", "mimeType": "application/pdf", "buffer": make_pdf(text)}
    user.find_field("Letter file").set_input_files(file)


def see_picture(user):
    picture = user.page.locator(".page-picture:visible").first
    picture.scroll_into_view_if_needed()
    expect(picture).not_to_have_js_property("naturalWidth", 0, timeout=60_000)


def add_signers(secretary, *emails):
    secretary.fill("Signers, one per line", "\n".join(f"{SIGNERS[email]}, {email}" for email in emails))
    secretary.press("Continue")
    see_picture(secretary)


def verify(journey, secretary, approved=b"", label="Download letter (PDF)"):
    """Return the text of the public edition, which must be genuine and start with the *approved* bytes."""
    file = secretary.download(label, journey.folder / "letter.pdf")
    see_picture(secretary)
    assert file.read_bytes().startswith(approved)
    reader = journey.add_user("", checked=False)
    reader.open(f"{journey.portal.url}/verify")
    reader.find_field("Letter PDF").set_input_files(file)
    reader.press("Verify file")
    reader.see("This file is genuine.")
    return extract_pdf_text(file.read_bytes())


def test_replaced_pdf_is_sealed_as_approved_and_takes_a_late_signer(start_journey):
    journey = start_journey()
    secretary = journey.set_up()
    secretary.press("New letter")
    secretary.fill("Recipient", "Harbour Commission")
    secretary.tick("Upload a file")
    choose_pdf(secretary, "Please keep the fees as they are.")
    secretary.press("Continue")
    see_picture(secretary)
    secretary.fill("Subject", "Harbour fees")
    secretary.press("Continue")
    add_signers(secretary, NAMED, UNNAMED)
    secretary.press("Send for signature")
    signer = journey.add_user(NAMED)
    link, _ = journey.mail.take(NAMED, SIGN_LINK)
    signer.open(link)
    signer.see("Harbour fees")

    secretary.press("Edit letter")
    choose_pdf(secretary, "Please lower the fees for the harbour.")
    secretary.press("Replace file")
    secretary.press("Continue")
    secretary.fill("Changes and reasons", "We now ask for lower fees.")
    secretary.press("Send for signature")
    signer.open(link)
    see_picture(signer)
    approved = signer.download("Download unsealed PDF (1 page)", journey.folder / "upload.pdf").read_bytes()
    journey.sign(NAMED, subject="The letter has changed")
    journey.sign(UNNAMED, subject="The letter has changed", naming="unnamed")
    journey.countersign(secretary, subject="Please countersign")
    text = verify(journey, secretary, approved)
    assert "lower the fees" in text
    assert "Harbour Press" in text
    assert "Northgate" not in text

    secretary.press("Add signers")
    add_signers(secretary, LATE)
    secretary.press("Send for signature")
    journey.sign(LATE)
    assert journey.countersign(secretary, subject="Please countersign", button="Countersign and add") == text
    with secretary.page.expect_navigation():
        secretary.page.get_by_role("link", name="Added on").click()
    supplement = verify(journey, secretary, label="Download supplement (PDF)")
    assert "Éditions du Phare" in supplement
    assert "lower the fees" not in supplement
