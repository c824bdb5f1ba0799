"""Repeated, changed and late answers, and replies to reservations."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, StaleDataError, ValidationError
from portal.core.ids import new_id
from portal.letters.issuance import service as issuance
from portal.signoffs.answers.reservations import answer_reservation, lift_reservation
from portal.signoffs.answers.service import withdraw_signoff
from portal.signoffs.rounds.closing import close_round, close_round_if_due
from tests.support.queued_mail import list_mail
from tests.support.scenario import DEADLINE

pytestmark = pytest.mark.both_databases

HOLD_RULE = {"condition": {"kind": "share", "at_least": "2/3"}, "reservations": "hold"}
RESERVATION = {"section_id": "law", "text": "Softer, please."}
LATE = DEADLINE + timedelta(seconds=5)


def reserve(scenario, member, **kw):
    """Approve with a reservation and return the reservation."""
    return scenario.sign(
        member, "approve_with_reservation", reservation=RESERVATION, **kw
    ).signoff.reservation


def reply(scenario, reservation, text="It is soft already."):
    return db.run(answer_reservation, scenario.staff, reservation_id=reservation.id, answer=text)


def lift(scenario, member, reservation, at=None):
    actor = scenario.at(scenario.signatories[scenario.member_ids[member]], at)
    return db.run(lift_reservation, actor, reservation_id=reservation.id, expected_digest=reservation.digest)


def count_emails(template):
    table = db.Base.metadata.tables["message"]
    with db.get_database().readers() as session:
        return session.scalar(sa.select(sa.func.count()).where(table.c.template == template))


# --- Repeated submissions ---


def test_reusing_idempotency_key_with_different_answer_is_rejected(scenario):
    """A user who stops a slow request and changes the answer must not get the first answer's receipt."""
    scenario.open()
    key = new_id()
    first = scenario.sign(0, key=key)
    assert scenario.sign(0, key=key) == first
    for decision, fields in (
        ("decline", {"reason": "No."}),
        ("approve_with_reservation", {"reservation": RESERVATION}),
        ("approve", {"consents": {**first.signoff.consents.as_json(), "naming": "unnamed"}}),
    ):
        with pytest.raises(StaleDataError, match="already been submitted with a different answer"):
            scenario.sign(0, decision, key=key, **fields)
    key = new_id()
    reserved = scenario.sign(1, "approve_with_reservation", key=key, reservation=RESERVATION)
    assert scenario.sign(1, "approve_with_reservation", key=key, reservation=RESERVATION) == reserved


@pytest.mark.variation
def test_each_distinct_reply_to_reservation_is_emailed(scenario):
    scenario.open()
    reservation = reserve(scenario, 0)
    for text in ("It is soft already.", "We made it softer.", "We made it softer."):
        reply(scenario, reservation, text)
    reply(scenario, reserve(scenario, 0))  # The member answers again with a new reservation.
    assert count_emails("signoffs/answered") == 3


# --- Reasons ---


@pytest.mark.variation
def test_approval_receipt_omits_decline_reason(scenario):
    scenario.open()
    receipt = scenario.sign(0, "approve", reason="Our chairman hates it.")
    assert "chairman" not in str(receipt.document)


@pytest.mark.variation
@pytest.mark.parametrize("decision", ["approve", "abstain"])
def test_staff_are_emailed_if_a_signature_is_withdrawn_during_signing(scenario, decision):
    scenario.open()
    scenario.sign(0, decision)
    scenario.withdraw(0)
    assert bool(list_mail("signoffs/withdrawn_early")) is (decision == "approve")


@pytest.mark.variation
def test_staff_are_emailed_if_a_signature_is_withdrawn_after_closing(scenario):
    scenario.open("1")
    scenario.sign(0)
    scenario.sign(1)
    db.run(close_round, scenario.staff, round_id=scenario.round.id)
    scenario.withdraw(0)
    assert list_mail("signoffs/withdrawn_early")


def test_withdrawal_reason_with_bidi_override_is_rejected(scenario):
    scenario.open()
    scenario.sign(0)
    actor = scenario.signatories[scenario.member_ids[0]]
    with pytest.raises(ValidationError):
        db.run(withdraw_signoff, actor, round_id=scenario.round.id, key=new_id(), reason="gpj.\u202eexe")


# --- The deadline applies even before the worker closes the round ---


def test_reservation_cannot_be_lifted_after_deadline(scenario):
    scenario.open(HOLD_RULE)
    scenario.sign(0)
    reservation = reply(scenario, reserve(scenario, 1))
    with pytest.raises(Conflict, match="Signing has ended"):
        lift(scenario, 1, reservation, LATE)
    assert db.run(close_round_if_due, scenario.at(scenario.staff, LATE), scenario.round.id).state == "lapsed"


def test_withdrawal_after_deadline_applies_to_carried_round(scenario):
    scenario.open()
    scenario.sign(0)
    scenario.sign(1)
    scenario.withdraw(1, at=LATE)
    assert scenario.now().state == "carried"
    assert scenario.round.countersigning.quorum_lost


def test_reservation_cannot_be_lifted_or_answered_after_countersigning(scenario):
    """Otherwise the letter could name a company that the officer never saw on it."""
    scenario.open(HOLD_RULE)
    for member in (0, 1):
        scenario.sign(member)
    reservation = reply(scenario, reserve(scenario, 2))
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    assert scenario.now().can_resolve_reservations
    scenario.countersign()
    for attempt in (lambda: lift(scenario, 2, reservation), lambda: reply(scenario, reservation, "Again.")):
        with pytest.raises(Conflict, match="Signing has ended"):
            attempt()


def test_reservation_cannot_be_answered_after_vote_lapses(scenario):
    """Otherwise the member would be asked to lift a reservation that can no longer be lifted."""
    scenario.open()
    reservation = reserve(scenario, 0)
    assert db.run(close_round_if_due, scenario.at(scenario.staff, LATE), scenario.round.id).state == "lapsed"
    with pytest.raises(Conflict, match="Signing has ended"):
        reply(scenario, reservation)


# --- Signatories ---


def test_approval_held_by_reservation_is_excluded_from_issue(scenario):
    scenario.open(HOLD_RULE)
    for member in (0, 1):
        scenario.sign(member)
    reserve(scenario, 2)
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    scenario.countersign()
    preview = db.read(issuance.preview_issue, scenario.staff, letter_id=scenario.letter_id)
    assert (preview.approved, preview.public) == (2, 2)
    assert len(scenario.freeze().signoffs) == 2
