"""Code sessions in one browser: parallel sessions, expiry and CSRF protection."""

from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.identity.models import SignInSession
from portal.signoffs.requests import service as requests
from portal.web import code_sessions
from tests.signoffs.views.browsing import open_link, sign
from tests.support.scenario import create_test_campaign
from tests.support.scenarios.link_signer import (
    expire_sessions,
    get_answer,
    read_secrets,
    request_signer,
    start_session,
)
from tests.support.scenarios.voting_site import open_vote
from tests.support.sessions import restore_step_up

RECEIPT, OTHER = "Your answer has been recorded.", "director@company.example"


def request_second_signer(site, round_id, member=1):
    """Send a signature request to a second person, at `OTHER`."""
    target = {"round_id": round_id, "member_id": site.scenario.member_ids[member]}
    db.run(
        requests.request_signature, site.scenario.staff, **target, name="Oda Jun", email=OTHER, language="en"
    )


def copy_cookie(site, page):
    client = site.app.test_client()
    client.set_cookie("rensho", page.client.get_cookie("rensho").value)
    return client


@pytest.mark.integration
def test_one_browser_signs_two_letters_and_sign_out_ends_both_code_sessions(site, round_id):
    scenario = site.scenario
    request_signer(site, round_id)
    scenario.campaign_id, scenario.letter_id = db.run(
        create_test_campaign, scenario.staff, member_ids=scenario.member_ids
    )
    scenario.publish()
    request_second_signer(site, other_round_id := open_vote(site, requests=False), 0)
    first = open_link(site)
    second = open_link(site, OTHER, beside=first).press("Approve and sign", title="Director")
    first = start_session(first)
    assert first.open(f"/rounds/{other_round_id}/sign").path == "/sign-in"
    receipt = second.enter_code(email=OTHER)
    assert RECEIPT in receipt.text
    assert RECEIPT in first.press("Approve and sign", title="Counsel").text
    assert "Director" in receipt.open(receipt.path).text

    stolen = copy_cookie(site, first)
    first.press("Sign out")
    for signed_round_id in (round_id, other_round_id):
        assert stolen.get(f"/rounds/{signed_round_id}/sign").status_code == 303


@pytest.mark.integration
def test_parallel_code_sessions_keep_forms_and_receipts_per_company(site, round_id):
    request_signer(site, round_id)
    request_second_signer(site, round_id)
    first = start_session(open_link(site))
    second = start_session(open_link(site, OTHER, beside=first), email=OTHER)
    receipt = first.press("Approve and sign", title="Counsel", naming="unnamed")
    assert get_answer(site, round_id, 1) is None
    second.press("Approve and sign", title="Director")
    assert [get_answer(site, round_id, n).consents.naming for n in (0, 1)] == ["unnamed", "public"]
    assert "Counsel" in second.open(receipt.path).text


@pytest.mark.integration
def test_oldest_code_session_ends_when_cookie_limit_is_reached(site, round_id, monkeypatch):
    monkeypatch.setattr(code_sessions, "MAX_CODE_SESSIONS", 1)
    request_signer(site, round_id)
    request_second_signer(site, round_id)
    first = start_session(open_link(site))
    stolen = copy_cookie(site, first)
    start_session(open_link(site, OTHER, beside=first), email=OTHER)
    assert stolen.get(first.path).status_code == 303


@pytest.mark.integration
def test_code_session_survives_step_up_and_use_of_another_session(site, round_id):
    """Two signers open sessions with emailed codes in one browser. The first can still open the receipt."""
    restore_step_up(site.app)
    request_signer(site, round_id)
    request_second_signer(site, round_id)
    first = start_session(open_link(site))
    second = start_session(open_link(site, OTHER, beside=first), email=OTHER)

    def backdate_code_entry(session, _actor):
        at = (datetime.now(UTC) - timedelta(minutes=20)).isoformat()
        for row in session.scalars(sa.select(SignInSession)):
            row.factors = [factor | {"at": at} for factor in row.factors]

    db.run(backdate_code_entry, site.scenario.staff)
    step_up_page = first.press("Approve and sign", title="Counsel")
    receipt = step_up_page.enter_code()
    second.press("Decline")
    assert "Counsel" in receipt.open(receipt.path).text


def test_csrf_token_issued_before_code_is_not_valid_for_code_session(site, round_id):
    request_signer(site, round_id)
    link = open_link(site)
    old_token = link.html.xpath("//input[@name='csrf_token']/@value")[0]
    page = start_session(link)
    for stale in (
        link.press("Approve and sign", title="A"),
        page.press("Approve and sign", title="A", csrf_token=old_token),
    ):
        assert "Check your email" in stale.text
    assert get_answer(site, round_id) is None
    assert page.press("Sign out", csrf_token=old_token).status == 400


@pytest.mark.integration
@pytest.mark.parametrize(
    "forged",
    [
        {"csrf_token": None},
        {"headers": {"Origin": "http://elsewhere.example"}},
        {"headers": {"Origin": "null"}},
        {"headers": {"Referer": "http://elsewhere.example/"}},
    ],
)
def test_stale_csrf_token_is_rejected_from_other_origin_or_if_missing(site, round_id, forged):
    request_signer(site, round_id)
    link = open_link(site)
    assert link.press("Approve and sign", title="A", **{"csrf_token": "stale"} | forged).status == 400
    assert not read_secrets("signoffs/code")


@pytest.mark.integration
def test_stale_csrf_token_over_https_needs_origin_header(site, round_id):
    signer, data = request_signer(site, round_id), {"csrf_token": "stale", "task": "view"}
    url, headers = f"https://localhost{signer.path}", {"Origin": "https://localhost"}
    assert signer.client.post(url, data=data).status_code == 400
    assert signer.client.post(url, data=data, headers=headers).status_code == 200


@pytest.mark.integration
def test_tab_opened_before_the_first_code_can_switch_language(site, round_id):
    request_signer(site, round_id)
    link = open_link(site)
    other_tab = link.open("/verify")
    start_session(link)
    for headers in ({"Origin": "http://elsewhere.example"}, {}):
        assert other_tab.press("日本語", headers=headers).status == 400
    assert other_tab.press("日本語", headers={"Origin": "http://localhost"}).status == 200
    switched = link.switch_language("日本語", headers={"Origin": "http://localhost"})
    assert (switched.status, switched.html.get("lang")) == (200, "ja")


@pytest.mark.variation
def test_expired_code_session_signs_with_new_code_and_keeps_input(site, round_id):
    request_signer(site, round_id)
    page = start_session(link := open_link(site))
    expire_sessions()
    assert page.open(page.path).path == link.path
    assert RECEIPT in sign(page, title="Director", naming="unnamed").text
    assert get_answer(site, round_id).consents.naming == "unnamed"


@pytest.mark.integration
def test_expired_code_session_resumes_page_or_form_after_new_code(site, round_id):
    request_signer(site, round_id)
    receipt = sign(open_link(site))
    expire_sessions()
    prompt = receipt.open(receipt.path)
    assert len(read_secrets("signoffs/code")) == 1
    prompt = prompt.press("Send a new code").press("Continue", email_code="wrong")
    assert prompt.status == 422
    assert prompt.enter_code("Continue").path == receipt.path

    form = receipt.open(f"/rounds/{round_id}/withdraw")
    expire_sessions()
    prompt = form.press("Withdraw", reason="The board objects.")
    assert "The board objects." in prompt.text
    assert "The board objects." in prompt.enter_code("Continue").press("Resubmit form").text
    assert get_answer(site, round_id) is None
