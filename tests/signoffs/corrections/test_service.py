"""Correcting the text during a vote: confirmation by a second person, notices, objections and counting."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, Forbidden, StaleDataError, StepUpRequiredError, ValidationError
from portal.drafting import working_copy
from portal.members.registry.service import member_names
from portal.signoffs import service as signoffs
from portal.signoffs.corrections import objections
from portal.signoffs.corrections import service as corrections
from portal.signoffs.corrections.amendment_rules import AnswerValidity
from portal.signoffs.corrections.classifier import ChangeCategory, FlaggedChange
from portal.signoffs.corrections.edits import LetterEdit
from portal.signoffs.corrections.models import Amendment
from portal.signoffs.rounds import reminders
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.rounds.earlier_signers import list_earlier_signers
from portal.signoffs.rounds.freezing import freeze_for_issue
from portal.signoffs.tally import get_approval_timeline, get_pending_approvals, get_tally
from portal.status.progress import MemberProgress, get_campaign_status, load_board_rows
from tests.support.queued_mail import list_mail
from tests.support.races import run_concurrently
from tests.support.scenario import AT, CONSENTS, DEADLINE
from tests.support.scenarios.corrections import (
    HOUR,
    WINDOW,
    add_second_staff_user,
    amend,
    confirm,
    propose,
    submit_objection,
)
from tests.support.signoffs.requests import dismiss_requests
from tests.support.statements import record_locks

WINDOW_END = AT + WINDOW
TICK = timedelta(microseconds=1)


def count_approvals(scenario, at):
    return db.read(lambda session, _actor: get_tally(session, scenario.round.id, at), scenario.staff).approved


def get_answer_status(scenario, member, at=AT):
    actor = scenario.at(scenario.signatories[scenario.member_ids[member]], at)
    return db.read(
        objections.get_amended_answer_status,
        actor,
        round_id=scenario.round.id,
        member_id=scenario.member_ids[member],
    )


@pytest.fixture
def corrected(scenario):
    """Add a comma after member 0 has allowed corrections and member 1 has not. Member 2 has not answered."""
    scenario.open("1/3")
    scenario.before = scenario.round
    scenario.receipts = [scenario.sign(0), scenario.sign(1, consents={**CONSENTS, "corrections": False})]
    scenario.amendment = amend(scenario)
    return scenario


@pytest.mark.both_databases
def test_approval_allowing_corrections_counts_after_objection_period(corrected):
    assert not corrected.round.superseded
    assert corrected.round.revision_digest != corrected.before.revision_digest
    assert [
        get_answer_status(corrected, n) and get_answer_status(corrected, n).bearing for n in range(3)
    ] == [
        AnswerValidity.waits,
        AnswerValidity.stale,
        None,
    ]
    member_rounds = [
        db.read(signoffs.get_member_round, corrected.signatories[member_id], round_id=corrected.round.id)
        for member_id in corrected.member_ids
    ]
    assert [member_round.answered for member_round in member_rounds] == [True, False, False]
    assert (count_approvals(corrected, WINDOW_END - TICK), count_approvals(corrected, WINDOW_END)) == (0, 1)
    corrected.sign(1)  # Member 1 signs the corrected text.
    assert count_approvals(corrected, AT) == 1
    assert count_approvals(corrected, WINDOW_END) == 2


@pytest.mark.variation
@pytest.mark.both_databases
def test_issued_letter_has_corrected_text_and_receipt_keeps_signed_text(corrected):
    later = corrected.at(corrected.staff, WINDOW_END)
    corrected.round = db.run(close_round, later, round_id=corrected.round.id)
    corrected.countersign()
    frozen = db.run(freeze_for_issue, later, letter_id=corrected.letter_id)
    assert frozen.revision_digest == corrected.amendment.digest
    assert "Yet, in response" in str(frozen.document.as_json())
    assert [signoff.member_id for signoff in frozen.signoffs] == [corrected.member_ids[0]]
    receipt = db.read(signoffs.get_receipt, later, signoff_id=corrected.receipts[0].signoff.id)
    assert receipt == corrected.receipts[0]
    assert receipt.document["revision"]["digest"] == corrected.amendment.before_digest


def test_objection_is_accepted_only_until_objection_period_ends(corrected):
    with pytest.raises(Conflict, match="objection period has ended"):
        submit_objection(corrected, 0, WINDOW_END)
    assert submit_objection(corrected, 0, WINDOW_END - TICK).bearing is AnswerValidity.stale
    assert submit_objection(corrected, 0, WINDOW_END - TICK).bearing is AnswerValidity.stale  # Idempotent.
    assert count_approvals(corrected, WINDOW_END) == 0
    for member in (1, 2):  # They have no approval that would carry over.
        with pytest.raises(Conflict, match="do not need to object"):
            submit_objection(corrected, member)
    corrected.sign(0)
    assert count_approvals(corrected, AT) == 1


@pytest.mark.variation
def test_officer_is_told_whose_signature_a_correction_ended(corrected):
    lines = db.read(list_earlier_signers, corrected.staff, view=corrected.round)
    assert [line.member_id for line in lines] == [corrected.member_ids[1]]


@pytest.mark.parametrize(("before", "expected"), [("解答", True), ("謝罪", False)])
def test_one_wrong_character_is_offered_as_a_correction(before, expected):
    finding = FlaggedChange(
        "ja", "body", "first", ChangeCategory.wording, refused=False, before=before, after="回答"
    )
    assert (
        LetterEdit(round=None, document=None, findings=(finding,), slips=0, lines={}).looks_like_typo
        is expected
    )


def test_member_in_objection_period_is_not_reminded(corrected):
    pending_id, stale_id, silent_id = corrected.member_ids
    waiting = db.read(
        lambda session, _actor: get_pending_approvals(session, corrected.round.id, AT), corrected.staff
    )
    assert list(waiting) == [pending_id]
    board = db.read(get_campaign_status, corrected.staff, corrected.round.campaign_id)
    lines = {line.member_id: line for line in db.read(load_board_rows, corrected.staff, board)}
    assert lines[pending_id].progress is MemberProgress.waiting
    assert [member_id for member_id in (pending_id, stale_id, silent_id) if lines[member_id].is_missing] == [
        stale_id,
        silent_id,
    ]
    result = db.run(
        reminders.send_manual_reminder_batch,
        corrected.at(corrected.staff, AT + HOUR),
        round_id=corrected.round.id,
    )
    assert (result.sent, result.answered) == (2, 1)


@pytest.mark.variation
@pytest.mark.parametrize("template", ["signoffs/request", "signoffs/reminder"])
def test_reminder_tells_only_the_stale_signer_that_their_signature_is_outdated(corrected, template):
    if template == "signoffs/reminder":  # It goes to the users of a company that has no request.
        for member_id in corrected.member_ids:
            db.run(dismiss_requests, corrected.staff, round_id=corrected.round.id, member_id=member_id)
    reminders.send_manual_reminders(corrected.at(corrected.staff, AT + HOUR), round_id=corrected.round.id)
    reminded = [context for _, context in list_mail(template) if context.get("reminder", True)]
    names = db.fetch(member_names, corrected.member_ids)
    assert {context["member"]["en"]: context["is_outdated"] for context in reminded} == {
        names[corrected.member_ids[1]]["en"]: True,
        names[corrected.member_ids[2]]["en"]: False,
    }


def test_round_cannot_close_during_objection_period(corrected):
    corrected.sign(2)  # Meets the quorum.
    with pytest.raises(Conflict, match="can still object"):
        db.run(close_round, corrected.staff, round_id=corrected.round.id)
    later = corrected.at(corrected.staff, WINDOW_END)
    assert db.run(close_round, later, round_id=corrected.round.id).state == "carried"
    assert count_approvals(corrected, DEADLINE) == 2


@pytest.mark.variation
@pytest.mark.both_databases
def test_cached_board_count_changes_when_objection_period_ends(corrected):
    def read_board(at):
        with db.shared_read_transaction():
            staff = corrected.at(corrected.staff, at)
            board = db.read(get_campaign_status, staff, corrected.round.campaign_id)
            lines = db.read(load_board_rows, staff, board)
            approvals = db.fetch(get_approval_timeline, corrected.round.id, at)
        return (
            board.verdict.tally.approved,
            board.objections_until,
            sum(line.progress is MemberProgress.approved for line in lines),
            approvals[-1][1],
        )

    during, after = (1, WINDOW_END, 0, 0), (1, None, 1, 1)
    assert [read_board(at) for at in (AT, WINDOW_END - TICK, WINDOW_END, AT)] == [
        during,
        during,
        after,
        during,
    ]


def test_correction_must_be_confirmed_by_second_person_with_step_up(scenario):
    scenario.open()
    correction, colleague = propose(scenario), add_second_staff_user()
    with pytest.raises(Forbidden, match="a colleague must confirm"):
        confirm(scenario, correction, scenario.staff)
    with pytest.raises(StepUpRequiredError):
        confirm(scenario, correction, replace(colleague, proof=None))
    amendment = confirm(scenario, correction, colleague)
    assert confirm(scenario, correction, colleague) == amendment  # Idempotent.
    with db.get_database().readers() as session:
        row = dict(session.execute(sa.select(Amendment.__table__)).mappings().one())
    row |= {"proposed_by": colleague.person_id, "id": "0" * 32, "number": 2}
    with db.transaction() as session, pytest.raises(sa.exc.IntegrityError, match="two_people"):
        session.execute(sa.insert(Amendment).values(row))


def test_correction_cannot_be_confirmed_by_account_with_proposers_name(scenario):
    scenario.open()
    with pytest.raises(Forbidden, match="a colleague must confirm"):
        confirm(scenario, propose(scenario), add_second_staff_user(name="事務　局子"))


def test_correction_rejects_meaning_changes_and_requires_review_of_wording(scenario):
    scenario.open()
    for change in (
        lambda _code, text: text.replace("2026", "2025"),
        lambda _code, text: text.replace("repeatedly generated", "never generated"),
        lambda code, text: text + ("\n\nMore.\n" if code == "en" else "\n\n追加。\n"),
    ):
        with pytest.raises(ValidationError, match="Only spelling, punctuation and layout"):
            propose(scenario, change)
    with pytest.raises(Conflict, match="have not changed the text"):
        propose(scenario, lambda _code, text: text)
    correction = propose(
        scenario, lambda _code, text: text.replace("repeatedly generated", "repeatedly produced")
    )
    assert [finding.carries for finding in correction.findings] == ["wording"]
    with pytest.raises(Conflict, match="Another correction is awaiting"):
        propose(scenario)
    colleague = add_second_staff_user()
    with pytest.raises(ValidationError, match="fixes a typo and nothing more") as error:
        confirm(scenario, correction, colleague, accepted=())
    assert "Tick its box" in str(error.value.problems[0].message)
    db.run(
        corrections.discard_correction,
        colleague,
        round_id=scenario.round.id,
        correction_id=correction.id,
        reason="It is no slip.",
    )
    with pytest.raises(StaleDataError):
        confirm(scenario, correction, colleague)
    assert scenario.now().amendments == ()


def test_confirming_correction_needs_open_vote_that_outlasts_objection_period(scenario):
    scenario.open()
    correction, colleague = propose(scenario), add_second_staff_user()
    with pytest.raises(Conflict, match="Extend the deadline"):
        confirm(scenario, correction, colleague, window=DEADLINE - AT + TICK)
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="A mistake.")
    with pytest.raises(Conflict, match="Signing has ended"):
        confirm(scenario, correction, colleague)


@pytest.mark.variation
def test_correction_updates_working_copy_only_if_unedited(scenario):
    scenario.open()
    colleague = add_second_staff_user()
    amend(scenario, actor=colleague)
    copy = db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)
    assert "Yet, in response" in copy["en"].text
    correction = propose(scenario, lambda _code, text: text.replace("Yet, in", "Yet in"))
    copy = db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)
    changed = copy["en"].text + "\n\nSomething new.\n"
    db.run(
        working_copy.save_texts,
        scenario.staff,
        letter_id=scenario.letter_id,
        texts={"en": changed},
        versions={"en": copy["en"].version},
    )
    confirm(scenario, correction, colleague)
    after = db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)
    assert after["en"].text.strip() == changed.strip()


@pytest.mark.variation
def test_correction_emails_go_to_members_that_answered_with_their_status(corrected):
    submit_objection(corrected, 0)
    table = db.Base.metadata.tables["message"]
    with db.get_database().readers() as session:
        rows = session.execute(sa.select(table.c.template, table.c.recipient, table.c.context)).all()
    notices = [context for template, _, context in rows if template == "signoffs/corrected"]
    assert sorted((notice["waits"], notice["stale"]) for notice in notices) == [
        (False, True),
        (True, False),
    ]
    assert sum(template == "signoffs/objected" for template, _, _ in rows) == 2  # One for each staff user.


# --- Concurrency, on both databases ---


@pytest.mark.both_databases
def test_concurrent_objection_and_close_cannot_both_succeed(scenario):
    """In either order, a member that objected in time is not counted."""
    scenario.open("1/3")
    scenario.sign(0)
    amend(scenario)
    later = scenario.at(scenario.staff, WINDOW_END)
    results = run_concurrently(
        lambda: submit_objection(scenario, 0, WINDOW_END - TICK),
        lambda: db.run(close_round, later, round_id=scenario.round.id),
    )
    objected = not isinstance(results[0], Exception)
    assert objected != (scenario.now().state == "carried")
    assert count_approvals(scenario, DEADLINE) == (0 if objected else 1)


@pytest.mark.both_databases
def test_concurrent_confirmations_and_signoffs_apply_correction_once(scenario):
    """Each answer is either bound to the earlier text or rejected as stale."""
    scenario.open("1/3")
    correction, colleague, old_digest = (
        propose(scenario),
        add_second_staff_user(),
        scenario.round.revision_digest,
    )
    results = run_concurrently(
        *[lambda: confirm(scenario, correction, colleague)] * 2,
        *(lambda n=n: scenario.sign(n) for n in range(3)),
    )
    assert results[0] == results[1]
    (amendment,) = scenario.now().amendments
    for answer in results[2:]:
        assert isinstance(answer, StaleDataError) or answer.signoff.text == old_digest
    assert amendment.before_digest == old_digest
    assert count_approvals(scenario, WINDOW_END) == sum(
        not isinstance(answer, Exception) for answer in results[2:]
    )


@pytest.mark.variation
@pytest.mark.both_databases
def test_correction_locks_the_campaign_first(scenario):
    scenario.open()
    correction, colleague = propose(scenario), add_second_staff_user()
    with record_locks() as tables:
        confirm(scenario, correction, colleague)
    assert tables[0] == "campaign"
