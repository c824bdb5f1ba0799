"""By link, code, password and single sign-on, a signer on a phone fills in one form and gets one entry."""

import csv

import pytest

from tests.journeys.counting import Counts
from tests.journeys.journey import CODE, PASSWORD, PHONE, SIGN_LINK, SIGNERS, enrol_authenticator
from tests.support.servers import free_port
from tests.support.sso.portal import CLIENT, SECRET, run_certified_provider, sign_in_at_provider
from tools.datasets import TEST_DATA

pytestmark = pytest.mark.browser

BY_LINK, BY_CODE, BY_PASSWORD = SIGNERS
BY_SSO = "mina@mizuki.example"
WORKS = {
    BY_LINK: ["Salt Meadow", "Copper Moon", "Goodbye, Pier"],
    BY_CODE: ["Night Ferry", "Iron Orchard", "Hello, Tundra"],
    BY_PASSWORD: ["Glass River", "Winter Atlas", "Onward, Snail"],
    BY_SSO: ["Amber Signal", "Quiet Engine", "Farewell, Kite"],
}


def sign_in_with_password(journey, secretary, email, signer):
    company, name = signer.rsplit(", ", 1)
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


def sign_in_with_provider(journey, secretary, signer):
    """Connect the company's provider, and return its signer after they have joined through it."""
    port = free_port()
    secretary.open(f"{journey.portal.url}/members")
    secretary.press(signer.rpartition(", ")[0])
    secretary.open(f"{secretary.page.url}/sign-in/new")
    secretary.fill("Display name", "Mizuki")
    secretary.fill("Issuer URL", f"http://localhost:{port}")
    secretary.fill("Client ID", CLIENT)
    secretary.fill("Client secret", SECRET)
    secretary.fill("Email domains", "mizuki.example")
    secretary.press("Add provider")
    member = journey.add_user(BY_SSO, viewport=PHONE)
    member.open(journey.mail.take(BY_SSO, SIGN_LINK)[0])
    member.press("Email me a new link")
    member.open(journey.mail.take(BY_SSO, SIGN_LINK)[0])
    member.press("Set up your account")
    member.axe = False  # The provider's pages follow.
    with run_certified_provider(port, secretary.page.locator("code", has_text="/callback").inner_text()):
        member.press("Accept with your Mizuki account")
        sign_in_at_provider(member, "mina")
        member.page.wait_for_url("**/rounds/*/sign")
    return member


def approve(journey, member, signer):
    assert member.page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
    member.fill("Your job title", "General Counsel")
    member.fill("Your works, one title per line", "\n".join(WORKS.get(member.email, WORKS[BY_LINK])))
    journey.choose_naming(member, signer.rpartition(", ")[0])
    member.press("Approve and sign")


def sign_by_link(journey, email, signer):
    member = journey.add_user(email, checked=email == BY_LINK, viewport=PHONE)
    member.open(journey.mail.take(email, SIGN_LINK)[0])
    approve(journey, member, signer)
    member.enter_credential("Six-digit code", journey.mail.take(email, CODE)[0])
    member.press("Confirm and sign")
    member.see("Your answer has been recorded.")
    assert member.take_counts() == Counts(3, 2, 1)
    member.page.close()


def sign_in_every_way(journey, signers):
    """Issue a letter that all *signers* sign. The closing audit then verifies it."""
    secretary = journey.set_up()
    secretary.axe = False  # The main path checks the staff's pages.
    journey.send_letter(secretary, signers, works=True, style="signers", directory=signers)
    signed_in = [
        journey.sign_in_with_code(BY_CODE),
        sign_in_with_password(journey, secretary, BY_PASSWORD, signers[BY_PASSWORD]),
        sign_in_with_provider(journey, secretary, signers[BY_SSO]),
    ]
    for member in signed_in:
        member.take_counts()
        member.open(journey.portal.url)
        member.press("Review and sign")
        approve(journey, member, signers[member.email])
        member.see("Your answer has been recorded.")
        assert member.take_counts() == Counts(3, 1, 0)
    for email in sorted(signers.keys() - {member.email for member in signed_in}):
        sign_by_link(journey, email, signers[email])

    text = " ".join(journey.countersign(secretary).split())
    assert text.count("General Counsel") == len(signers)
    for email, signer in signers.items():
        for printed in (*signer.rsplit(", ", 1), *WORKS.get(email, ())):
            assert printed in text
    for member in signed_in:
        member.open(journey.portal.url)
        own = member.download("Download", journey.folder / "own.pdf")
        assert own.read_bytes() == (journey.folder / "letter.pdf").read_bytes()


def test_link_code_password_and_provider_seal_the_same_entry_and_works(start_journey):
    sign_in_every_way(start_journey(), SIGNERS | {BY_SSO: "Mizuki Publishing Inc., Mina Mizuki"})


@pytest.mark.soak
@pytest.mark.shared("catalogue")
def test_every_way_to_sign_with_a_real_member_list(start_journey):
    with (TEST_DATA / "catalogue" / "members.csv").open(encoding="utf-8-sig") as file:
        rows = list(csv.DictReader(file))
    emails = [*WORKS, *(row["contact_email"] for row in rows[len(WORKS) :])]
    signers = {email: f"{row['name_en']}, Aiko Mori" for email, row in zip(emails, rows, strict=True)}
    sign_in_every_way(start_journey(), signers)
