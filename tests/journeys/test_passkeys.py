"""A passkey in a real browser with Chromium's virtual authenticator: made, used, lost, recovered; and refused."""

from __future__ import annotations

import json
import re
import sqlite3
from typing import Any

import pytest
from playwright.sync_api import Browser, CDPSession, expect

from tests.browser.site import Site
from tests.journeys.people import Person, open_user_browser
from tests.journeys.stage import (
    EMAIL,
    NAME,
    PASSWORD,
    create_officer,
    create_staff,
    get_only_id,
    invite_member_to_campaign,
    mailed_link,
    open_vote,
    publish_first_draft,
)

pytestmark = pytest.mark.browser

_OPTIONS = {
    "protocol": "ctap2", "transport": "internal", "hasResidentKey": True, "hasUserVerification": True,
    "isUserVerified": True, "automaticPresenceSimulation": True,
}  # fmt: skip


class Phone:
    """The virtual authenticator of one browser."""

    def __init__(self, person: Person) -> None:
        self.cdp: CDPSession = person.page.context.new_cdp_session(person.page)
        self.cdp.send("WebAuthn.enable")
        self.id = ""
        self.another()

    def another(self) -> None:
        """A new device, on which nothing is."""
        if self.id:
            self.cdp.send("WebAuthn.removeVirtualAuthenticator", {"authenticatorId": self.id})
        made = self.cdp.send("WebAuthn.addVirtualAuthenticator", {"options": _OPTIONS})
        self.id = made["authenticatorId"]

    def verifies(self, does: bool) -> None:
        self.cdp.send("WebAuthn.setUserVerified", {"authenticatorId": self.id, "isUserVerified": does})

    @property
    def passkeys(self) -> list[dict[str, Any]]:
        found = self.cdp.send("WebAuthn.getCredentials", {"authenticatorId": self.id})
        return list(found["credentials"])

    def is_copied_from_an_old_backup(self) -> None:
        """The passkey as it was before it was ever used."""
        (one,) = self.passkeys
        self.cdp.send(
            "WebAuthn.removeCredential",
            {"authenticatorId": self.id, "credentialId": one["credentialId"]},
        )
        known = ("credentialId", "isResidentCredential", "rpId", "privateKey", "userHandle")
        copy = {key: one[key] for key in known} | {"signCount": 0}
        self.cdp.send("WebAuthn.addCredential", {"authenticatorId": self.id, "credential": copy})


def naoko_with_a_passkey(browser: Browser, portal: Site) -> tuple[Person, Phone, list[str]]:
    """She accepts her invitation and makes a passkey on the page to which she is led; her recovery codes."""
    naoko = open_user_browser(browser, portal.url, name=NAME, email=EMAIL, password=PASSWORD)
    phone = Phone(naoko)
    naoko.opens(mailed_link(portal, EMAIL))
    naoko.fills("Your name", NAME)
    naoko.fills("Choose a password", PASSWORD)
    naoko.clicks("Accept invitation")
    naoko.sees("Set up two-step verification")
    kept = naoko.page.locator("ol.codes code").all_inner_texts()
    assert len(kept) == 10
    naoko.clicks("Create passkey")
    expect(naoko.page).to_have_url(re.compile(r"/campaigns/|/$"))
    assert len(phone.passkeys) == 1
    return naoko, phone, kept


def signs_out(naoko: Person) -> None:
    naoko.page.locator("details.account summary").click()
    naoko.clicks("Sign out")
    naoko.sees("You have signed out.")


def signs_in_with_it(naoko: Person) -> None:
    signs_out(naoko)
    naoko.clicks("Sign in with a passkey")
    expect(naoko.page.locator("header")).to_contain_text(NAME)


@pytest.mark.asvs("6.3.3")
def test_a_passkey_from_the_first_to_the_next(browser: Browser, portal: Site) -> None:
    staff = create_staff()
    create_officer()
    campaign_id = invite_member_to_campaign(staff)
    naoko, phone, kept = naoko_with_a_passkey(browser, portal)
    signs_in_with_it(naoko)
    naoko.clicks("Take part")
    naoko.sees("Your company is taking part.")
    she_invites_a_colleague_with_it(naoko, get_only_id(portal, "member"))
    open_vote(staff, publish_first_draft(staff, campaign_id))
    she_signs_off_with_it(naoko)
    assert factors_of_the_signoff(portal) == ["passkey"]
    she_loses_it_and_recovers(naoko, phone, kept[0])
    she_removes_the_lost_one(naoko)
    signs_in_with_it(naoko)
    assert naoko.complaints == []


