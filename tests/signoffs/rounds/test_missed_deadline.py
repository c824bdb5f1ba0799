"""A round that misses its deadline waits for staff to extend or end it."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, ValidationError
from portal.signoffs import tally
from portal.signoffs.answers.recovery import resume_open_rounds
from portal.signoffs.answers.reservations import lift_reservation
from portal.signoffs.quorum.rules import parse_rule
from portal.signoffs.rounds import closing, deadline_warning
from portal.signoffs.rounds.extension import extend_round
from tests.support.scenario import DEADLINE

SECOND, DAY = timedelta(seconds=1), timedelta(days=1)
NEXT_DAY, NEW_DEADLINE, LAST_DAY = DEADLINE + DAY, DEADLINE + 20 * DAY, DEADLINE + 14 * DAY


@pytest.fixture
def short(scenario):
    """A scenario with one of the two signatures required."""
    scenario.open("2/3", pause_at_deadline=True)
    scenario.sign(0)
    return scenario


def list_templates():
    with db.get_database().readers() as session:
        return list(session.scalars(sa.text("SELECT template FROM message ORDER BY id")))


def run_jobs(at):
    """Run the deadline jobs, and return the names of the emails that they queued."""
    count = len(list_templates())
    deadline_warning.send_warnings(system_actor(at))
    closing.close_due_rounds(system_actor(at))
    return {name.removeprefix("signoffs/") for name in list_templates()[count:]}


def extend(scenario, at=NEXT_DAY, deadline=NEW_DEADLINE):
    terms = {"deadline": deadline, "reason": "Holidays.", "expected_deadline": DEADLINE}
    return db.run(extend_round, scenario.at(scenario.staff, at), round_id=scenario.round.id, **terms)


def end(scenario, actor=None):
    actor = scenario.at(actor or scenario.staff, NEXT_DAY)
    return db.run(closing.end_paused_round, actor, round_id=scenario.round.id)


def test_only_staff_are_emailed_and_once_for_each_deadline(short):
    for deadline in (DEADLINE, NEW_DEADLINE):
        assert run_jobs(deadline - DAY - SECOND) == set()
        assert run_jobs(deadline - DAY) == {"deadline_near"}
        assert db.read(deadline_warning.list_rounds_to_warn, system_actor(deadline - SECOND)) == ()
        assert run_jobs(deadline) == {"deadline_missed"}
        assert db.read(closing.list_due_rounds, system_actor(deadline + DAY)) == ()
        if deadline == DEADLINE:
            extend(short)


@pytest.mark.variation
@pytest.mark.parametrize("is_worker_late", [False, True])
def test_extension_keeps_signatures(short, is_worker_late):
    if not is_worker_late:
        run_jobs(DEADLINE)
    with pytest.raises(ValidationError):
        extend(short, deadline=NEXT_DAY)
    extend(short)
    with pytest.raises(Conflict):
        end(short)
    assert not db.run(closing.close_round_if_due, system_actor(DEADLINE), short.round.id).is_paused
    short.sign(1, at=NEXT_DAY)
    assert run_jobs(NEW_DEADLINE - DAY) == set()
    assert run_jobs(NEW_DEADLINE) == {"countersign"}


def test_paused_round_takes_withdrawals_but_no_answers(short):
    run_jobs(DEADLINE)
    for at in (DEADLINE - SECOND, NEXT_DAY):  # The first one waited for the worker's lock.
        with pytest.raises(Conflict):
            short.sign(1, at=at)
    short.withdraw(0, at=NEXT_DAY)
    extend(short)
    assert db.fetch(tally.get_tally, short.round.id, NEXT_DAY).approved == 0


def test_ending_is_final_and_emails_members_once(short):
    run_jobs(DEADLINE)
    with pytest.raises(Forbidden):
        end(short, short.signatories[short.member_ids[0]])
    assert end(short).state == end(short).state == "lapsed"
    assert list_templates().count("signoffs/lapsed") == 3
    with pytest.raises(Conflict):
        extend(short)


def test_round_ends_after_fourteen_days(short):
    assert run_jobs(LAST_DAY - SECOND) == {"deadline_missed"}
    with pytest.raises(Conflict):
        extend(short, LAST_DAY)
    assert run_jobs(LAST_DAY) == {"lapsed", "lapsed_staff"}


@pytest.mark.variation
def test_round_opened_by_a_program_lapses_at_its_deadline(scenario):
    scenario.open()
    assert run_jobs(DEADLINE - DAY) == set()
    assert run_jobs(DEADLINE) == {"lapsed", "lapsed_staff"}


@pytest.mark.variation
def test_deadline_that_was_met_cannot_be_extended_afterwards(short):
    short.sign(1)
    with pytest.raises(Conflict):
        extend(short)
    assert end(short).state == "carried"


def test_quorum_reached_during_the_pause_does_not_carry_the_round(scenario):
    scenario.open({**parse_rule("1/3"), "reservations": "hold"}, pause_at_deadline=True)
    receipt = scenario.sign(0, "approve_with_reservation", reservation={"section_id": "law", "text": "No."})
    reservation, signer = receipt.signoff.reservation, scenario.signatories[scenario.member_ids[0]]
    db.run(
        lift_reservation,
        scenario.at(signer, NEXT_DAY),
        reservation_id=reservation.id,
        expected_digest=reservation.digest,
    )
    assert db.fetch(tally.get_verdict, scenario.round.id, NEXT_DAY).reached
    assert db.run(
        closing.close_round, scenario.at(scenario.staff, NEXT_DAY), round_id=scenario.round.id
    ).is_paused


@pytest.mark.variation
def test_recovery_reopens_a_paused_round_for_checking(short):
    run_jobs(DEADLINE)
    assert db.run(resume_open_rounds, short.at(short.staff, NEXT_DAY + DAY), backup_at=NEXT_DAY) == 1
    assert short.now().accepts_answers(NEXT_DAY + DAY)
