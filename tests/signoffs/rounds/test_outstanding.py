"""A company that withdrew its signature is not chased, and no reminder repeats an earlier message."""

from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.signoffs import tally
from portal.signoffs.requests.service import request_signature
from portal.signoffs.rounds import reminders
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.rounds.extension import extend_round
from portal.signoffs.rounds.outstanding import list_unanswered_ids
from portal.signoffs.voiding.service import void_approval
from portal.status.answers import list_last_answers
from portal.status.progress import get_campaign_status
from tests.support.queued_mail import list_mail
from tests.support.scenario import AT, DEADLINE
from tests.support.scenarios.voting_site import open_vote

DAY = timedelta(days=1)


def sign_and_withdraw(scenario, member=0):
    scenario.sign(member)
    scenario.withdraw(member)


def read_page(site, path):
    return lxml.html.fromstring(site.get(site.scenario.staff, path))


def test_only_a_withdrawn_signature_is_an_answer(scenario):
    view, ids = scenario.open(), scenario.member_ids
    sign_and_withdraw(scenario)
    sign_and_withdraw(scenario, 1)
    scenario.sign(1, "decline")
    scenario.withdraw(1)
    approval = scenario.sign(2).signoff
    db.run(void_approval, scenario.staff, round_id=view.id, signoff_id=approval.id, reason="No authority.")
    assert set(db.fetch(list_unanswered_ids, view.id, AT)) == set(ids[1:])
    assert db.fetch(tally.get_tally, view.id, AT).unanswered == 3


def test_withdrawn_company_is_not_chased_until_the_letter_changes(scenario):
    view, staff = scenario.open(), scenario.staff
    sign_and_withdraw(scenario)
    scenario.sign(1)
    scenario.sign(2)
    assert db.read(reminders.get_next_reminder_time, staff, round_id=view.id) is None
    assert reminders.send_manual_reminders(staff, round_id=view.id).sent == 0
    assert reminders.send_due_reminders(system_actor(DEADLINE - DAY)) == 0
    db.run(
        extend_round,
        staff,
        round_id=view.id,
        deadline=DEADLINE + DAY,
        reason="Holiday.",
        expected_deadline=DEADLINE,
    )
    assert not list_mail("signoffs/extended")
    db.run(reminders.send_link, staff, letter_id=view.letter_id, member_id=scenario.member_ids[0])
    assert sum(context["has_answered"] for _, context in list_mail("signoffs/request")) == 1

    db.run(cancel_round, staff, round_id=view.id, reason="A new text follows.")
    assert scenario.member_ids[0] in db.fetch(list_unanswered_ids, scenario.open().id, AT)


def test_reminder_does_not_repeat_the_first_message(scenario):
    view = scenario.open(requests=False)
    signer = {"member_id": scenario.member_ids[0], "name": "Kana Mori", "email": "kana@company.example"}
    db.run(request_signature, scenario.staff, round_id=view.id, message="Sign by Friday.", **signer)
    reminders.send_manual_reminders(scenario.staff, round_id=view.id)
    messages = {context["reminder"]: context["message"] for _, context in list_mail("signoffs/request")}
    assert messages == {False: "Sign by Friday.", True: ""}


@pytest.mark.integration
def test_pages_say_withdrawn_and_why_signing_stays_open(site):
    scenario, path = site.scenario, f"/rounds/{open_vote(site)}"
    scenario.sign(0)
    assert "will not be reminded" in site.get(site.member(0), f"{path}/withdraw")
    scenario.withdraw(0)
    page, row_id = read_page(site, path), f"company-{scenario.member_ids[0]}"
    row = page.get_element_by_id(row_id).text_content()
    assert ("Withdrawn" in row, "Remind" in row, "Record answer" in row) == (True, False, True)
    assert page.xpath("//tr[starts-with(@id, 'company-')]/@id")[-1] == row_id
    assert "Waiting for 2 companies" in page.text_content()
    assert "Signing stays open" not in page.text_content()
    assert row_id not in site.get(scenario.staff, f"{path}?vote=missing")
    assert "Withdrawn" in site.get(scenario.staff, f"{path}/what-if")

    scenario.sign(1)
    scenario.sign(2)
    text = site.get(scenario.staff, path)
    assert "Signing stays open because 1 company that withdrew" in text
    assert "Send reminders" not in text
    db.run(close_round, scenario.staff, round_id=scenario.round.id)
    text = site.get(scenario.officers[0], path)
    assert "1 company that withdrew" in text
    assert "without a current answer" not in text


@pytest.mark.integration
def test_row_leads_to_a_withdrawal_form_that_prefills_only_a_safe_time(site):
    scenario, path = site.scenario, f"/rounds/{open_vote(site)}"
    scenario.sign(0)
    row = read_page(site, path).get_element_by_id(f"company-{scenario.member_ids[0]}")
    (url,) = row.xpath(".//a[contains(., 'Record withdrawal')]/@href")
    assert row.xpath(".//a[contains(., 'Void signature')]")
    assert "Void signature" not in site.get(scenario.officers[0], path)
    form = read_page(site, url)
    assert form.get_element_by_id("name").value == "Signatory 0"
    assert form.get_element_by_id("at").value
    scenario.withdraw(0)
    scenario.sign(0)
    assert not read_page(site, url).get_element_by_id("at").value


@pytest.mark.integration
def test_sheet_does_not_call_a_retracted_decline_withdrawn(site):
    scenario = site.scenario
    open_vote(site)
    sign_and_withdraw(scenario)
    scenario.sign(1, "decline")
    scenario.withdraw(1)
    status = db.read(get_campaign_status, scenario.staff, scenario.campaign_id)
    labels = {one.line.member_id: one.label for one in db.read(list_last_answers, scenario.staff, status)}
    assert [labels[key].render("en") for key in scenario.member_ids[:2]] == ["Withdrawn", "Not answered"]


@pytest.mark.integration
def test_status_does_not_report_too_few_signatures_for_a_provisional_quorum(site):
    scenario = site.scenario
    rule = '{"kind": "share", "at_least": "3/4", "of": "answered", "by": "members"}'
    path = f"/rounds/{open_vote(site, rule=rule)}"
    sign_and_withdraw(scenario)
    scenario.sign(1)
    scenario.sign(2)
    text = site.get(scenario.staff, path)
    assert "Signing stays open because" in text
    assert "Companies can change their answers until the deadline." in text
    assert "too few have signed" not in text
