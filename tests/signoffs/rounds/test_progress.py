"""A round that was sent for signature closes automatically, and staff are notified of its milestones."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.signoffs.rounds import reminders
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.sign_on import links
from tests.support.queued_mail import list_mail
from tests.support.signoffs.rounds import MAJORITY_OF_ANSWERS, OUTSIDER, run_round_jobs, send_for_signature


def test_round_stays_open_while_its_sign_on_link_is_open(scenario):
    send_for_signature(scenario)
    db.run(links.open_link, scenario.staff, letter_id=scenario.round.letter_id)
    for member in range(3):
        scenario.sign(member)
    assert run_round_jobs(scenario) == "open"
    db.run(links.close_link, scenario.staff, letter_id=scenario.round.letter_id)
    assert run_round_jobs(scenario) == "carried"


@pytest.mark.variation
def test_round_auto_closes_when_all_have_answered_even_with_decline(scenario):
    send_for_signature(scenario)
    scenario.sign(0)
    scenario.sign(1)
    assert run_round_jobs(scenario) == run_round_jobs(scenario) == "open"
    assert len(list_mail("signoffs/quorum_reached")) == 1
    scenario.sign(2, "decline", reason="No.")
    assert run_round_jobs(scenario) == "carried"
    assert len(list_mail("signoffs/countersign")) == 2


@pytest.mark.variation
def test_quorum_met_by_the_last_answer_only_asks_for_the_countersignature(scenario):
    send_for_signature(scenario, "unanimity")
    for member in range(3):
        scenario.sign(member)
    assert run_round_jobs(scenario) == "carried"
    assert not list_mail("signoffs/quorum_reached")
    assert list_mail("signoffs/countersign")


@pytest.mark.variation
def test_fully_answered_round_without_quorum_stays_open(scenario):
    send_for_signature(scenario, "unanimity")
    scenario.sign(0)
    scenario.sign(1)
    scenario.sign(2, "abstain")
    assert run_round_jobs(scenario) == run_round_jobs(scenario) == "open"
    assert len(list_mail("signoffs/quorum_missed")) == 1
    scenario.sign(2)
    assert run_round_jobs(scenario) == "carried"


@pytest.mark.variation
def test_round_does_not_auto_close_while_reservation_holds_approval(scenario):
    condition = {"kind": "count", "at_least": 2}
    send_for_signature(
        scenario, {"format": "rensho/quorum/1", "reservations": "hold", "condition": condition}
    )
    scenario.sign(0)
    scenario.sign(1)
    scenario.sign(2, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    assert run_round_jobs(scenario) == "open"


@pytest.mark.variation
def test_round_without_signature_requests_does_not_auto_close(scenario):
    scenario.open("2/3", requests=False)
    for member in range(3):
        scenario.sign(member)
    assert run_round_jobs(scenario) == "open"
    assert db.run(close_round, scenario.staff, round_id=scenario.round.id).state == "carried"


@pytest.mark.variation
def test_round_cannot_close_while_missing_answers_could_defeat_quorum(scenario):
    send_for_signature(scenario, MAJORITY_OF_ANSWERS)
    with pytest.raises(Conflict, match="could change the result"):
        scenario.carry(0)
    assert scenario.carry(1).state == "carried"


@pytest.mark.variation
def test_reminder_goes_only_to_requested_signer_if_there_is_one(scenario):
    send_for_signature(scenario)
    result = reminders.send_manual_reminders(scenario.staff, round_id=scenario.round.id)
    assert result.sent == 3
    assert len(list_mail("signoffs/reminder")) == 2
    assert [recipient for recipient, _ in list_mail("signoffs/request")] == [OUTSIDER, OUTSIDER]


@pytest.mark.variation
def test_officer_who_closes_signing_is_not_asked_to_countersign(scenario):
    send_for_signature(scenario)
    for member in range(3):
        scenario.sign(member)
    closer = replace(scenario.staff, person_id=scenario.officers[0].person_id)
    db.run(close_round, closer, round_id=scenario.round.id)
    assert len(list_mail("signoffs/countersign")) == 1
