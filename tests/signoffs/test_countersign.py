"""Separation of duties: an association may bar officers who ran a campaign from countersigning its letter."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Forbidden
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs.rounds import separation_of_duties
from tests.signoffs.offline.test_service import LATER as RECORDED_AT
from tests.signoffs.offline.test_service import MemoryFileStore, record_answer
from tests.signoffs.stage import DUE, LATER, STAFF

pytestmark = pytest.mark.both_databases


def enable_separation_of_duties(stage):
    def change(session, act):
        association = members.find_association(session, act)
        members.set_association(
            session,
            act,
            names=association.names,
            code=association.code,
            address=association.address,
            contact=association.contact,
            choices={"officers_apart": True},
        )

    db.run(change, stage.staff)


def publishes(stage):
    stage.publish(change=lambda _code, text: text.replace(DUE, LATER))
    return "published this text"


def opens(stage):
    return "opened this vote"


def answers(stage):
    return "replied to a member’s reservation"


@pytest.mark.parametrize("action", [publishes, opens, answers])
def test_officer_who_published_opened_or_replied_cannot_countersign(lite, action):
    enable_separation_of_duties(lite)
    secretary, officer = lite.staff, lite.officers[0]
    staff_officer = replace(officer, roles=officer.roles | frozenset(STAFF))
    lite.staff = staff_officer if action is publishes else secretary
    message = action(lite)
    lite.staff = staff_officer if action is opens else secretary
    lite.open("2/3")
    lite.sign(0, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    current = db.read(
        lambda session, act: signoffs.current_signoffs(session, lite.round.id, act.at), lite.staff
    )
    (reserved,) = current.values()
    db.run(
        signoffs.answer_reservation,
        staff_officer if action is answers else secretary,
        reservation_id=reserved.reservation.id,
        answer="It is soft.",
    )
    lite.carry(1, 2)
    with pytest.raises(Forbidden, match=message):
        lite.countersign(0)
    signing = db.read(signoffs.preview_countersignature, officer, round_id=lite.round.id)
    assert message in signing.objection.render("en")
    assert (
        db.read(signoffs.preview_countersignature, lite.officers[1], round_id=lite.round.id).objection is None
    )
    assert lite.countersign(1).state == "complete"


def extends(stage, staff_officer):
    deadline = stage.now().deadline
    db.run(
        signoffs.extend_round,
        staff_officer,
        round_id=stage.round.id,
        deadline=deadline + timedelta(days=1),
        reason="A holiday.",
        shown=deadline,
    )
    return "extended the deadline"


def records(stage, staff_officer):
    stage.files = MemoryFileStore()
    record_answer(stage, 0, act=replace(staff_officer, at=RECORDED_AT, person_name="First"))
    return "recorded a member’s answer"


def closes(stage, staff_officer):
    stage.staff = staff_officer
    return "closed this vote"


@pytest.mark.parametrize("action", [extends, records, closes])
def test_officer_who_extended_recorded_or_closed_cannot_countersign(lite, action):
    enable_separation_of_duties(lite)
    lite.open("2/3")
    officer = lite.officers[0]
    message = action(lite, replace(officer, roles=officer.roles | frozenset(STAFF)))
    lite.carry(1, 2)
    with pytest.raises(Forbidden, match=message):
        lite.countersign(0)
    assert lite.countersign(1).state == "complete"


def test_officer_who_ran_vote_can_countersign_without_separation_of_duties(lite):
    officer = lite.officers[0]
    lite.staff = replace(officer, roles=officer.roles | frozenset(STAFF))
    lite.open("2/3")
    lite.carry(0, 1)
    assert lite.countersign(0).state == "complete"


def test_officer_who_ran_vote_can_countersign_if_duty_check_is_removed(lite, monkeypatch):
    enable_separation_of_duties(lite)
    officer = lite.officers[0]
    lite.staff = replace(officer, roles=officer.roles | frozenset(STAFF))
    lite.open("2/3")
    lite.carry(0, 1)
    monkeypatch.setattr(separation_of_duties, "find_duty_conflict", lambda *_: None)
    assert lite.countersign(0).state == "complete"
