"""Passkeys with Chromium's virtual authenticator: creation, use, loss, recovery and rejection."""

import json
import re
from typing import Any

import pytest
from playwright.sync_api import Browser, CDPSession, expect

from tests.browser.site import Site
from tests.journeys.people import Person, open_user_browser
from tests.journeys.setup_steps import (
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
from tests.support.audit.wishes import Wishes

pytestmark = pytest.mark.browser

_OPTIONS = {
    "protocol": "ctap2",
    "transport": "internal",
    "hasResidentKey": True,
    "hasUserVerification": True,
    "isUserVerified": True,
    "automaticPresenceSimulation": True,
}


class VirtualAuthenticator:
    """The virtual authenticator of one browser."""

    def __init__(self, person: Person) -> None:
        self.cdp: CDPSession = person.page.context.new_cdp_session(person.page)
        self.cdp.send("WebAuthn.enable")
        self.id = ""
        self.replace_device()

    def replace_device(self) -> None:
        """Replace the device with a new, empty one."""
        if self.id:
            self.cdp.send("WebAuthn.removeVirtualAuthenticator", {"authenticatorId": self.id})
        result = self.cdp.send("WebAuthn.addVirtualAuthenticator", {"options": _OPTIONS})
        self.id = result["authenticatorId"]

    def set_user_verified(self, verified: bool) -> None:
        self.cdp.send("WebAuthn.setUserVerified", {"authenticatorId": self.id, "isUserVerified": verified})

    @property
    def passkeys(self) -> list[dict[str, Any]]:
        result = self.cdp.send("WebAuthn.getCredentials", {"authenticatorId": self.id})
        return list(result["credentials"])

    def reset_sign_count(self) -> None:
        """Simulate a cloned passkey by resetting its signature counter."""
        (passkey,) = self.passkeys
        self.cdp.send(
            "WebAuthn.removeCredential",
            {"authenticatorId": self.id, "credentialId": passkey["credentialId"]},
        )
        fields = ("credentialId", "isResidentCredential", "rpId", "privateKey", "userHandle")
        copy = {key: passkey[key] for key in fields} | {"signCount": 0}
        self.cdp.send("WebAuthn.addCredential", {"authenticatorId": self.id, "credential": copy})


def create_user_with_passkey(
    browser: Browser, portal: Site
) -> tuple[Person, VirtualAuthenticator, list[str]]:
    """Accept the invitation and create a passkey. Return the user, the device and the recovery codes."""
    naoko = open_user_browser(browser, portal.url, name=NAME, email=EMAIL, password=PASSWORD)
    phone = VirtualAuthenticator(naoko)
    naoko.opens(mailed_link(portal, EMAIL))
    naoko.fills("Your name", NAME)
    naoko.fills("Choose a password", PASSWORD)
    naoko.clicks("Accept invitation")
    naoko.sees("Set up two-step verification")
    recovery_codes = naoko.page.locator("ol.codes code").all_inner_texts()
    assert len(recovery_codes) == 10
    naoko.clicks("Create passkey")
    expect(naoko.page).to_have_url(re.compile(r"/campaigns/|/$"))
    assert len(phone.passkeys) == 1
    return naoko, phone, recovery_codes


def sign_out(naoko: Person) -> None:
    naoko.page.locator("details.account summary").click()
    naoko.clicks("Sign out")
    naoko.sees("You have signed out.")


def sign_in_with_passkey(naoko: Person) -> None:
    sign_out(naoko)
    naoko.clicks("Sign in with a passkey")
    expect(naoko.page.locator("header")).to_contain_text(NAME)


@pytest.mark.asvs("6.3.3")
def test_passkey_can_sign_in_sign_letter_and_be_replaced_after_loss(
    browser: Browser, portal: Site, wishes: Wishes
) -> None:
    staff = create_staff()
    create_officer()
    campaign_id = invite_member_to_campaign(staff)
    naoko, phone, recovery_codes = create_user_with_passkey(browser, portal)
    sign_in_with_passkey(naoko)
    invite_colleague_with_passkey(naoko, get_only_id(portal, "member"))
    open_vote(staff, publish_first_draft(staff, campaign_id))
    sign_letter_with_passkey(naoko, wishes)
    assert get_signoff_factors(portal) == ["passkey"]
    lose_passkey_and_recover(naoko, phone, recovery_codes[0])
    remove_lost_passkey(naoko)
    sign_in_with_passkey(naoko)
    assert naoko.browser_errors == []


def invite_colleague_with_passkey(naoko: Person, member_id: str) -> None:
    """The passkey signs the form's content, so later changes to the form are not authorized."""
    naoko.opens(f"/members/{member_id}/invite")
    naoko.fills("Email address", "haru@takahashi.example")
    naoko.chooses("Contributor", begins=True)
    naoko.clicks("Confirm with passkey")
    naoko.sees("Invitation sent to haru@takahashi.example.")


def sign_letter_with_passkey(naoko: Person, wishes: Wishes) -> None:
    naoko.clicks("Your letters")
    naoko.clicks("Review and sign")
    naoko.chooses("Name us publicly")
    wishes.choose("Takahashi Eizo Inc.", "public")
    # The form can approve or decline, so the passkey does not submit it.
    naoko.page.get_by_role("button", name="Confirm with passkey").click()
    naoko.page.get_by_text("Identity confirmed. You can now submit the form.").wait_for()
    naoko.clicks("Approve and sign")
    naoko.sees("Your answer has been recorded.", "Signed")


def get_signoff_factors(portal: Site) -> list[str]:
    (evidence,) = portal.query("SELECT act FROM signoff")
    return [factor["kind"] for factor in json.loads(evidence)["evidence"]["proof"]["factors"]]


def lose_passkey_and_recover(naoko: Person, phone: VirtualAuthenticator, code: str) -> None:
    phone.replace_device()
    sign_out(naoko)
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
    naoko.opens_email("One of your recovery codes has been used")
    naoko.sees("You have 9 codes left")


def remove_lost_passkey(naoko: Person) -> None:
    naoko.opens("/account")
    rows = naoko.page.get_by_role("row").filter(has=naoko.page.get_by_text("Remove this passkey?"))
    assert rows.count() == 2
    rows.first.locator("summary", has_text="Remove").click()
    with naoko.page.expect_navigation():
        rows.first.get_by_role("button", name="Remove").click()
    naoko.sees("Passkey removed.")
    assert rows.count() == 1


def test_replayed_unverified_or_cloned_passkey_is_rejected(browser: Browser, portal: Site) -> None:
    invite_member_to_campaign(create_staff())
    naoko, phone, _recovery_codes = create_user_with_passkey(browser, portal)
    posted_forms: list[dict[str, str]] = []
    naoko.page.on(
        "request",
        lambda request: (
            posted_forms.append(request.post_data_json) if request.url.endswith("/sign-in/passkey") else None
        ),
    )
    sign_in_with_passkey(naoko)
    assert_replay_is_rejected(naoko, posted_forms[0])
    naoko.opens("/sign-in")
    phone.set_user_verified(False)
    naoko.page.get_by_role("button", name="Sign in with a passkey").click()
    naoko.sees("Passkey verification was not completed.")
    phone.set_user_verified(True)
    phone.reset_sign_count()
    naoko.clicks("Sign in with a passkey")
    naoko.sees("The passkey could not be verified.")
    naoko.opens_email("One of your passkeys has been rejected")
    naoko.sees("it may have been copied")


def assert_replay_is_rejected(naoko: Person, sent: dict[str, str]) -> None:
    """Replay a captured assertion, which was valid only once."""
    sign_out(naoko)
    token = naoko.page.locator("main [name=csrf_token]").first.get_attribute("value") or ""
    response = naoko.page.request.post(
        naoko.home + "/sign-in/passkey", form={"csrf_token": token, "passkey": sent["passkey"]}
    )
    assert response.status == 422
    assert "The passkey could not be verified." in response.text()


def test_sign_in_page_explains_missing_passkey_support(browser: Browser, portal: Site) -> None:
    user = open_user_browser(browser, portal.url)
    user.page.add_init_script("delete window.PublicKeyCredential")
    user.opens("/sign-in")
    user.sees("This browser does not support passkeys.")
    expect(user.page.get_by_role("button", name="Sign in with a passkey")).to_be_hidden()
    assert user.browser_errors == []
