"""Record an approval from the issued letter, with the time at which it was given."""

import re
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.models import Participation
from portal.core.errors import Conflict
from portal.letters.issuance import service as issuance
from portal.letters.supplements import withdraw_name
from portal.sending.terms import find_terms
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.answers.later_naming import limit_naming
from portal.signoffs.offline.late_timing import get_first_sending, require_latest_in_case
from portal.signoffs.offline.validation import OfflineAnswerSource
from portal.signoffs.requests.models import SignatureRequest
from portal.web.jinja.filters import get_user_timezone
from tests.signoffs.views.browsing import Tab
from tests.support.app import client_of
from tests.support.arguments import countersigning_arguments
from tests.support.factories import configure
from tests.support.letters.issued import SILENT, issue_open_vote
from tests.support.queued_mail import read_mail
from tests.support.scenario import CONSENTS, start_of_minute
from tests.support.scenario_snapshots import run_or_restore
from tests.support.scenarios import offline_answers
from tests.support.scenarios.corrections import add_second_staff_user, amend, submit_objection

APPROVE, MINUTE = "Record approval and authority to send", timedelta(minutes=1)


@pytest.fixture
def sent(app, make_scenario):
    scenario = make_scenario(4, officers=1, at=start_of_minute() - 10 * MINUTE)
    return run_or_restore(_open, app, scenario)


def _open(_app, scenario):
    scenario.open("2", deadline=scenario.staff.at + timedelta(days=3), requests=False)
    return scenario


@pytest.fixture
def issued(app, sent):
    """A letter that member 2 did not answer, and that member 3 declined after two minutes."""
    return run_or_restore(_issue, app, sent)


def _issue(app, scenario):
    scenario.sign(3, "decline", at=scenario.staff.at + 2 * MINUTE)
    return issue_open_vote(app, scenario, minutes=3)


def record(issued, member, minutes, **fields):
    scenario = issued.scenario
    client = client_of(issued.app, scenario.at(scenario.staff, start_of_minute()))
    status = Tab(client, client.get(f"/rounds/{issued.issue.round_id}"))
    links = status.html.xpath("//a[starts-with(., 'Record answer')]/@href")
    (form,) = (status.open(link) for link in links if scenario.member_ids[member] in link)
    assert not form.value("at")
    with issued.app.test_request_context():
        at = (scenario.staff.at + minutes * MINUTE).astimezone(get_user_timezone())
    fields |= {"name": "Ann Roe", "pasted": "Yes.", "naming": "public", "listing": "public"}
    return form.press(APPROVE, at=f"{at:%FT%R}", **fields)


@pytest.mark.integration
@pytest.mark.both_databases
def test_late_approval_keeps_its_time_and_sends_no_request(app, issued):
    scenario, before = issued.scenario, len(read_mail(SILENT))
    page = record(issued, 2, 1)
    assert page.status == 200, page.text
    (signoff,) = db.fetch(tally.get_latest_answers, page.path.removeprefix("/rounds/")).values()
    assert "Requested by" not in page.open(f"/signoffs/{signoff.id}").text
    assert signoff.answered_at == scenario.staff.at + MINUTE
    (notice,) = read_mail(SILENT)[before:]
    assert "ご回答の記録" in notice
    assert "Approve and sign" in issued.open_link(re.search(r"/sign/([\w-]+)", notice)[1])
    view, installation = (
        db.fetch(signoffs.get_round_unchecked, signoff.round_id),
        app.extensions["rensho-installation"],
    )
    assert "Everyone has answered, so an officer" in page.open(f"/rounds/{view.id}").text
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    officer = scenario.at(scenario.officers[0], signoff.at)
    added = db.run(
        issuance.countersign_and_issue,
        officer,
        round_id=view.id,
        installation=installation,
        **digests,
        **countersigning_arguments(accept_empty_annex=True),
    )
    assert (added.round_id, view.frame["supplements"]["reference"]) == (view.id, issued.issue.reference)


@pytest.mark.integration
@pytest.mark.variation
def test_supplement_does_not_inherit_the_letters_message(issued):
    db.run(
        lambda session, _actor: session.execute(sa.update(SignatureRequest).values(message="By Friday")),
        issued.scenario.staff,
    )
    page = record(issued, 2, 1)
    letter_id = db.fetch(signoffs.get_round_unchecked, page.path.removeprefix("/rounds/")).letter_id
    assert db.read(find_terms, issued.scenario.staff, letter_id=letter_id).message == ""


@pytest.mark.integration
def test_refusal_names_its_cause_and_keeps_the_form(issued):
    for member, minutes, fields, cause in (
        (2, -1, {}, "older than the issued version"),
        (3, 2, {}, "has since answered or withdrawn"),
        (2, 1, {"frame": "0" * 64}, "has changed"),
        (2, 1, {"decision": "decline"}, "only an approval"),
    ):
        page = record(issued, member, minutes, **fields)
        assert (page.status, page.value("pasted").strip()) == (422, "Yes.")
        assert cause in page.text
    assert record(issued, 3, 3).status == 200
    assert record(issued, 2, 1).status == 200


