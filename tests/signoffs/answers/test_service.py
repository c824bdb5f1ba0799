"""Acts of members that come twice, too late, or after the person thought again."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, StaleDataError, ValidationError
from portal.core.ids import new_id
from portal.letters.issuance import service as issuance
from portal.signoffs import service as signoffs
from tests.signoffs.stage import DEADLINE

HOLDS = {"condition": {"kind": "share", "at_least": "2/3"}, "reservations": "hold"}
SOFTER = {"section_id": "law", "text": "Softer, please."}
LATE = DEADLINE + timedelta(seconds=5)


def reserve(stage, member, **kw):
    """The member approves with a reservation; the reservation."""
    return stage.sign(member, "approve_with_reservation", reservation=SOFTER, **kw).signoff.reservation


def answer(stage, one, text="It is soft already."):
    return db.run(signoffs.answer_reservation, stage.staff, reservation_id=one.id, answer=text)


def lift(stage, member, one, at=None):
    act = stage.at(stage.signatories[stage.member_ids[member]], at)
    return db.run(signoffs.lift_reservation, act, reservation_id=one.id, shown=one.digest)


def messages(template):
    table = db.Base.metadata.tables["message"]
    with db.get_database().readers() as session:
        return session.scalar(sa.select(sa.func.count()).where(table.c.template == template))


# --- twice ------------------------------------------------------------------------------------------


def test_the_same_form_with_another_answer_is_not_taken_for_the_first(lite):
    """The page was slow, the person stopped it and decided otherwise: told that all is well, it is not."""
    lite.open()
    key = new_id()
    first = lite.sign(0, key=key)
    assert lite.sign(0, key=key) == first
    for other, more in (
        ("decline", {"reason": "No."}), ("approve_with_reservation", {"reservation": SOFTER}),
        ("approve", {"consents": {**first.signoff.consents.as_json(), "naming": "unnamed"}}),
    ):  # fmt: skip
        with pytest.raises(StaleDataError, match="already been submitted with a different answer"):
            lite.sign(0, other, key=key, **more)
    key = new_id()
    reserved = lite.sign(1, "approve_with_reservation", key=key, reservation=SOFTER)
    assert lite.sign(1, "approve_with_reservation", key=key, reservation=SOFTER) == reserved


def test_every_answer_to_a_reservation_is_mailed(lite):
    lite.open()
    one = reserve(lite, 0)
    for text in ("It is soft already.", "We made it softer.", "We made it softer."):
        answer(lite, one, text)
    answer(lite, reserve(lite, 0))  # the member answered anew, with a new reservation
    assert messages("signoffs/answered") == 3


# --- thought again ----------------------------------------------------------------------------------


def test_a_reason_for_declining_is_no_part_of_an_approval(lite):
    lite.open()
    receipt = lite.sign(0, "approve", reason="Our chairman hates it.")
    assert "chairman" not in str(receipt.document)


def test_a_reason_for_withdrawing_is_read_by_people(lite):
    lite.open()
    lite.sign(0)
    act = lite.signatories[lite.member_ids[0]]
    with pytest.raises(ValidationError):
        db.run(signoffs.withdraw_signoff, act, round_id=lite.round.id, key=new_id(), reason="gpj.\u202eexe")


# --- too late: the deadline is the deadline, also while the worker is on its way --------------------


def test_a_reservation_lifted_after_the_deadline_changes_nothing(lite):
    lite.open(HOLDS)
    lite.sign(0)
    one = answer(lite, reserve(lite, 1))
    with pytest.raises(Conflict, match="vote has ended"):
        lift(lite, 1, one, LATE)
    assert db.run(signoffs.close_round_if_due, lite.at(lite.staff, LATE), lite.round.id).state == "lapsed"


def test_a_withdrawal_after_the_deadline_is_one_from_a_carried_letter(lite):
    lite.open()
    lite.sign(0)
    lite.sign(1)
    lite.withdraw(1, at=LATE)
    assert lite.now().state == "carried"
    assert lite.round.countersigning.quorum_lost


def test_what_an_officer_signed_stays_as_it_was(lite):
    """The letter would go out with a company that the officer never saw on it."""
    lite.open(HOLDS)
    for member in (0, 1):
        lite.sign(member)
    one = answer(lite, reserve(lite, 2))
    lite.round = db.run(signoffs.close_round, lite.staff, round_id=lite.round.id)
    assert lite.now().settles
    lite.countersign()
    for act in (lambda: lift(lite, 2, one), lambda: answer(lite, one, "Again.")):
        with pytest.raises(Conflict, match="vote has ended"):
            act()


def test_nobody_answers_a_reservation_of_a_vote_that_is_over(lite):
    """The member would be told to lift it, and could not."""
    lite.open()
    one = reserve(lite, 0)
    assert db.run(signoffs.close_round_if_due, lite.at(lite.staff, LATE), lite.round.id).state == "lapsed"
    with pytest.raises(Conflict, match="vote has ended"):
        answer(lite, one)


# --- who is behind the letter ------------------------------------------------------------------------


def test_an_open_reservation_that_holds_an_approval_back_is_not_counted_before_the_issue(lite):
    lite.open(HOLDS)
    for member in (0, 1):
        lite.sign(member)
    reserve(lite, 2)
    lite.round = db.run(signoffs.close_round, lite.staff, round_id=lite.round.id)
    lite.countersign()
    preview = db.read(issuance.preview_issue, lite.staff, letter_id=lite.letter_id)
    assert (preview.approved, preview.public) == (2, 2)
    assert len(lite.freeze().signoffs) == 2
