"""Separation of duties: an association may bar officers who ran a campaign from countersigning its letter."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Forbidden
from portal.core.permissions import Role
from portal.members.seats.service import grant_roles, list_person_seats
from portal.signoffs.answers.reservations import answer_reservation
from portal.signoffs.countersigning.service import preview_countersignature
from portal.signoffs.rounds import separation_of_duties
from portal.signoffs.rounds.extension import extend_round
from portal.signoffs.tally import current_signoffs
from tests.support.factories import configure
from tests.support.installations import MemoryFileStore
from tests.support.scenario import DUE, LATER, STAFF
from tests.support.scenarios import corrections, offline_answers
from tests.support.scenarios.offline_answers import LATER as RECORDED_AT
from tests.support.scenarios.offline_answers import record_answer

pytestmark = pytest.mark.both_databases


def add_case_manager_role(officer):
    """Store the role on the officer's seat too, for the actions that read the seat again."""
    roles = officer.roles | {Role.case_manager}
    (seat,) = db.fetch(list_person_seats, officer.person_id)
    db.run(grant_roles, system_actor(officer.at), seat_id=seat.id, roles=roles)
    return replace(officer, roles=roles)


def publishes(scenario):
    scenario.publish(change=lambda _code, text: text.replace(DUE, LATER))
    return "published this text"


def opens(scenario):
    return "sent this letter for signature"


def answers(scenario):
    return "replied to a company’s reservation"


@pytest.mark.parametrize("action", [publishes, opens, answers])
def test_officer_who_published_opened_or_replied_cannot_countersign(scenario, action):
    configure(officers_apart=True)
    secretary, officer = scenario.staff, scenario.officers[0]
    staff_officer = replace(officer, roles=officer.roles | frozenset(STAFF))
    scenario.staff = staff_officer if action is publishes else secretary
    message = action(scenario)
    scenario.staff = staff_officer if action is opens else secretary
    scenario.open("2/3")
    scenario.sign(0, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    current = db.read(
        lambda session, actor: current_signoffs(session, scenario.round.id, actor.at), scenario.staff
    )
    (signoff,) = current.values()
    db.run(
        answer_reservation,
        staff_officer if action is answers else secretary,
        reservation_id=signoff.reservation.id,
        answer="It is soft.",
    )
    scenario.carry(1, 2)
    with pytest.raises(Forbidden, match=message):
        scenario.countersign(0)
    preview = db.read(preview_countersignature, officer, round_id=scenario.round.id)
    assert message in preview.objection.render("en")
    assert (
        db.read(preview_countersignature, scenario.officers[1], round_id=scenario.round.id).objection is None
    )
    assert scenario.countersign(1).state == "complete"


def extends(scenario, staff_officer):
    deadline = scenario.now().deadline
    db.run(
        extend_round,
        staff_officer,
        round_id=scenario.round.id,
        deadline=deadline + timedelta(days=1),
        reason="A holiday.",
        expected_deadline=deadline,
    )
    return "changed the deadline"


def records(scenario, staff_officer):
    scenario.files = MemoryFileStore()
    record_answer(scenario, 0, actor=replace(staff_officer, at=RECORDED_AT, person_name="First"))
    return "recorded a company’s answer"


def confirms_answer(scenario, staff_officer):
    scenario.files = MemoryFileStore()
    confirmer = scenario.at(add_case_manager_role(staff_officer), RECORDED_AT)
    offline_answers.confirm(scenario, record_answer(scenario, 0), confirmer)
    return "recorded a company’s answer"


def closes(scenario, staff_officer):
    scenario.staff = staff_officer
    return "closed signing"


@pytest.mark.parametrize("action", [extends, records, confirms_answer, closes])
def test_officer_who_extended_recorded_or_closed_cannot_countersign(scenario, action):
    configure(officers_apart=True)
    scenario.open("2/3")
    officer = scenario.officers[0]
    message = action(scenario, replace(officer, roles=officer.roles | frozenset(STAFF)))
    scenario.carry(1, 2)
    with pytest.raises(Forbidden, match=message):
        scenario.countersign(0)
    assert scenario.countersign(1).state == "complete"


def test_officers_who_proposed_or_confirmed_a_correction_cannot_countersign(scenario):
    configure(officers_apart=True)
    scenario.open("2/3")
    proposer, confirmer = map(add_case_manager_role, scenario.officers)
    corrections.confirm(scenario, corrections.propose(scenario, actor=proposer), confirmer)
    scenario.now()
    scenario.carry()
    for officer in (0, 1):
        with pytest.raises(Forbidden, match="corrected this text"):
            scenario.countersign(officer)


@pytest.mark.variation
def test_officer_who_ran_vote_can_countersign_without_separation_of_duties(scenario):
    officer = scenario.officers[0]
    scenario.staff = replace(officer, roles=officer.roles | frozenset(STAFF))
    scenario.open("2/3")
    scenario.carry(0, 1)
    assert scenario.countersign(0).state == "complete"


@pytest.mark.variation
def test_officer_who_ran_vote_can_countersign_if_duty_check_is_removed(scenario, monkeypatch):
    configure(officers_apart=True)
    officer = scenario.officers[0]
    scenario.staff = replace(officer, roles=officer.roles | frozenset(STAFF))
    scenario.open("2/3")
    scenario.carry(0, 1)
    monkeypatch.setattr(separation_of_duties, "find_duty_conflict", lambda *_: None)
    assert scenario.countersign(0).state == "complete"