def she_invites_a_colleague_with_it(naoko: Person, member_id: str) -> None:
    """The passkey signs what is in the form; what is typed differently after that is not invited."""
    naoko.opens(f"/members/{member_id}/invite")
    naoko.fills("Email address", "haru@takahashi.example")
    naoko.chooses("Contributor", begins=True)
    naoko.clicks("Confirm with passkey")
    naoko.sees("Invitation sent to haru@takahashi.example.")


def she_signs_off_with_it(naoko: Person) -> None:
    naoko.clicks("Home")
    naoko.clicks("Review and sign")
    # She is her company's only signatory: with one thing left to do, the form goes off by itself.
    naoko.clicks("Confirm with passkey")
    naoko.sees("This is your receipt.", "Approved")


def factors_of_the_signoff(portal: Site) -> list[str]:
    with sqlite3.connect(portal.folder / "rensho.db", timeout=10) as database:
        ((evidence,),) = database.execute("SELECT act FROM signoff").fetchall()
    return [one["kind"] for one in json.loads(evidence)["evidence"]["proof"]["factors"]]


def she_loses_it_and_recovers(naoko: Person, phone: Phone, code: str) -> None:
    phone.another()
    signs_out(naoko)
    naoko.page.get_by_role("button", name="Sign in with a passkey").click()
    naoko.sees("Passkey verification was not completed.")
    naoko.fills("Email address", EMAIL)
    naoko.fills("Password", PASSWORD)
    naoko.clicks("Sign in")
    naoko.sees("Two-step verification")
    naoko.page.get_by_text("Use a recovery code").click()
    naoko.fills("Recovery code", code)
    naoko.clicks("Continue")
    naoko.sees("Set up two-step verification")
    naoko.clicks("Create passkey")
    naoko.opens_the_mail("One of your recovery codes has been used")
    naoko.sees("You have 9 codes left")


def she_removes_the_lost_one(naoko: Person) -> None:
    naoko.opens("/account")
    rows = naoko.page.get_by_role("row").filter(has=naoko.page.get_by_text("Remove this passkey?"))
    assert rows.count() == 2
    rows.first.locator("summary", has_text="Remove").click()
    with naoko.page.expect_navigation():
        rows.first.get_by_role("button", name="Remove").click()
    naoko.sees("Passkey removed.")
    assert rows.count() == 1


def test_what_is_refused(browser: Browser, portal: Site) -> None:
    invite_member_to_campaign(create_staff())
    naoko, phone, _kept = naoko_with_a_passkey(browser, portal)
    sent: list[dict[str, str]] = []
    naoko.page.on(
        "request",
        lambda one: sent.append(one.post_data_json) if one.url.endswith("/sign-in/passkey") else None,
    )
    signs_in_with_it(naoko)
    an_answer_is_sent_again(naoko, sent[0])
    naoko.opens("/sign-in")
    phone.verifies(False)
    naoko.page.get_by_role("button", name="Sign in with a passkey").click()
    naoko.sees("Passkey verification was not completed.")
    phone.verifies(True)
    phone.is_copied_from_an_old_backup()
    naoko.clicks("Sign in with a passkey")
    naoko.sees("The passkey could not be verified.")
    naoko.opens_the_mail("One of your passkeys has been rejected")
    naoko.sees("it may have been copied")


def an_answer_is_sent_again(naoko: Person, sent: dict[str, str]) -> None:
    """By somebody who has heard it all: it was good once."""
    signs_out(naoko)
    token = naoko.page.locator("main [name=csrf_token]").first.get_attribute("value") or ""
    again = naoko.page.request.post(
        naoko.home + "/sign-in/passkey", form={"csrf_token": token, "passkey": sent["passkey"]}
    )
    assert again.status == 422
    assert "The passkey could not be verified." in again.text()


def test_a_browser_without_passkeys_says_so(browser: Browser, portal: Site) -> None:
    somebody = open_user_browser(browser, portal.url)
    somebody.page.add_init_script("delete window.PublicKeyCredential")
    somebody.opens("/sign-in")
    somebody.sees("This browser does not support passkeys.")
    expect(somebody.page.get_by_role("button", name="Sign in with a passkey")).to_be_hidden()
    assert somebody.complaints == []
