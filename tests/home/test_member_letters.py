"""Your letters, and the page that its rows open."""

import re

import pytest

from portal import db
from portal.campaigns.models import Participation
from portal.campaigns.participation import has_joined
from portal.members.models import Member
from portal.signoffs.requests.models import SignatureRequest
from tests.support.client import hidden_fields, submit
from tests.support.factories import configure
from tests.support.rows import update
from tests.support.scenarios.link_signer import sign_in, visitor
from tests.support.sessions import client_for, client_with
from tests.support.signoffs.requests import EMAIL, open_vote, send_request


def member_client(app, scenario, number=0):
    return client_for(app, scenario.signatories[scenario.member_ids[number]].person_id)


@pytest.mark.parametrize("assurance", ["standard", "strict"])
def test_invited_company_reads_the_draft_and_joins_by_commenting(app, draft, assurance):
    configure(assurance=assurance)
    update(Participation, state="invited")
    client, path = member_client(app, draft), f"/drafts/{draft.letter_id}/current"
    assert f'href="{path}">Read draft' in client.get("/").text
    page = client.get(path).text
    assert not db.fetch(has_joined, draft.campaign_id, draft.member_ids[0])
    fields = hidden_fields(page) | {"task": "comment", "comment": "Please say when.", "part": ""}
    response = client.post(path, data=fields, follow_redirects=True)
    assert "Please say when." in response.text
    assert db.fetch(has_joined, draft.campaign_id, draft.member_ids[0])


@pytest.mark.parametrize("state", ["declined", "left"])
def test_company_that_opted_out_cannot_open_the_draft(app, draft, state):
    update(Participation, state=state)
    client, path = member_client(app, draft), f"/drafts/{draft.letter_id}"
    assert path not in client.get("/").text
    for suffix in ("current", "approval.pdf", "works"):
        assert client.get(f"{path}/{suffix}").status_code == 404
    assert submit(client, f"{path}/current", on="/", task="comment").status_code == 404


def test_row_waits_only_until_the_company_answers(app, vote):
    vote.sign(0)
    vote.sign(1, "decline", reason="No.")
    for number, text in enumerate(("Signed. We will email", "Your company has answered.", "Review and sign")):
        page = member_client(app, vote, number).get("/").text
        assert text in page
        assert ("Waiting for you" in page) is (number == 2)


@pytest.mark.variation
def test_only_a_signatory_is_offered_the_download(app_and_letter):
    app, letter = app_and_letter
    assert ">Download<" in member_client(app, letter.scenario).get("/").text
    letter.start_supplement()
    letter.scenario.open("1", only=[letter.scenario.member_ids[4]])
    letter.scenario.sign(4, "decline", reason="No.")
    for number in (4, 5):  # One declined, and the other never answered.
        page = member_client(app, letter.scenario, number).get("/").text
        assert "Issued without your company’s signature." in page
        assert ">Download<" not in page


@pytest.mark.variation
def test_open_supplement_stands_for_the_letter_that_the_company_missed(app_and_letter):
    app, letter = app_and_letter
    letter.start_supplement()
    letter.scenario.open("1", only=[letter.scenario.member_ids[4]], deadline=visitor(days=7).at)
    page = member_client(app, letter.scenario, 4).get("/").text
    assert ("Review and sign" in page, "No action needed" in page) == (True, False)
    assert ">Download<" in member_client(app, letter.scenario).get("/").text


def test_signer_for_two_companies_has_a_row_for_each(app, vote):
    send_request(vote)
    send_request(vote, member=1)
    client = client_with(app, sign_in())
    links = re.findall(r'href="([^"]+)">Review and sign', client.get("/").text)
    companies = {re.search(r"<p>\s*Acting for (.*?)\s*</p>", client.get(link).text)[1] for link in links}
    assert len(companies) == 2


def test_strict_letter_is_hidden_from_a_code_session(app, draft):
    send_request(open_vote(draft, "strict"))
    configure(assurance="standard")
    update(Member, contact_email=EMAIL)
    assert "No letters yet." in client_with(app, sign_in()).get("/").text


@pytest.mark.variation
def test_letter_does_not_wait_for_someone_who_is_only_copied(app, vote):
    send_request(vote)
    update(SignatureRequest, for_works=True, is_copy=True)
    page = client_with(app, sign_in()).get("/").text
    assert "Waiting for your company’s signer." in page
    assert "Waiting for you<" not in page
