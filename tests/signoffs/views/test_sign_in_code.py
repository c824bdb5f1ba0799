"""Signing in with a code from the sign-in page, and then signing without a link."""

from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.identity.models import SignInSession
from portal.identity.people.service import get_people
from portal.members.models import Member
from tests.signoffs.views.browsing import Tab, open_link
from tests.support.scenario import create_test_campaign
from tests.support.scenarios.link_signer import get_answer, read_secrets, request_signer
from tests.support.scenarios.voting_site import open_vote
from tests.support.sessions import ensure_authenticator, restore_step_up
from tests.support.signoffs.requests import EMAIL, create_account, request_signature

pytestmark = pytest.mark.integration
RECEIPT = "Your answer has been recorded."


def ask_for_code(site, email=EMAIL, path="/sign-in"):
    client = site.app.test_client()
    return Tab(client, client.get(path, follow_redirects=True)).press("Email me a code", email=email)


@pytest.fixture
def signing_page(site, round_id):
    restore_step_up(site.app)
    request_signer(site, round_id)
    return ask_for_code(site, path=f"/rounds/{round_id}/sign").enter_code("Sign in")


def backdate_sessions(site, minutes):
    def backdate(session, _actor):
        for row in session.scalars(sa.select(SignInSession)):
            row.last_seen_at = datetime.now(UTC) - timedelta(minutes=minutes)
            row.factors = [factor | {"at": row.last_seen_at.isoformat()} for factor in row.factors]

    db.run(backdate, site.scenario.staff)


def test_every_address_gets_the_same_pages(site, round_id):
    protected = "protected@company.example"
    request_signer(site, round_id)
    request_signature(site, round_id, 1, protected)
    ensure_authenticator(create_account(protected).id)
    responses = set()
    for email in (EMAIL, protected, "unknown@company.example"):
        asked = ask_for_code(site, email)
        pages = asked, asked.press("Send a new code"), asked.press("Sign in", email_code="0")
        responses.add(tuple((page.status, page.text.replace(email, "")) for page in pages))
    assert [[status for status, _text in pages] for pages in responses] == [[200, 200, 422]]
    assert ask_for_code(site, "no address").value("email") == "no address"


def test_reopened_sign_in_page_takes_the_first_of_two_codes(site, round_id):
    request_signer(site, round_id)
    page = ask_for_code(site, path=f"/rounds/{round_id}/sign").press("Send a new code").open("/sign-in")
    page = page.open(*page.html.xpath("//a[.='I already have a code']/@href"))
    page = page.press("Sign in", email_code=read_secrets("signoffs/code")[0]["code"])
    assert page.path == f"/rounds/{round_id}/sign"


def test_one_code_signs_for_two_companies_in_parallel_tabs(site, round_id, signing_page):
    second = signing_page.open(f"{signing_page.path}?signer={request_signature(site, round_id, 1).id}")
    receipt = signing_page.press("Approve and sign", title="Counsel", naming="unnamed")
    second.press("Approve and sign", title="Director")
    assert [get_answer(site, round_id, n).consents.naming for n in (0, 1)] == ["unnamed", "public"]
    assert "Emailed code" in receipt.open(receipt.path).text
    (factor,) = get_answer(site, round_id).act["evidence"]["signed_in_with"]
    assert (factor["kind"], factor["request"]) == ("email_code", "sign-in-page")
    assert open_link(site, beside=receipt).path == signing_page.path


def test_session_reaches_a_later_case_only_as_its_signer(site, signing_page):
    scenario = site.scenario
    scenario.campaign_id, scenario.letter_id = db.run(
        create_test_campaign, scenario.staff, member_ids=scenario.member_ids
    )
    scenario.publish()
    later_id = open_vote(site, requests=False)
    path, other = f"/rounds/{later_id}/sign", request_signature(site, later_id, 1, "other@company.example")
    assert signing_page.open(path).path == "/sign-in"
    request_signature(site, later_id, 0)
    assert signing_page.open(f"{path}?signer={other.id}").path == "/sign-in"
    assert RECEIPT in signing_page.open(path).press("Approve and sign", title="Counsel").text


def test_session_opens_no_account_page(site, signing_page):
    for path in ("/account", "/seats", "/members", f"/members/{site.scenario.member_ids[0]}"):
        assert signing_page.open(path).path == "/sign-in"
    assert signing_page.press("Sign out").open(signing_page.path).path == "/sign-in"


def test_new_code_after_fifteen_minutes_keeps_the_form_and_other_companies(site, round_id, signing_page):
    backdate_sessions(site, 16)
    prompt = signing_page.press("Approve and sign", title="Head of Legal")
    assert get_answer(site, round_id) is None
    receipt = prompt.enter_code()
    assert "Head of Legal" in receipt.text
    second = receipt.open(f"{signing_page.path}?signer={request_signature(site, round_id, 1).id}")
    second.press("Approve and sign", title="Director")
    assert get_answer(site, round_id, 1) is not None


def test_form_survives_the_end_of_the_session(site, signing_page):
    backdate_sessions(site, 90)
    ended = signing_page.press("Approve and sign", title="Head of Legal", csrf_token="expired")
    saved = ended.press("Email me a code", email=EMAIL).enter_code("Sign in")
    receipt = saved.press(saved.html.findtext(".//main//button"))
    assert RECEIPT in receipt.text
    assert "Head of Legal" in receipt.text


def test_account_holder_signs_under_their_request_without_the_link(site, round_id):
    (person,) = db.fetch(get_people, [site.member(0).person_id]).values()
    asked, client = request_signature(site, round_id, 0, person.email), site.client(site.member(0))
    page = Tab(client, client.get(f"/rounds/{round_id}/sign?signer={asked.id}"))
    page.press("Approve and sign", title="Counsel")
    assert get_answer(site, round_id).act["evidence"]["signature_request"]["id"] == asked.id


def test_contact_without_a_letter_signs_in_to_your_letters(site, round_id):
    update = sa.update(Member).values(contact_email=EMAIL)
    db.run(lambda session, _actor: session.execute(update).close(), site.scenario.staff)
    home = ask_for_code(site).enter_code("Sign in")
    assert (home.path, home.html.findtext(".//h1")) == ("/", "Your letters")
    assert home.open(f"/rounds/{round_id}/sign").path == "/sign-in"
