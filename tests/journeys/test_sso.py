"""Single sign-on in a browser with a certified provider: invitation, sign-in, linking, unlinking and errors."""

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, expect

from portal import db
from portal.identity.models import Person as Account
from portal.identity.people import passwords
from tests.journeys.people import Person, open_user_browser
from tests.support.actors import make_anonymous_actor
from tests.support.databases import stamp_revision
from tests.support.sso.portal import sign_in_at_provider
from tests.support.sso.world import TOKEN, SsoWorld, count_sign_in_rows

pytestmark = pytest.mark.browser
PASSWORD = "four ginkgo leaves on my desk"


@pytest.fixture
def user(browser: Browser, certified_portal: SsoWorld) -> Iterator[Person]:
    """Yield a browser user who is signed in neither to the portal nor to the provider."""
    stamp_revision(db.get_database())
    person = open_user_browser(browser, certified_portal.url, email="aya@mizuki.example", password=PASSWORD)
    yield person
    # The provider's own pages load an external font, which this browser cannot reach.
    assert [message for message in person.browser_errors if "ERR_NAME_NOT_RESOLVED" not in message] == []
    person.page.context.close()


def start_company_sign_in(person: Person, email: str = "aya@mizuki.example") -> None:
    person.opens("/sign-in")
    person.clicks("Sign in with your company account")
    person.fills("Work email address", email)
    person.clicks("Continue")
    person.page.locator("main").get_by_role("link", name=re.compile("^Continue to")).click()


def assert_signed_in_as(person: Person, email: str) -> None:
    expect(person.page).to_have_url(re.compile(re.escape(person.home)))
    person.opens("/account")
    person.sees(email)


def sign_out(person: Person) -> None:
    person.page.locator("details.account summary").click()
    person.clicks("Sign out")
    person.sees("You have signed out.")


@pytest.mark.soak
def test_invitation_is_accepted_with_sso_and_user_can_sign_in_again(
    certified_portal: SsoWorld, user: Person
) -> None:
    certified_portal.update("DELETE FROM seat WHERE person_id = :id", id=certified_portal.aya)
    certified_portal.update("DELETE FROM person WHERE id = :id", id=certified_portal.aya)
    certified_portal.invite("aya@mizuki.example")
    user.opens(f"/invitation/{TOKEN}")
    user.clicks("Accept with your Mizuki account")
    sign_in_at_provider(user, "aya")
    user.sees("Invitation accepted.")
    assert_signed_in_as(user, "aya@mizuki.example")
    sign_out(user)
    user.page.context.clear_cookies(domain="localhost", name=re.compile("^_(session|interaction)"))
    start_company_sign_in(user)
    sign_in_at_provider(user, "aya")
    assert_signed_in_as(user, "aya@mizuki.example")
    assert (count_sign_in_rows()["accepted"], count_sign_in_rows()["oidc_identity"]) == (1, 1)


def set_password(person_id: str) -> None:
    def update(session, _actor) -> None:
        session.get_one(Account, person_id).password_hash = passwords.hash_password(PASSWORD)

    db.run(update, make_anonymous_actor())


def test_sso_account_is_linked_and_unlinked_with_step_up(certified_portal: SsoWorld, user: Person) -> None:
    set_password(certified_portal.aya)
    user.opens("/sign-in")
    user.fills("Email address", user.email)
    user.fills("Password", PASSWORD)
    user.clicks("Sign in")
    user.opens("/account/company")
    user.clicks("Link account")
    user.sees("Confirm your identity to continue.")
    assert count_sign_in_rows()["oidc_identity"] == 0
    user.enters_password()
    user.clicks("Link account")
    user.page.locator("main").get_by_role("link", name=re.compile("^Continue to")).click()
    sign_in_at_provider(user, "aya")
    user.sees("Company account linked.")
    sign_out(user)
    start_company_sign_in(user)  # the provider's session is still active
    assert_signed_in_as(user, user.email)
    user.opens("/account/company")
    user.page.locator("summary", has_text="Unlink").click()
    user.enters_password()
    user.clicks("Unlink")
    expect(user.page).to_have_url(re.compile("/sign-in"))  # the session came from that account
    start_company_sign_in(user)
    user.sees("Sign-in failed", "is not linked to a portal account", "Sign in with your password, then link")


@pytest.mark.parametrize(
    ("login", "invited", "message"),
    [
        ("una", "una@mizuki.example", "has not verified the email address"),
        pytest.param(
            "mallory", "mina2@mizuki.example", "email domain is not allowed", marks=pytest.mark.soak
        ),
        pytest.param("aya", "mina2@mizuki.example", "does not match the invitation", marks=pytest.mark.soak),
    ],
)
def test_rejected_sso_sign_in_shows_reason_and_creates_no_session(
    certified_portal: SsoWorld,
    user: Person,
    login: str,
    invited: str,
    message: str,
) -> None:
    certified_portal.invite(invited)
    user.opens(f"/invitation/{TOKEN}")
    user.clicks("Accept with your Mizuki account")
    sign_in_at_provider(user, login)
    next_step = "Email me a code" if login == "una" else "Back to sign-in"
    user.sees(message, "Details for your IT department", next_step)
    assert count_sign_in_rows() == certified_portal.before
    user.opens("/account")
    expect(user.page).to_have_url(re.compile("/sign-in"))
