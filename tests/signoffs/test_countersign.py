"""Who may countersign where the association wants officers apart from those who run its campaigns."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Forbidden
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs.rounds import separation_of_duties
from tests.signoffs.offline.test_service import LATER as SAID
from tests.signoffs.offline.test_service import Kept, enter
from tests.signoffs.stage import DUE, LATER, STAFF


def keep_apart(stage):
    def change(session, act):
        known = members.find_association(session, act)
        members.set_association(
            session, act, names=known.names, code=known.code, address=known.address, contact=known.contact,
            choices={"officers_apart": True},
        )  # fmt: skip

    db.run(change, stage.staff)


def publishes(stage):
    stage.publish(change=lambda _code, text: text.replace(DUE, LATER))
    return "published this text"


def opens(stage):
    return "opened this vote"


def answers(stage):
    return "replied to a member’s reservation"


@pytest.mark.parametrize("part", [publishes, opens, answers])
def test_who_ran_the_campaign_does_not_countersign_it(lite, part):
    keep_apart(lite)
    secretary, chief = lite.staff, lite.officers[0]
    both = replace(chief, roles=chief.roles | frozenset(STAFF))
    lite.staff = both if part is publishes else secretary
    said = part(lite)
    lite.staff = both if part is opens else secretary
    lite.open("2/3")
    lite.sign(0, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    one = db.read(lambda session, act: signoffs.current_signoffs(session, lite.round.id, act.at), lite.staff)
    (reserved,) = one.values()
    db.run(
        signoffs.answer_reservation,
        both if part is answers else secretary,
        reservation_id=reserved.reservation.id,
        answer="It is soft.",
    )
    lite.carry(1, 2)
    with pytest.raises(Forbidden, match=said):
        lite.countersign(0)
    signing = db.read(signoffs.preview_countersignature, chief, round_id=lite.round.id)
    assert said in signing.objection.render("en")
    assert (
        db.read(signoffs.preview_countersignature, lite.officers[1], round_id=lite.round.id).objection is None
    )
    assert lite.countersign(1).state == "complete"


def extends(stage, both):
    deadline = stage.now().deadline
    db.run(
        signoffs.extend_round, both, round_id=stage.round.id, deadline=deadline + timedelta(days=1),
        reason="A holiday.", shown=deadline,
    )  # fmt: skip
    return "extended the deadline"


def records(stage, both):
    stage.files = Kept()
    enter(stage, 0, act=replace(both, at=SAID, person_name="First"))
    return "recorded a member’s answer"


def closes(stage, both):
    stage.staff = both
    return "closed this vote"


@pytest.mark.parametrize("deed", [extends, records, closes])
def test_nor_does_who_ran_the_vote(lite, deed):
    keep_apart(lite)
    lite.open("2/3")
    chief = lite.officers[0]
    said = deed(lite, replace(chief, roles=chief.roles | frozenset(STAFF)))
    lite.carry(1, 2)
    with pytest.raises(Forbidden, match=said):
        lite.countersign(0)
    assert lite.countersign(1).state == "complete"


def test_elsewhere_anybody_of_the_officers_does(lite):
    chief = lite.officers[0]
    lite.staff = replace(chief, roles=chief.roles | frozenset(STAFF))
    lite.open("2/3")
    lite.carry(0, 1)
    assert lite.countersign(0).state == "complete"


def test_without_the_guard_the_one_who_opened_the_vote_would_sign(lite, monkeypatch):
    keep_apart(lite)
    chief = lite.officers[0]
    lite.staff = replace(chief, roles=chief.roles | frozenset(STAFF))
    lite.open("2/3")
    lite.carry(0, 1)
    monkeypatch.setattr(separation_of_duties, "find_duty_conflict", lambda *_: None)
    assert lite.countersign(0).state == "complete"
