"""By link, by code and by password, a signer on a phone fills in the same form and gets the same entry."""

import pytest

from tests.journeys.counting import Counts
from tests.support.scenarios.browser_journey import (
    CODE,
    PASSWORD,
    PHONE,
    SIGN_LINK,
    SIGNERS,
    enrol_authenticator,
    start,
)

__all__ = ["start"]  # fixtures

pytestmark = pytest.mark.browser

BY_LINK, BY_CODE, BY_PASSWORD = SIGNERS
# The titles differ, because a work that two companies list is left out.
WORKS = {
    BY_LINK: ["Salt Meadow", "Copper Moon", "Goodbye, Pier"],
    BY_CODE: ["Night Ferry", "Iron Orchard", "Hello, Tundra"],
    BY_PASSWORD: ["Glass River", "Winter Atlas", "Onward, Snail"],
}


def sign_in_with_password(journey, secretary, email):
    company, name = SIGNERS[email].rsplit(", ", 1)
    secretary.open(f"{journey.portal.url}/members")
    secretary.press(company)
    secretary.open(f"{secretary.page.url}/invite")
    secretary.fill("Email address", email)
    secretary.fill("Name", name)
    secretary.page.locator("[name=roles][value=signatory]").check()
    secretary.fill("Basis of signing authority", "Board resolution")
    secretary.press("Send invitation")
    member = journey.add_user(email, checked=False, viewport=PHONE)
    member.open(journey.mail.take(email, r"https?://\S+/invitation/\S+")[0])
    member.enter_credential("Choose a password", PASSWORD)
    member.press("Accept invitation")
    member.page.context.clear_cookies()
    member.open(f"{journey.portal.url}/sign-in")
    member.fill("Email address", email)
    member.enter_credential("Password", PASSWORD)
    member.press("Sign in")
    enrol_authenticator(member)
    return member


def approve(journey, member):
    assert member.page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
    member.fill("Your job title", "General Counsel")
    member.fill("Your works, one title per line", "\n".join(WORKS[member.email]))
    journey.choose_naming(member, SIGNERS[member.email].rpartition(", ")[0])
    member.press("Approve and sign")


def test_link_code_and_password_seal_the_same_entry_and_works(start):
    journey = start()
    secretary = journey.set_up()
    secretary.axe = ""  # The main path checks the staff's pages.
    journey.send_letter(secretary, SIGNERS, works=True, style="signers")

    member = journey.add_user(BY_LINK, viewport=PHONE)
    member.open(journey.mail.take(BY_LINK, SIGN_LINK)[0])
    approve(journey, member)
    member.enter_credential("Six-digit code", journey.mail.take(BY_LINK, CODE)[0])
    member.press("Confirm and sign")
    member.see("Your answer has been recorded.")
    assert member.take_counts() == Counts(3, 2, 1)

    signed_in = [journey.sign_in_with_code(BY_CODE), sign_in_with_password(journey, secretary, BY_PASSWORD)]
    for member in signed_in:
        member.take_counts()
        member.open(journey.portal.url)
        member.press("Review and sign")
        approve(journey, member)
        member.see("Your answer has been recorded.")
        assert member.take_counts() == Counts(3, 1, 0)

    text = journey.countersign(secretary)
    assert text.count("General Counsel") == len(SIGNERS)
    for email, titles in WORKS.items():
        for printed in (*SIGNERS[email].rsplit(", ", 1), *titles):
            assert printed in text
    for member in signed_in:
        member.open(journey.portal.url)
        own = member.download("Download", journey.folder / "own.pdf")
        assert own.read_bytes() == (journey.folder / "letter.pdf").read_bytes()