@pytest.mark.integration
def test_supplements_own_form_also_checks_the_whole_case(issued):
    add_second_staff_user()
    pending = record(issued, 3, 3)
    assert "Recorded, not confirmed" in pending.open(f"/rounds/{issued.issue.round_id}").text
    pending.press("Withdraw record", **{"back-reason": "Wrong email."})
    assert "has since answered or withdrawn" in record(issued, 3, 1).text


@pytest.mark.integration
def test_correction_objection_and_narrowing_outdate_an_approval(sent):
    start, campaign_id = sent.staff.at, sent.round.campaign_id
    for member in (0, 1):
        sent.sign(member, consents={**CONSENTS, "naming": "public", "corrections": True})
    amend(sent, actor=add_second_staff_user(start + MINUTE))
    assert db.fetch(get_first_sending, replace(sent.round, frozen_at=start)) == start + MINUTE
    submit_objection(sent, 0, at=start + 3 * MINUTE)
    signer = sent.at(sent.signatories[sent.member_ids[1]], start + 3 * MINUTE)
    db.run(limit_naming, signer, round_id=sent.round.id, naming="unnamed")
    for member_id, cause in zip(sent.member_ids, ("objected", "more private"), strict=False):
        with pytest.raises(Conflict, match=cause):
            db.fetch(require_latest_in_case, campaign_id, member_id, start + 2 * MINUTE)
        db.fetch(require_latest_in_case, campaign_id, member_id, start + 4 * MINUTE)


@pytest.mark.integration
def test_late_approval_is_refused_after_a_change_to_strict(issued):
    configure(assurance="strict")
    assert "only an approval at Standard assurance" in record(issued, 2, 1).text


def enter(sent, minutes, decision="approve", *, corrections=True):
    """Record what member 0 said so many minutes after sending, without confirming it."""
    sent.files = offline_answers.MemoryFileStore()
    return offline_answers.record_answer(
        sent,
        decision=decision,
        actor=sent.at(sent.staff, sent.staff.at + 9 * MINUTE),
        source=OfflineAnswerSource("Ann Roe", "", "mail", sent.staff.at + minutes * MINUTE),
        consents={**CONSENTS, "corrections": corrections},
    )


def correct(sent):
    """Fix a typo after two minutes, and return a colleague who can confirm answers."""
    colleague = add_second_staff_user(sent.staff.at + 2 * MINUTE)
    amend(sent, actor=colleague)
    return sent.at(colleague, sent.staff.at + 9 * MINUTE)


@pytest.mark.integration
def test_lapsed_signature_is_replaced_only_by_an_answer_after_the_objection(app, sent):
    sent.sign(0, consents={**CONSENTS, "corrections": True})
    colleague = correct(sent)
    with pytest.raises(Conflict, match="cannot replace"):
        enter(sent, 3)
    submit_objection(sent, 0, at=sent.staff.at + 4 * MINUTE)
    form = client_of(app, colleague).get(f"/rounds/{sent.round.id}/heard/{sent.member_ids[0]}")
    assert "訂正に異議を申し立てた" in form.text
    with pytest.raises(Conflict, match="since objected"):
        enter(sent, 3)
    assert offline_answers.confirm(sent, enter(sent, 5), colleague).signoff.approves


@pytest.mark.integration
def test_approval_older_than_a_correction_must_allow_it(sent):
    colleague = correct(sent)
    with pytest.raises(Conflict, match="older than a correction"):
        enter(sent, 1, corrections=False)
    assert offline_answers.confirm(sent, enter(sent, 1), colleague).signoff.approves


@pytest.mark.parametrize("corrections", [False, True])
def test_recording_again_skips_no_refusal_or_objection_period(sent, corrections):
    staff = sent.at(sent.staff, sent.staff.at + MINUTE)
    offline_answers.confirm(sent, enter(sent, 1, corrections=corrections), staff)
    correct(sent)
    with pytest.raises(Conflict, match="after that time" if corrections else "older than a correction"):
        enter(sent, 1)


def assert_outdated(scenario, minutes, cause):
    company, at = (scenario.round.campaign_id, scenario.member_ids[0]), scenario.staff.at + minutes * MINUTE
    with pytest.raises(Conflict, match=cause):
        db.fetch(require_latest_in_case, *company, at)
    db.fetch(require_latest_in_case, *company, at + MINUTE)


@pytest.mark.integration
def test_unconfirmed_decline_outdates_an_approval(sent):
    enter(sent, 2, "decline")
    assert_outdated(sent, 2, "since answered")


@pytest.mark.integration
def test_declined_participation_outdates_an_approval(sent):
    decline = sa.update(Participation).values(state="declined", answered_at=sent.staff.at + 2 * MINUTE)
    db.run(lambda session, _actor: session.execute(decline).close(), sent.staff)
    assert_outdated(sent, 2, "since answered")


@pytest.mark.integration
def test_removed_name_outdates_an_approval(issued):
    scenario = issued.scenario
    signer = scenario.at(scenario.signatories[scenario.member_ids[0]], scenario.staff.at + 8 * MINUTE)
    db.run(withdraw_name, signer, issue_id=issued.issue.id)
    assert_outdated(scenario, 8, "more private")
