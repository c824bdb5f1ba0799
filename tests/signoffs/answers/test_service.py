"""Repeated, changed and late answers, and replies to reservations."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, StaleDataError, ValidationError
from portal.core.ids import new_id
from portal.letters.issuance import service as issuance
from portal.signoffs import service as signoffs
from tests.signoffs.stage import DEADLINE

pytestmark = pytest.mark.both_databases

HOLD_RULE = {"condition": {"kind": "share", "at_least": "2/3"}, "reservations": "hold"}
RESERVATION = {"section_id": "law", "text": "Softer, please."}
LATE = DEADLINE + timedelta(seconds=5)


def reserve(stage, member, **kw):
    """Approve with a reservation and return the reservation."""
    return stage.sign(member, "approve_with_reservation", reservation=RESERVATION, **kw).signoff.reservation


def reply(stage, reservation, text="It is soft already."):
    return db.run(signoffs.answer_reservation, stage.staff, reservation_id=reservation.id, answer=text)


def lift(stage, member, reservation, at=None):
    act = stage.at(stage.signatories[stage.member_ids[member]], at)
    return db.run(signoffs.lift_reservation, act, reservation_id=reservation.id, shown=reservation.digest)


def count_emails(template):
    table = db.Base.metadata.tables["message"]
    with db.get_database().readers() as session:
        return session.scalar(sa.select(sa.func.count()).where(table.c.template == template))


# --- Repeated submissions ---


def test_reusing_idempotency_key_with_different_answer_is_rejected(lite):
    """A user who stops a slow request and changes the answer must not get the first answer's receipt."""
    lite.open()
    key = new_id()
    first = lite.sign(0, key=key)
    assert lite.sign(0, key=key) == first
    for other, more in (
        ("decline", {"reason": "No."}),
        ("approve_with_reservation", {"reservation": RESERVATION}),
        ("approve", {"consents": {**first.signoff.consents.as_json(), "naming": "unnamed"}}),
    ):
        with pytest.raises(StaleDataError, match="already been submitted with a different answer"):
            lite.sign(0, other, key=key, **more)
    key = new_id()
    reserved = lite.sign(1, "approve_with_reservation", key=key, reservation=RESERVATION)
    assert lite.sign(1, "approve_with_reservation", key=key, reservation=RESERVATION) == reserved


def test_each_distinct_reply_to_reservation_is_emailed(lite):
    lite.open()
    reservation = reserve(lite, 0)
    for text in ("It is soft already.", "We made it softer.", "We made it softer."):
        reply(lite, reservation, text)
    reply(lite, reserve(lite, 0))  # The member answers again with a new reservation.
    assert count_emails("signoffs/answered") == 3


# --- Reasons ---


def test_approval_receipt_omits_decline_reason(lite):
    lite.open()
    receipt = lite.sign(0, "approve", reason="Our chairman hates it.")
    assert "chairman" not in str(receipt.document)


def test_withdrawal_reason_with_bidi_override_is_rejected(lite):
    lite.open()
    lite.sign(0)
    act = lite.signatories[lite.member_ids[0]]
    with pytest.raises(ValidationError):
        db.run(signoffs.withdraw_signoff, act, round_id=lite.round.id, key=new_id(), reason="gpj.\u202eexe")


# --- The deadline applies even before the worker closes the round ---


def test_reservation_cannot_be_lifted_after_deadline(lite):
    lite.open(HOLD_RULE)
    lite.sign(0)
    reservation = reply(lite, reserve(lite, 1))
    with pytest.raises(Conflict, match="vote has ended"):
        lift(lite, 1, reservation, LATE)
    assert db.run(signoffs.close_round_if_due, lite.at(lite.staff, LATE), lite.round.id).state == "lapsed"


def test_withdrawal_after_deadline_applies_to_carried_round(lite):
    lite.open()
    lite.sign(0)
    lite.sign(1)
    lite.withdraw(1, at=LATE)
    assert lite.now().state == "carried"
    assert lite.round.countersigning.quorum_lost


def test_reservation_cannot_be_lifted_or_answered_after_countersigning(lite):
    """Otherwise the letter could name a company that the officer never saw on it."""
    lite.open(HOLD_RULE)
    for member in (0, 1):
        lite.sign(member)
    reservation = reply(lite, reserve(lite, 2))
    lite.round = db.run(signoffs.close_round, lite.staff, round_id=lite.round.id)
    assert lite.now().settles
    lite.countersign()
    for act in (lambda: lift(lite, 2, reservation), lambda: reply(lite, reservation, "Again.")):
        with pytest.raises(Conflict, match="vote has ended"):
            act()


def test_reservation_cannot_be_answered_after_vote_lapses(lite):
    """Otherwise the member would be asked to lift a reservation that can no longer be lifted."""
    lite.open()
    reservation = reserve(lite, 0)
    assert db.run(signoffs.close_round_if_due, lite.at(lite.staff, LATE), lite.round.id).state == "lapsed"
    with pytest.raises(Conflict, match="vote has ended"):
        reply(lite, reservation)


# --- Signatories ---


def test_approval_held_by_reservation_is_excluded_from_issue(lite):
    lite.open(HOLD_RULE)
    for member in (0, 1):
        lite.sign(member)
    reserve(lite, 2)
    lite.round = db.run(signoffs.close_round, lite.staff, round_id=lite.round.id)
    lite.countersign()
    preview = db.read(issuance.preview_issue, lite.staff, letter_id=lite.letter_id)
    assert (preview.approved, preview.public) == (2, 2)
    assert len(lite.freeze().signoffs) == 2
