"""Signing from the email: the pages under a personal link."""

import io
import re
from html import unescape

import pytest

from portal import db
from portal.campaigns.participation import ensure_joined
from portal.core.actor import system_actor
from portal.rehearsal.scenario import PASSWORD
from portal.signoffs.rounds.closing import cancel_round, close_due_rounds
from tests.support.client import hidden_fields, read_defaults
from tests.support.scenario import STRICT
from tests.support.scenarios.link_signer import Signer, get_answer, read_secrets, request_signer
from tests.support.scenarios.voting_site import SIGN, open_vote
from tests.support.signoffs.requests import EMAIL, prove_address


def test_signing_by_link_keeps_answer_after_wrong_code_and_ends_at_receipt(site, round_id):
    signer = request_signer(site, round_id)
    assert "Enter your job title." in signer.start(422, title=" ")
    assert not read_secrets("signoffs/code")
    error_page = signer.confirm(signer.start(naming="unnamed", corrections=""), "no code")
    assert error_page.status_code == 422
    assert get_answer(site, round_id) is None
    assert read_defaults(signer.confirm(error_page.text, do="change").text)["naming"] == "unnamed"
    receipt = signer.confirm(error_page.text)
    assert "Your answer has been recorded." in receipt.text
    assert "General Counsel" in receipt.text
    assert get_answer(site, round_id).consents.as_json() == {
        "text": True,
        "mandate": True,
        "naming": "unnamed",
        "listing": "withheld",
        "corrections": False,
    }
    page = signer.client.get(signer.path, follow_redirects=True).text
    for text in (receipt.text, page):
        for link in set(re.findall(r'href="(/[^"#]*)', text.partition("<main")[2].partition("</main")[0])):
            if "?exhibit=" not in link:  # The scenario stores no files.
                assert signer.client.get(link).status_code == 200, link


@pytest.mark.integration
def test_resubmitting_final_answer_after_lost_response_returns_receipt(site, round_id):
    for n in (1, 2):
        site.post(site.member(n), f"/rounds/{round_id}/sign", **SIGN)
    signer = request_signer(site, round_id)
    page = signer.start()
    old_cookie = signer.client.get_cookie("rensho").value
    receipt = signer.confirm(page)
    signer.client.set_cookie("rensho", old_cookie)  # As if the response had not arrived.
    close_due_rounds(system_actor(site.scenario.staff.at))
    assert "answers are no longer accepted" in signer.client.get(signer.path).text

    assert signer.confirm(page).request.path == receipt.request.path


@pytest.mark.variation
def test_link_without_code_shows_letter_but_no_answers(site, round_id):
    for n in range(2):
        site.post(site.member(n), f"/rounds/{round_id}/sign", **{**SIGN, "naming": ("unnamed", "public")[n]})
    signer = request_signer(site, round_id)
    response = signer.client.get(signer.path)
    assert response.headers["Referrer-Policy"] == "strict-origin"
    assert "Thank you for your help." in response.text
    assert "naming" not in read_defaults(response.text)
    for secret in ("Company 1", "/signoffs/", EMAIL, "Signed so far"):
        assert secret not in response.text
    assert signer.client.get(f"{signer.path}/code").location == signer.path
    assert signer.client.get(f"{signer.path}/preview.pdf").data.startswith(b"%PDF")
    assert not read_secrets("signoffs/code")


def test_entering_code_does_not_sign_undisplayed_text_or_works_list(site, round_id):
    signer = request_signer(site, round_id)
    page = signer.start()
    assert "The text has changed. Read it again" in signer.confirm(page, revision="sha256:other").text
    signatory = site.member(0)
    preview = site.post(
        signatory, f"/rounds/{round_id}/works", file=(io.BytesIO(b"Title\nMoon"), "works.csv")
    )
    site.post(signatory, f"/rounds/{round_id}/works/confirm", page=preview.location)
    review = signer.confirm(page)
    assert "Your company has submitted a works list" in review.text
    assert get_answer(site, round_id) is None
    signer.send(review, f"/rounds/{round_id}/sign", title="Counsel")
    assert get_answer(site, round_id).works == 1


@pytest.mark.variation
def test_a_signer_uploads_works_and_signs_with_one_code(site, round_id):
    signer, vote = request_signer(site, round_id), f"/rounds/{round_id}"
    page = signer.confirm(signer.start(task="works", title=""))
    page = signer.send(page, f"{vote}/works", file=(io.BytesIO(b"Title\nMoon\nSun"), "works.csv"))
    page = signer.send(page, f"{vote}/works/confirm")
    assert "Your answer has been recorded." in signer.send(page, f"{vote}/sign", title="Counsel").text
    assert get_answer(site, round_id).works == 2
    assert len(read_secrets("signoffs/code")) == 1


@pytest.mark.integration
def test_signer_delegates_works_list_and_forwards_signature_request(site, round_id):
    signer, vote = request_signer(site, round_id), f"/rounds/{round_id}"
    page = signer.confirm(signer.start(task="delegate"))
    signer.send(page, f"{vote}/works/request", name="Mori Yui", email="rights@company.example")
    clerk = Signer(site, "rights@company.example")
    assert "Approve and sign" not in clerk.client.get(clerk.path).text
    assert "cannot sign" in clerk.start(422, decision="approve")
    assert "Works list" in clerk.confirm(clerk.start(task="works")).text
    assert (
        "Request sent"
        in signer.send(
            page, f"{vote}/delegate", name="Oda Jun", email="ceo@company.example", keep_copied=""
        ).text
    )
    revoked = signer.client.get(signer.path)
    assert revoked.status_code == 404
    assert "Ask the association to send you a new link." in revoked.text
    successor = Signer(site, "ceo@company.example")
    assert "Your answer has been recorded." in successor.confirm(successor.start()).text


@pytest.mark.integration
def test_returning_signer_sees_changes_first_and_can_comment(site, round_id):
    db.run(cancel_round, site.scenario.staff, round_id=round_id, reason="A clearer text.")
    site.scenario.publish(change=lambda _code, text: text.replace("Service", "Newcomer"))
    db.run(
        lambda s, actor: ensure_joined(s, actor, site.scenario.campaign_id, site.scenario.member_ids[0]),
        site.scenario.staff,
    )
    signer = request_signer(site, open_vote(site, requests=False))
    page = signer.client.get(signer.path).text
    assert page.index("<dt>Deadline") < page.index('<section id="changes">')
    assert page.index("<ins>Newcomer</ins>") < page.index("Full letter")
    comments = signer.confirm(signer.start(task="comment"))
    assert comments.request.path.startswith("/revisions/")
    assert comments.status_code == 200


@pytest.mark.integration
@STRICT
def test_link_at_strict_leads_to_account_setup_instead_of_code(site):
    signer = request_signer(site, open_vote(site, requests=False))
    page = signer.client.get(signer.path).text
    assert "Set up your account" in page
    assert "Approve and sign" not in page
    assert "Six-digit code" not in signer.start(task="works")
    assert not read_secrets("signoffs/code")
    enrol = unescape(re.search(r'href="([^"]*)">Set up your account', page)[1])
    prove_address(signer.client, enrol)
    fields = hidden_fields(signer.client.get(enrol).text) | {
        "name": "Aoki Ren",
        "password": PASSWORD,
        "answer": "accept",
    }
    page = signer.client.post(enrol, data=fields, follow_redirects=True)
    assert page.request.path == "/account/second-factor"
    assert page.request.args["next"].endswith("/sign")
