"""An approval cannot quietly replace a refusal, or stand for a letter that was corrected since."""

from dataclasses import replace
from unittest.mock import patch

import pytest
import sqlalchemy as sa

from portal import db
from portal.identity.people.service import get_people
from portal.notifications.models import Message, MessageState
from portal.signoffs.answers import reversals
from portal.signoffs.requests.privacy import erase_signer
from portal.signoffs.voiding.service import review_approvals, void_approval
from tests.support.app import client_of
from tests.support.installations import MemoryFileStore
from tests.support.queued_mail import read_mail
from tests.support.scenario import CONSENTS, start_of_minute
from tests.support.scenarios import corrections
from tests.support.scenarios.offline_answers import LATER, add_user, confirm, record_answer
from tests.support.signoffs.requests import EMAIL, open_vote, send_request

OTHER = "desk@association.example"


@pytest.fixture
def vote(app, scenario):
    scenario.open(requests=False)
    scenario.files, scenario.second = MemoryFileStore(), add_user("Second")
    send_request(scenario)
    return scenario


def count_notices(email=EMAIL):
    return sum(
        "ご回答が置き換えられました" in mail or "has been replaced" in mail for mail in read_mail(email)
    )


def list_refusals(vote):
    return [entry.refusal for entry in db.read(review_approvals, vote.staff, view=vote.now()).reversals]


@pytest.mark.parametrize("change", ["none", "replaced", "erased"])
def test_replaced_decline_is_reported(app, vote, change):
    confirm(vote, record_answer(vote, decision="decline"))
    if change != "none":
        send_request(vote, OTHER, actor=vote.second)
    if change == "erased":
        db.run(erase_signer, vote.second, emails=[EMAIL], name="Erased", instead="x@erased.invalid")
    for _ in range(2):
        confirm(vote, record_answer(vote))
        assert (count_notices(), list_refusals(vote)) == (int(change == "replaced"), ["decline"])
    assert not read_mail("x@erased.invalid")
    client = client_of(app, vote.at(vote.staff, start_of_minute()))
    assert "The company had declined." in client.get(f"/rounds/{vote.round.id}").text


def test_officer_sees_that_the_notice_of_a_recorded_approval_was_not_delivered(app, vote):
    confirm(vote, record_answer(vote))
    officer = client_of(app, vote.at(vote.officers[0], start_of_minute()))
    path, notice = f"/rounds/{vote.round.id}", "email to the company was not delivered"
    bounced = {"state": MessageState.bounced, "secret": None}
    assert notice not in officer.get(path).text
    with db.transaction() as session:
        session.execute(sa.update(Message).filter_by(template="signoffs/recorded").values(**bounced))
    assert notice in officer.get(path).text


def test_replaced_objection_is_reported(vote):
    vote.sign(0)
    corrections.amend(vote)
    corrections.submit_objection(vote, 0)
    send_request(vote, OTHER)
    vote.sign(0)
    assert (count_notices(), list_refusals(vote)) == (1, ["object"])


def test_signer_changed_before_the_refusal_is_not_reported(vote):
    send_request(vote, OTHER)
    vote.sign(0, "decline")
    vote.sign(0)
    assert list_refusals(vote) == []


def test_later_refusal_does_not_hide_the_one_that_preceded_the_change(vote):
    vote.sign(0, "decline")
    send_request(vote, OTHER)
    vote.sign(0, "abstain")
    vote.sign(0)
    assert list_refusals(vote) == ["decline"]


def test_refusal_given_before_the_change_but_recorded_after_it_is_reported(vote):
    send_request(vote, OTHER, actor=replace(vote.staff, at=LATER))
    confirm(vote, record_answer(vote, decision="decline"))
    vote.sign(0, at=LATER)
    assert list_refusals(vote) == ["decline"]


def test_recorded_approval_reports_an_earlier_change_in_its_true_order(app, vote):
    send_request(vote, OTHER)
    confirm(vote, record_answer(vote, decision="decline"))
    confirm(vote, record_answer(vote))
    page = client_of(app, vote.at(vote.staff, start_of_minute())).get(f"/rounds/{vote.round.id}").text
    assert f"Before that, staff had sent the request to {OTHER}" in page
    assert "Staff sent the request" not in page


def test_recorded_approval_is_reported_only_after_a_change_of_signer(vote):
    confirm(vote, record_answer(vote, 1))
    assert list_refusals(vote) == []
    send_request(vote, OTHER)
    confirm(vote, record_answer(vote))
    assert (count_notices(), list_refusals(vote)) == (0, [None])


def test_approval_older_than_corrections_is_sent_their_changes(vote):
    corrections.amend(vote, actor=vote.second)
    proposal = corrections.propose_recipient(
        vote, replace(vote.staff, at=LATER), address={"en": ["131 Queen Street"]}
    )
    corrections.confirm(vote, proposal, vote.second)
    vote.now()
    confirm(vote, record_answer(vote, consents=CONSENTS))
    mail = " ".join(read_mail(EMAIL)[-1].split())
    assert all(text in mail for text in ("131 Queen Street", "Yet", "撤回"))


def test_address_revoked_by_voiding_is_not_told(vote):
    signer = vote.signatories[vote.member_ids[0]]
    email = db.fetch(get_people, [signer.person_id])[signer.person_id].email
    send_request(vote, email)
    vote.sign(0, "decline")
    approval = vote.sign(0).signoff
    db.run(void_approval, vote.staff, round_id=vote.round.id, signoff_id=approval.id, reason="No authority.")
    send_request(vote, OTHER)
    with patch.object(reversals, "list_round_recipients", return_value={}):  # As if the account were gone.
        confirm(vote, record_answer(vote))
    assert count_notices(email) == 0


def test_changed_recipient_is_not_called_a_typo(app, scenario):
    view = open_vote(scenario).round
    corrections.change_recipient(scenario.staff, view.campaign_id, address={"en": ["131 Queen Street"]})
    page = client_of(app, scenario.staff).get(f"/drafts/{view.letter_id}/edited?as=correction")
    assert "The recipient’s details were changed.</textarea>" in page.text
