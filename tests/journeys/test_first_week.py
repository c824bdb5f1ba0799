"""From the member sheet to the downloaded letter, with members who sign in instead of following a link."""

import csv

import pytest

from tests.journeys.first_week import Contact, import_and_invite
from tests.journeys.journey import PHONE
from tests.support.pdf.poppler import extract_pdf_text
from tools.datasets import TEST_DATA

pytestmark = pytest.mark.browser
STAFF_CORRECTION = "Northgate Studios, Inc."
INVITATION = r"https?://\S+/invitation/\S+"


CONTACTS = [
    Contact("Lanturn Games LLC", "Aiko Mori", "CEO", "aiko@lantern.example"),
    Contact("Northgate Interactive, Inc.", "Sam Okafor", "General Counsel", "sam@northgate.example"),
]


def join_after_resend(journey, secretary, contact, corrected_name):
    journey.mail.take(contact.email, INVITATION)
    with secretary.page.expect_navigation():
        secretary.page.get_by_role("row", name=contact.email).get_by_role("button", name="Resend").click()
    member = journey.add_user(contact.email, viewport=PHONE)
    member.open(journey.mail.take(contact.email, INVITATION)[0])
    member.fill("Company name (English)", corrected_name)
    member.press("Join")
    member.see("You have joined")


def sign_in_and_approve(journey, contact, *, checked=False):
    member = journey.sign_in_with_code(contact.email, checked=checked)
    member.press("Review and sign")
    assert member.find_field("Your job title").input_value() == contact.title
    journey.choose_naming(member, contact.company)
    member.press("Approve and sign")
    return member


def confirm_name(journey, member, name):
    member.open(journey.portal.url)
    member.press("Confirm name")
    member.see(name)
    member.press("Confirm name")


def run_first_week(journey, contacts, corrected_name):
    first, second, *others = contacts
    secretary = journey.set_up()
    import_and_invite(journey, secretary, contacts)
    join_after_resend(journey, secretary, first, corrected_name)

    secretary.open(journey.portal.url)
    journey.start_letter(secretary)
    secretary.press("Add all members")
    secretary.press("Continue")
    secretary.see(corrected_name)
    secretary.press("Send for signature")
    proposer = sign_in_and_approve(journey, first, checked=True)
    member = sign_in_and_approve(journey, second)
    for contact in others:
        sign_in_and_approve(journey, contact).page.close()

    secretary.open(journey.portal.url)
    secretary.press("Accept name")
    journey.wishes.merge(first.company, corrected_name)
    confirm_name(journey, proposer, corrected_name)

    secretary.open(f"{journey.portal.url}/members")
    secretary.press(second.company)
    secretary.press("Edit")
    secretary.fill("Legal name (Latin script)", STAFF_CORRECTION)
    secretary.press("Save")
    journey.wishes.merge(second.company, STAFF_CORRECTION)
    confirm_name(journey, member, STAFF_CORRECTION)

    text = journey.countersign(secretary)
    member.open(journey.portal.url)
    assert extract_pdf_text(member.download("Download", journey.folder / "own.pdf").read_bytes()) == text
    assert first.company not in text
    for name in (corrected_name, STAFF_CORRECTION, *(contact.company for contact in others)):
        assert name in text


def test_invited_members_sign_in_approve_and_download(start_journey):
    run_first_week(start_journey(), CONTACTS, "Lantern Games LLC")


@pytest.mark.soak
@pytest.mark.shared("catalogue")
def test_first_week_with_a_real_member_list(start_journey):
    with (TEST_DATA / "catalogue" / "members.csv").open(encoding="utf-8-sig") as file:
        rows = list(csv.DictReader(file))
    contacts = [Contact(row["name_en"], "Aiko Mori", "Counsel", row["contact_email"]) for row in rows]
    run_first_week(
        start_journey(), [contacts[0]._replace(company="Misspelt Ltd"), *contacts[1:]], contacts[0].company
    )
