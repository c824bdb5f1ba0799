"""A round's lifecycle: opening, signing, closing, countersigning and freezing."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import StepUpProof
from portal.core.errors import (
    Conflict,
    Forbidden,
    NotFound,
    StaleDataError,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.permissions import Permission, Role
from portal.drafting import service as drafting
from portal.signoffs import service as signoffs
from portal.signoffs.answers.reservations import answer_reservation, lift_reservation
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.countersigning.service import countersign_letter, return_letter_to_drafting
from portal.signoffs.models import Countersigning, RoundState, Visibility
from portal.signoffs.quorum.evaluation import VoteChoice
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds.closing import cancel_round, close_due_rounds, close_round
from portal.signoffs.rounds.opening import open_round
from portal.signoffs.rounds.queries import find_carried_round
from portal.signoffs.tally import current_signoffs, list_signoff_history
from tests.support.actors import make_actor
from tests.support.arguments import make_submitted
from tests.support.drafting.discussion import store_read_confirmation
from tests.support.scenario import AT, BOTH_LEVELS, DEADLINE, DUE, LATER, make_submission


@BOTH_LEVELS
def test_round_is_opened_signed_closed_countersigned_and_frozen(scenario):
    scenario.open("2/3", officers_needed=2)
    assert scenario.round.state is RoundState.open
    scenario.sign(0)
    with pytest.raises(Conflict, match="1 more signature"):
        db.run(close_round, scenario.staff, round_id=scenario.round.id)
    scenario.sign(1)
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    assert scenario.round.state is RoundState.carried
    with pytest.raises(Conflict, match="not yet have all the required countersignatures"):
        scenario.freeze()
    assert scenario.countersign(0).state == "open"
    assert scenario.countersign(0).signatures == scenario.countersign(0).signatures  # Idempotent.
    countersigning = scenario.countersign(1)
    assert countersigning.state == "complete"
    assert countersigning.signatures[0].title == {"en": "President", "ja": "代表理事"}
    frozen = scenario.freeze()
    assert frozen.tally.as_json() == {
        "roll": 3,
        "approved": 2,
        "declined": 0,
        "abstained": 0,
        "unanswered": 1,
    }
    assert {signoff.member_id for signoff in frozen.signoffs} == set(scenario.member_ids[:2])
    assert frozen.document.digest == frozen.revision_digest == scenario.round.revision_digest
    assert len(frozen.countersignatures) == 2
    assert set(frozen.mandate["text"]) == {"en", "ja"}
    assert scenario.freeze() == frozen  # Idempotent.


@BOTH_LEVELS
def test_only_latest_answer_of_company_counts(scenario):
    scenario.open("unanimity")
    scenario.sign(0, "decline", reason="No.")
    scenario.sign(0, "abstain")
    receipt = scenario.sign(0)
    current = db.read(
        lambda session, actor: current_signoffs(session, scenario.round.id, actor.at), scenario.staff
    )
    assert {member: signoff.id for member, signoff in current.items()} == {
        scenario.member_ids[0]: receipt.signoff.id
    }
    history = db.read(
        lambda session, _actor: list_signoff_history(session, scenario.round.id, scenario.member_ids[0]),
        scenario.staff,
    )
    assert [signoff.decision for signoff in history] == ["decline", "abstain", "approve"]
    assert [signoff.sequence for signoff in history] == [1, 2, 3]


@pytest.mark.variation
def test_resubmitted_signoff_returns_same_receipt(scenario):
    scenario.open()
    first = scenario.sign(0, key="the-very-same-form")
    again = scenario.sign(0, key="the-very-same-form")
    assert again == first
    scenario.sign(1)
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    assert scenario.sign(0, key="the-very-same-form") == first  # even when the vote is over


@pytest.mark.parametrize(
    "field", ["revision", pytest.param("submission", marks=pytest.mark.variation), "consents"]
)
def test_signoff_with_stale_digest_is_rejected(scenario, field):
    scenario.open()
    shown = scenario.shown(scenario.member_ids[0])
    with pytest.raises(StaleDataError):
        scenario.sign(0, shown=replace(shown, **{field: "sha256:" + "0" * 64}))
    with pytest.raises(StaleDataError):
        scenario.sign(0, shown=replace(shown, submission=None))


def test_signoff_is_rejected_if_works_list_changed_since_display(scenario):
    scenario.open()
    shown = scenario.shown(scenario.member_ids[0])
    scenario.submissions[scenario.member_ids[0]] = make_submission(7, 2)
    with pytest.raises(StaleDataError, match="works list"):
        scenario.sign(0, shown=shown)
    receipt = scenario.sign(0)
    assert receipt.signoff.works == 7


def test_returned_works_list_is_not_bound_to_signoff(scenario):
    scenario.submissions[scenario.member_ids[0]] = make_submission(state="returned")
    scenario.open()
    assert scenario.sign(0).signoff.submission_digest is None


@BOTH_LEVELS
def test_new_revision_cancels_open_vote(scenario):
    scenario.open()
    scenario.sign(0)
    scenario.publish(change=lambda code, text: text.replace(DUE, LATER))
    with pytest.raises(StaleDataError, match="newer revision"):
        scenario.sign(1)
    assert scenario.now().superseded
    assert close_due_rounds(scenario.staff) == 1
    assert scenario.now().state is RoundState.cancelled
    scenario.open("1/3")
    assert scenario.round.number == 2
    assert not db.read(
        lambda session, actor: current_signoffs(session, scenario.round.id, actor.at), scenario.staff
    )


def test_new_revision_after_countersigning_blocks_issue(scenario):
    scenario.open()
    scenario.carry()
    scenario.countersign()
    scenario.publish(change=lambda code, text: text.replace(DUE, LATER))
    with pytest.raises(Conflict, match="newer revision"):
        scenario.freeze()
    assert (
        db.read(lambda session, _actor: find_carried_round(session, scenario.letter_id), scenario.staff)
        is None
    )
    scenario.open()  # the letter is in drafting, and can be voted on again


def test_vote_cannot_open_while_another_is_open_or_carried(scenario):
    scenario.open()
    with pytest.raises(Conflict, match="already out for signature"):
        scenario.open()
    scenario.carry()
    with pytest.raises(Conflict, match="already been approved"):
        scenario.open()


@BOTH_LEVELS
def test_round_carries_or_lapses_at_deadline_according_to_quorum(scenario):
    scenario.open("2/3")
    scenario.sign(0)
    late_actor = scenario.at(scenario.staff, DEADLINE)
    assert close_due_rounds(scenario.staff) == 0
    assert close_due_rounds(late_actor) == 1
    assert scenario.now().state is RoundState.lapsed
    with pytest.raises(Conflict):
        scenario.sign(1)
    scenario.round = db.run(
        open_round, scenario.staff, letter_id=scenario.letter_id, rule="2/3", deadline=DEADLINE
    )
    scenario.sign(0)
    scenario.sign(1)
    assert close_due_rounds(late_actor) == 1
    assert scenario.now().state is RoundState.carried


@pytest.mark.asvs("2.3.1", "2.3.2")
def test_signoff_at_or_after_deadline_is_rejected(scenario):
    scenario.open()
    scenario.sign(0, at=DEADLINE - timedelta(microseconds=1))
    with pytest.raises(Conflict):
        scenario.sign(1, at=DEADLINE)
    with pytest.raises(Conflict):
        scenario.sign(1, at=DEADLINE + timedelta(days=1))


@pytest.mark.variation
def test_manual_close_after_deadline_lapses_round_without_quorum(scenario):
    scenario.open("2/3")
    scenario.sign(0)
    view = db.run(close_round, scenario.at(scenario.staff, DEADLINE), round_id=scenario.round.id)
    assert view.state is RoundState.lapsed


@pytest.mark.variation
def test_cancelling_vote_needs_reason_and_blocks_further_actions(scenario):
    scenario.open()
    scenario.sign(0)
    with pytest.raises(ValidationError):
        db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason=" ")
    view = db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="A mistake.")
    assert view.state is RoundState.cancelled
    with pytest.raises(Conflict):
        db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Twice.")
    with pytest.raises(Conflict):
        scenario.sign(1)
    with pytest.raises(Conflict):
        scenario.withdraw(0)


# --- Withdrawal ---


@BOTH_LEVELS
def test_answer_can_be_withdrawn_and_given_again_while_vote_is_open(scenario):
    scenario.open("2/3")
    scenario.sign(0)
    receipt = scenario.withdraw(0, key="withdraw-me")
    assert scenario.withdraw(0, key="withdraw-me") == receipt
    assert not db.read(
        lambda session, actor: current_signoffs(session, scenario.round.id, actor.at), scenario.staff
    )
    with pytest.raises(Conflict, match="no answer"):
        scenario.withdraw(0)
    scenario.sign(0)


@pytest.mark.parametrize("countersigned", [False, True])
@BOTH_LEVELS
def test_withdrawal_that_breaks_quorum_returns_letter_to_drafting(scenario, countersigned):
    scenario.open("2/3")
    scenario.carry(0, 1)
    if countersigned:
        scenario.countersign()
    scenario.withdraw(0)
    countersigning = scenario.now().countersigning
    assert countersigning.state == "refused"
    assert countersigning.quorum_lost
    with pytest.raises(Conflict):
        scenario.countersign(1)
    with pytest.raises(Conflict):
        scenario.freeze()
    scenario.open("1/3")


@pytest.mark.variation
def test_withdrawal_that_keeps_quorum_preserves_countersignatures(scenario):
    scenario.open("1/3")
    scenario.carry(0, 1)
    scenario.countersign()
    scenario.withdraw(0)
    assert scenario.now().countersigning.state == "complete"
    assert scenario.freeze().tally.approved == 1


@pytest.mark.variation
def test_withdrawal_after_numbering_does_not_change_frozen_tally(scenario):
    """The register records such a withdrawal instead (tests/letters/register/test_withdrawals.py)."""
    scenario.open()
    scenario.carry()
    scenario.countersign()
    frozen = scenario.freeze()
    scenario.withdraw(0)
    assert scenario.freeze() == frozen
    assert scenario.now().countersigning.state == "complete"
    with pytest.raises(Conflict):
        db.run(
            return_letter_to_drafting,
            scenario.officers[1],
            round_id=scenario.round.id,
            reason="Too late.",
        )


def test_freezing_letter_rechecks_quorum(scenario, monkeypatch):
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    # Disable the quorum check on withdrawal, so that only the one in the freeze remains.
    monkeypatch.setattr("portal.signoffs.answers.service.return_if_quorum_lost", lambda *_, **__: None)
    scenario.withdraw(0)
    with pytest.raises(Conflict, match="quorum is no longer met"):
        scenario.freeze()


def test_countersigning_rechecks_quorum(scenario, monkeypatch):
    scenario.open("2/3")
    scenario.carry(0, 1)
    monkeypatch.setattr("portal.signoffs.answers.service.return_if_quorum_lost", lambda *_, **__: None)
    scenario.withdraw(0)
    with pytest.raises(Conflict, match="quorum is no longer met"):
        scenario.countersign()


# --- Reservations ---


def test_held_reservation_blocks_closing_until_lifted(scenario):
    scenario.open({"condition": {"kind": "share", "at_least": "1"}, "reservations": "hold"})
    scenario.sign(0)
    scenario.sign(1)
    receipt = scenario.sign(
        2, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer, please."}
    )
    with pytest.raises(Conflict):
        db.run(close_round, scenario.staff, round_id=scenario.round.id)
    reservation = receipt.signoff.reservation
    answered = db.run(
        answer_reservation,
        scenario.staff,
        reservation_id=reservation.id,
        answer="It is soft already.",
    )
    assert answered.state == "answered"
    other = scenario.signatories[scenario.member_ids[0]]
    with pytest.raises(NotFound):
        db.run(lift_reservation, other, reservation_id=reservation.id, expected_digest=answered.digest)
    signatory = scenario.signatories[scenario.member_ids[2]]
    assert (
        db.run(
            lift_reservation, signatory, reservation_id=reservation.id, expected_digest=answered.digest
        ).state
        == "lifted"
    )
    with pytest.raises(Conflict):
        db.run(answer_reservation, scenario.staff, reservation_id=reservation.id, answer="Again.")
    assert db.run(close_round, scenario.staff, round_id=scenario.round.id).state is RoundState.carried
    current = db.read(
        lambda session, actor: current_signoffs(session, scenario.round.id, actor.at), scenario.staff
    )
    assert current[scenario.member_ids[2]].vote_choice is VoteChoice.approve


def test_superseded_reservation_cannot_be_lifted(scenario):
    scenario.open()
    receipt = scenario.sign(
        2, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."}
    )
    scenario.sign(2)
    signatory = scenario.signatories[scenario.member_ids[2]]
    reservation = receipt.signoff.reservation
    with pytest.raises(Conflict, match="superseded by your company’s later answer"):
        db.run(lift_reservation, signatory, reservation_id=reservation.id, expected_digest=reservation.digest)


# --- Rejected answers ---


@pytest.mark.variation
@pytest.mark.parametrize(
    ("decision", "kw", "where"),
    [
        (
            "approve",
            {"consents": {"naming": "public", "listing": "public", "corrections": True, "text": True}},
            "mandate",
        ),
        (
            "approve",
            {"consents": {"text": True, "mandate": True, "listing": "public", "corrections": True}},
            "naming",
        ),
        (
            "approve",
            {"consents": {"text": True, "mandate": True, "naming": "x", "listing": "y", "corrections": 1}},
            "listing",
        ),
        ("decline", {"reason": "a\u202eb"}, "reason"),
        ("approve_with_reservation", {}, "reservation"),
        ("approve_with_reservation", {"reservation": {"section_id": "nowhere", "text": "x"}}, "section_id"),
        ("withdraw", {}, "decision"),
        ("maybe", {}, "decision"),
    ],
)
@pytest.mark.asvs("2.2.3")
def test_incomplete_answer_is_rejected_and_not_stored(scenario, decision, kw, where):
    scenario.open()
    with pytest.raises(ValidationError) as caught:
        scenario.sign(0, decision, **kw)
    assert where in [problem.where for problem in caught.value.problems]
    assert not db.read(
        lambda session, actor: current_signoffs(session, scenario.round.id, actor.at), scenario.staff
    )


@BOTH_LEVELS
def test_signing_needs_signatory_on_roll_with_recent_step_up(scenario):
    scenario.open()
    member = scenario.member_ids[0]
    signatory = scenario.signatories[member]
    for actor, error in [
        (replace(signatory, roles=frozenset({Role.manager})), Forbidden),
        (
            replace(signatory, proof=StepUpProof(None, "", signatory.at - timedelta(minutes=6))),
            StepUpRequiredError,
        ),
        (replace(signatory, proof=None), StepUpRequiredError),
        (make_actor(Role.signatory, member_id="f" * 32, at=AT), NotFound),
        (scenario.staff, Forbidden),
    ]:
        with pytest.raises(error):
            db.run(
                submit_signoff,
                actor,
                submitted=make_submitted(
                    round_id=scenario.round.id,
                    decision="abstain",
                    displayed_digests=scenario.shown(member),
                    key="12345678",
                ),
            )
    with pytest.raises(NotFound):
        db.run(
            submit_signoff,
            signatory,
            submitted=make_submitted(
                round_id="0" * 32,
                decision="abstain",
                displayed_digests=scenario.shown(member),
                key="12345678",
            ),
        )


@pytest.mark.asvs("8.2.3", "15.3.1")
def test_member_sees_only_own_answers_by_default(scenario):
    scenario.open()
    scenario.sign(0)
    receipt = scenario.sign(1, "decline", reason="Our secret.")
    signatory = scenario.signatories[scenario.member_ids[0]]
    member_round = db.read(signoffs.get_member_round, signatory, round_id=scenario.round.id)
    assert member_round.tally is None
    assert member_round.names == ()
    assert [signoff.member_id for signoff in member_round.actions] == [scenario.member_ids[0]]
    with pytest.raises(NotFound):
        db.read(signoffs.get_receipt, signatory, signoff_id=receipt.signoff.id)
    outsider = make_actor(Role.signatory, member_id="f" * 32, at=AT)
    for query, kw in [
        (signoffs.get_round, {"round_id": scenario.round.id}),
        (signoffs.get_member_round, {"round_id": scenario.round.id}),
    ]:
        with pytest.raises(NotFound):
            db.read(query, outsider, **kw)


@pytest.mark.parametrize(
    ("visibility", "tally", "names"),
    [("counts", True, 0), pytest.param("names", True, 1, marks=pytest.mark.variation)],
)
@pytest.mark.asvs("8.2.3")
def test_member_sees_tally_and_names_according_to_visibility(scenario, visibility, tally, names):
    scenario.open(visibility=Visibility(visibility))
    scenario.sign(0)
    scenario.sign(1, "decline", reason="No.")
    member_round = db.read(
        signoffs.get_member_round, scenario.signatories[scenario.member_ids[2]], round_id=scenario.round.id
    )
    assert (member_round.tally is not None) is tally
    assert len(member_round.names) == names


# --- Opening ---


@pytest.mark.variation
@pytest.mark.asvs("2.3.1")
def test_round_cannot_open_with_invalid_terms_or_discarded_letter(scenario):
    for kw, message in [
        ({"deadline": AT + timedelta(minutes=5)}, "at least one hour"),
        ({"rule": "17"}, "cannot be met"),
    ]:
        with pytest.raises(Conflict, match=message):
            scenario.open(**kw)
    with pytest.raises(ValidationError):
        scenario.open({"kind": "must_include", "members": ["nobody"]})
    with pytest.raises(ValidationError):
        scenario.open("most")
    with pytest.raises(ValidationError):
        scenario.open(officers_needed=0)
    db.run(drafting.mark_letter_abandoned, scenario.staff, letter_id=scenario.letter_id)
    with pytest.raises(Conflict, match="was discarded"):
        scenario.open()


@pytest.mark.variation
def test_member_cannot_open_close_cancel_countersign_or_return_round(scenario):
    scenario.open()
    signatory = scenario.signatories[scenario.member_ids[0]]
    for use_case, kw in [
        (open_round, {"letter_id": scenario.letter_id, "rule": "1", "deadline": DEADLINE}),
        (close_round, {"round_id": scenario.round.id}),
        (cancel_round, {"round_id": scenario.round.id, "reason": "x"}),
        (
            countersign_letter,
            {
                "round_id": scenario.round.id,
                "revision_digest": scenario.round.revision_digest,
                "frame_digest": scenario.round.frame_digest,
            },
        ),
        (return_letter_to_drafting, {"round_id": scenario.round.id, "reason": "x"}),
    ]:
        with pytest.raises(Forbidden):
            db.run(use_case, signatory, **kw)


# --- Officers ---


@pytest.mark.variation
def test_officer_returns_letter_to_drafting_with_reason(scenario):
    scenario.open()
    scenario.carry()
    with pytest.raises(ValidationError):
        db.run(return_letter_to_drafting, scenario.officers[0], round_id=scenario.round.id, reason="")
    view = db.run(
        return_letter_to_drafting,
        scenario.officers[0],
        round_id=scenario.round.id,
        reason="A name is wrong.",
    )
    assert view.state == "refused"
    assert view.reason == "A name is wrong."
    with pytest.raises(Conflict):
        scenario.countersign(1)
    scenario.open()


@BOTH_LEVELS
def test_countersigning_needs_carried_round_current_digest_and_missing_signature(scenario):
    scenario.open()
    with pytest.raises(Conflict, match="has not been approved"):
        scenario.countersign()
    scenario.carry()
    with pytest.raises(StaleDataError):
        db.run(
            countersign_letter,
            scenario.officers[0],
            round_id=scenario.round.id,
            revision_digest="sha256:" + "0" * 64,
            frame_digest=scenario.round.frame_digest,
        )
    scenario.countersign()
    with pytest.raises(Conflict, match="already has all required countersignatures"):
        scenario.countersign(1)


def test_member_cannot_leave_campaign_during_open_vote(scenario):
    scenario.open()
    signatory = replace(
        scenario.signatories[scenario.member_ids[0]], roles=frozenset({Role.signatory, Role.manager})
    )
    with pytest.raises(Conflict, match="signing is still open"):
        db.run(signoffs.leave_campaign, signatory, campaign_id=scenario.campaign_id)
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Done.")
    assert db.run(signoffs.leave_campaign, signatory, campaign_id=scenario.campaign_id).state == "left"


# --- Database constraints ---


@pytest.mark.variation
@pytest.mark.parametrize("table", ["signoff", "roll_entry", "revision"])
@pytest.mark.parametrize("verb", ["UPDATE {} SET {} = {}", "DELETE FROM {}"])
def test_signoffs_roll_entries_and_revisions_are_append_only(scenario, table, verb):
    scenario.open()
    scenario.sign(0)
    column = "member_id" if table != "revision" else "note"
    with pytest.raises(sa.exc.DBAPIError, match="append-only"), db.transaction() as session:
        session.execute(sa.text(verb.format(table, column, column)))


@pytest.mark.variation
def test_countersignatures_cannot_be_deleted(scenario):
    scenario.open()
    scenario.carry()
    scenario.countersign()
    with pytest.raises(sa.exc.DBAPIError, match="append-only"), db.transaction() as session:
        session.execute(sa.text("DELETE FROM countersignature"))
    with db.get_database().readers() as session:
        assert session.get(Countersigning, scenario.round.id).closed_at == AT


# --- Receipts ---


@pytest.mark.asvs("15.3.1")
@BOTH_LEVELS
def test_receipt_verifies_records_evidence_and_omits_other_members(scenario):
    scenario.open()
    scenario.sign(1)
    receipt = scenario.sign(0)
    document = receipt.document
    assert verify_receipt(document)
    assert document["digest"] == receipt.digest
    text = str(document)
    for other in scenario.member_ids[1:]:
        assert other not in text
    assert "第1社" not in text
    tampered = {**document, "act": {**document["act"], "decision": "decline"}}
    assert not verify_receipt(tampered)
    assert not verify_receipt({**document, "consent_texts": {}})
    assert not verify_receipt({})
    evidence = document["act"]["evidence"]
    assert evidence["authority"] == "Director"
    assert evidence["authority_record"]["verified_name"] == "Signatory 0"
    assert evidence["authority_record"]["verified_at"] == "2026-11-21T09:00:00.000000Z"
    assert evidence["address"] == "192.0.2.7"
    assert evidence["proof"]["at"]
    assert evidence["read_at"] is None
    signatory = scenario.signatories[scenario.member_ids[2]]
    store_read_confirmation(signatory, scenario.round.revision_id)
    assert scenario.sign(2).document["act"]["evidence"]["read_at"] == "2026-11-21T09:00:00.000000Z"


@pytest.mark.variation
def test_signoff_log_entry_omits_member_and_decision(scenario):
    from portal.audit import log

    scenario.open()
    receipt = scenario.sign(1, "decline", reason="Secret.")
    (entry,) = [
        candidate
        for candidate in db.read(log.list_log_entries, scenario.staff, kind="signoffs:signoff:placed")
        if candidate.subject == receipt.signoff.id
    ]
    assert entry.content["payload"] == {"round": scenario.round.id, "act": receipt.digest}
    for logged in (entry.data.decode(), str(entry.content)):
        assert scenario.member_ids[1] not in logged
        assert "decline" not in logged


@BOTH_LEVELS
def test_each_round_event_queues_expected_emails(scenario):
    scenario.open()
    scenario.sign(0, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    scenario.carry(1, 2)
    scenario.countersign()
    with db.get_database().readers() as session:
        rows = session.execute(sa.text("SELECT template FROM message")).scalars().all()
    for template, count in [
        ("signoffs/request", 3),
        ("signoffs/opened", 0),
        ("signoffs/receipt", 3),
        ("signoffs/reserved", 1),
        ("signoffs/carried", 0),
        ("signoffs/countersign", 2),
    ]:
        assert rows.count(template) == count, template


def test_binding_actions_require_step_up_within_five_minutes():
    from portal.core.permissions import POLICY

    for permission in (
        Permission.signoff_place,
        Permission.signoff_withdraw,
        Permission.reservation_lift,
        Permission.countersignature_place,
        Permission.countersignature_refuse,
    ):
        assert POLICY[permission].proof == timedelta(minutes=5)
