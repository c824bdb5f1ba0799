"""In a browser, by way of a real certified provider: come in by an invitation, come again, link, unlink, be refused."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, expect

from portal import db
from portal.identity.models import Person as Account
from portal.identity.people import passwords
from tests.identity.sso.conftest import setup
from tests.identity.sso.test_certified_provider import portal as company
from tests.identity.sso.world import TOKEN, SsoWorld, count_sign_in_rows, make_anonymous_actor
from tests.journeys.people import Person, open_user_browser

__all__ = ["company", "setup"]
pytestmark = pytest.mark.browser
PASSWORD = "four ginkgo leaves on my desk"


@pytest.fixture
def somebody(browser: Browser, company: SsoWorld) -> Iterator[Person]:
    """At a browser in which nobody is signed in, neither here nor at the company."""
    one = open_user_browser(browser, company.url, email="aya@mizuki.example", password=PASSWORD)
    yield one
    # The provider's own pages want a typeface from elsewhere, which this browser cannot reach.
    assert [said for said in one.complaints if "ERR_NAME_NOT_RESOLVED" not in said] == []
    one.page.context.close()


def signs_in_there(one: Person, who: str) -> None:
    """On the provider's pages: name, password, agreed."""
    with one.page.expect_navigation():
        one.page.fill("input[name=login]", who)
        one.page.fill("input[name=password]", "x")
        one.page.click("button[type=submit]")
    one.page.click("button[type=submit]")


def goes_to_the_company(one: Person, address: str = "aya@mizuki.example") -> None:
    one.opens("/sign-in")
    one.clicks("Sign in with your company account")
    one.fills("Work email address", address)
    one.clicks("Continue")
    one.page.locator("main").get_by_role("link", name=re.compile("^Continue to")).click()


def is_in_as(one: Person, email: str) -> None:
    expect(one.page).to_have_url(re.compile(re.escape(one.home)))
    one.opens("/account")
    one.sees(email)


def signs_out(one: Person) -> None:
    one.page.locator("details.account summary").click()
    one.clicks("Sign out")
    one.sees("You have signed out.")


def test_the_invited_comes_in_and_comes_again(company: SsoWorld, somebody: Person) -> None:
    company.update("DELETE FROM seat WHERE person_id = :id", id=company.aya)
    company.update("DELETE FROM person WHERE id = :id", id=company.aya)
    company.invite("aya@mizuki.example")
    somebody.opens(f"/invitation/{TOKEN}")
    somebody.clicks("Accept with your Mizuki account")
    signs_in_there(somebody, "aya")
    somebody.sees("Invitation accepted.")
    is_in_as(somebody, "aya@mizuki.example")
    signs_out(somebody)
    somebody.page.context.clear_cookies(domain="localhost", name=re.compile("^_(session|interaction)"))
    goes_to_the_company(somebody)
    signs_in_there(somebody, "aya")
    is_in_as(somebody, "aya@mizuki.example")
    assert (count_sign_in_rows()["accepted"], count_sign_in_rows()["oidc_identity"]) == (1, 1)


def with_a_password(person_id: str) -> None:
    def give(session, _act) -> None:
        session.get_one(Account, person_id).password_hash = passwords.hash_password(PASSWORD)

    db.run(give, make_anonymous_actor())


def test_an_account_is_linked_and_unlinked_each_with_a_proof(company: SsoWorld, somebody: Person) -> None:
    with_a_password(company.aya)
    somebody.opens("/sign-in")
    somebody.fills("Email address", somebody.email)
    somebody.fills("Password", PASSWORD)
    somebody.clicks("Sign in")
    somebody.opens("/account/company")
    somebody.clicks("Link account")
    somebody.sees("Confirm your identity to continue.")
    assert count_sign_in_rows()["oidc_identity"] == 0
    somebody.proves_who_it_is()
    somebody.clicks("Link account")
    somebody.page.locator("main").get_by_role("link", name=re.compile("^Continue to")).click()
    signs_in_there(somebody, "aya")
    somebody.sees("Company account linked.")
    signs_out(somebody)
    goes_to_the_company(somebody)  # the company still knows her: nothing is typed there
    is_in_as(somebody, somebody.email)
    somebody.opens("/account/company")
    somebody.page.locator("summary", has_text="Unlink").click()
    somebody.proves_who_it_is()
    somebody.clicks("Unlink")
    expect(somebody.page).to_have_url(re.compile("/sign-in"))  # the session had come by that account
    goes_to_the_company(somebody)
    somebody.sees(
        "Sign-in failed", "is not linked to a portal account", "Sign in with your password, then link"
    )


@pytest.mark.parametrize(
    ("who", "invited", "words"),
    [
        ("una", "una@mizuki.example", "has not verified the email address"),
        ("mallory", "mina2@mizuki.example", "email domain is not allowed"),
        ("aya", "mina2@mizuki.example", "does not match the invitation"),
    ],
)
def test_a_refusal_is_a_page_that_says_why_and_what_to_do(
    company: SsoWorld,
    somebody: Person,
    who: str,
    invited: str,
    words: str,
) -> None:
    company.invite(invited)
    somebody.opens(f"/invitation/{TOKEN}")
    somebody.clicks("Accept with your Mizuki account")
    signs_in_there(somebody, who)
    somebody.sees("Sign-in failed", words, "Details for your IT department", "Back to sign-in")
    assert count_sign_in_rows() == company.before
    somebody.opens("/account")
    expect(somebody.page).to_have_url(re.compile("/sign-in"))
