"""A text is corrected while members vote on it: two people, notice, time to object, and what counts then."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, Forbidden, StaleDataError, StepUpRequiredError, ValidationError
from portal.core.permissions import Role
from portal.dashboard import progress
from portal.dashboard.progress import MemberProgress
from portal.drafting import corrections as drafts
from portal.drafting import service as drafting
from portal.signoffs import service as signoffs
from portal.signoffs.amendment_rules import AnswerValidity
from portal.signoffs.corrections import objections
from portal.signoffs.corrections import service as corrections
from portal.signoffs.models import Amendment
from portal.signoffs.rounds import reminders
from tests.conftest import make_act
from tests.signoffs.stage import AT, CONSENTS, DEADLINE
from tests.signoffs.test_races import at_once

HOUR = timedelta(hours=1)
WINDOW = 48 * HOUR
OVER = AT + WINDOW
TICK = timedelta(microseconds=1)


def second(stage, at=AT, name="Second"):
    """Another of the staff than the one who runs the campaign."""

    def make(session, act):
        from portal.identity import service as identity
        from portal.members import service as members

        person = identity.create_person(session, act, email="second@fca.example", name=name, language="ja")
        members.add_seat(session, act, person_id=person.id, member_id=None, roles=[Role.case_manager])
        return make_act(Role.case_manager, person_id=person.id, at=at, person_name=name)

    return db.run(make, stage.staff)


def texts(stage, change):
    """The text that is voted on, each language through *change*."""
    now = db.read(
        lambda session, _act: drafts.load_revision_sources(session, stage.round.revision_id), stage.staff
    )
    return {code: change(code, text) for code, text in now.items()}


def comma(_code, text):
    """A slip: another comma, in a paragraph and not in a demand."""
    return text.replace("Yet in response", "Yet, in response", 1)


def propose(stage, change=comma, act=None, reason="A comma was missing."):
    return db.run(
        corrections.propose_correction, act or stage.staff, round_id=stage.round.id, shown=stage.round.revision_digest,
        texts=texts(stage, change), reason=reason,
    )  # fmt: skip


def confirm(stage, one, act, *, accepted=None, window=WINDOW):
    keys = [finding.key for finding in one.findings] if accepted is None else accepted
    return db.run(
        corrections.confirm_correction, act, round_id=stage.round.id, correction_id=one.id, shown=one.digest,
        accepted=keys, window=window,
    )  # fmt: skip


def amend(stage, change=comma, act=None):
    """Both steps; the stage shows the corrected text afterwards."""
    made = confirm(stage, propose(stage, change), act or second(stage))
    stage.now()
    return made


def objects(stage, member, at=None, shown=None):
    act = stage.at(stage.signatories[stage.member_ids[member]], at)
    return db.run(
        objections.object_to_amendments, act, round_id=stage.round.id, shown=shown or stage.round.revision_digest, reason="No."
    )  # fmt: skip


def approved(stage, at):
    return db.read(
        lambda session, _act: signoffs.get_tally(session, stage.round.id, at), stage.staff
    ).approved


def own(stage, member, at=AT):
    act = stage.at(stage.signatories[stage.member_ids[member]], at)
    return db.read(
        objections.get_amended_answer_status, act, round_id=stage.round.id, member_id=stage.member_ids[member]
    )


@pytest.fixture
def corrected(lite):
    """Member 0 allowed corrections, 1 did not, 2 has not answered; then a comma came into the text."""
    lite.open("1/3")
    lite.before = lite.round
    lite.receipts = [lite.sign(0), lite.sign(1, consents={**CONSENTS, "corrections": False})]
    lite.made = amend(lite)
    return lite


def test_who_allowed_corrections_counts_once_the_time_to_object_is_over(corrected):
    assert not corrected.round.superseded
    assert corrected.round.revision_digest != corrected.before.revision_digest
    assert [own(corrected, n) and own(corrected, n).bearing for n in range(3)] == [
        AnswerValidity.waits, AnswerValidity.stale, None,
    ]  # fmt: skip
    ballots = [
        db.read(signoffs.get_ballot, corrected.signatories[one], round_id=corrected.round.id)
        for one in corrected.member_ids
    ]
    assert [one.answered for one in ballots] == [True, False, False]
    assert (approved(corrected, OVER - TICK), approved(corrected, OVER)) == (0, 1)
    corrected.sign(1)  # it is asked anew, and answers to the corrected text
    assert approved(corrected, AT) == 1
    assert approved(corrected, OVER) == 2


def test_the_letter_has_the_corrected_text_and_the_receipt_that_which_was_signed(corrected):
    later = corrected.at(corrected.staff, OVER)
    corrected.round = db.run(signoffs.close_round, later, round_id=corrected.round.id)
    corrected.countersign()
    frozen = db.run(signoffs.freeze_for_issue, later, letter_id=corrected.letter_id)
    assert frozen.revision_digest == corrected.made.digest
    assert "Yet, in response" in str(frozen.document.as_json())
    assert [one.member_id for one in frozen.signoffs] == [corrected.member_ids[0]]
    receipt = db.read(signoffs.get_receipt, later, signoff_id=corrected.receipts[0].signoff.id)
    assert receipt == corrected.receipts[0]
    assert receipt.document["revision"]["digest"] == corrected.made.before_digest


def test_an_objection_in_the_last_moment_counts_and_one_after_it_does_not(corrected):
    with pytest.raises(Conflict, match="objection period has ended"):
        objects(corrected, 0, OVER)
    assert objects(corrected, 0, OVER - TICK).bearing is AnswerValidity.stale
    assert objects(corrected, 0, OVER - TICK).bearing is AnswerValidity.stale  # pressed twice
    assert approved(corrected, OVER) == 0
    for member in (1, 2):  # nothing of theirs would count by itself
        with pytest.raises(Conflict, match="do not need to object"):
            objects(corrected, member)
    corrected.sign(0)
    assert approved(corrected, AT) == 1


def test_who_waits_for_the_time_to_object_has_answered_and_is_not_reminded(corrected):
    waits, stale, silent = corrected.member_ids
    waiting = db.read(
        lambda session, _act: signoffs.get_pending_approvals(session, corrected.round.id, AT), corrected.staff
    )
    assert list(waiting) == [waits]
    board = db.read(progress.get_campaign_board, corrected.staff, corrected.round.campaign_id)
    lines = {line.member_id: line for line in board.lines}
    assert lines[waits].progress is MemberProgress.waiting
    assert [one for one in (waits, stale, silent) if lines[one].is_missing] == [stale, silent]
    found = db.run(
        reminders.send_manual_reminder_batch,
        corrected.at(corrected.staff, AT + HOUR),
        round_id=corrected.round.id,
    )
    assert (found.sent, found.answered) == (2, 1)


def test_nobody_closes_before_the_time_to_object_is_over(corrected):
    corrected.sign(2)  # with that the quorum is there
    with pytest.raises(Conflict, match="can still object"):
        db.run(signoffs.close_round, corrected.staff, round_id=corrected.round.id)
    later = corrected.at(corrected.staff, OVER)
    assert db.run(signoffs.close_round, later, round_id=corrected.round.id).state == "carried"
    assert approved(corrected, DEADLINE) == 2


def test_a_count_that_pages_remember_moves_with_the_time_although_nothing_is_written(corrected):
    def seen(at):
        with db.shared_read_transaction():
            board = db.read(
                progress.get_campaign_board, corrected.at(corrected.staff, at), corrected.round.campaign_id
            )
        return (
            board.verdict.tally.approved,
            board.objections_until,
            board.sums.progress[MemberProgress.approved],
            board.approvals[-1][1],
        )

    during, after = (1, OVER, 0, 0), (1, None, 1, 1)
    assert [seen(at) for at in (AT, OVER - TICK, OVER, AT)] == [during, during, after, during]


def test_it_takes_two_people_with_a_fresh_proof(lite):
    lite.open()
    one, other = propose(lite), second(lite)
    with pytest.raises(Forbidden, match="a colleague must confirm"):
        confirm(lite, one, lite.staff)
    with pytest.raises(StepUpRequiredError):
        confirm(lite, one, replace(other, proof=None))
    made = confirm(lite, one, other)
    assert confirm(lite, one, other) == made  # pressed twice
    with db.get_database().readers() as session:
        row = dict(session.execute(sa.select(Amendment.__table__)).mappings().one())
    row |= {"proposed_by": other.person_id, "id": "0" * 32, "number": 2}
    with db.transaction() as session, pytest.raises(sa.exc.IntegrityError, match="two_people"):
        session.execute(sa.insert(Amendment).values(row))


def test_one_with_two_accounts_is_not_two_people(lite):
    lite.open()
    with pytest.raises(Forbidden, match="a colleague must confirm"):
        confirm(lite, propose(lite), second(lite, name="事務　局子"))


def test_what_carries_meaning_is_refused_and_the_rest_is_looked_at(lite):
    lite.open()
    for change in (
        lambda _code, text: text.replace("2026", "2025"),
        lambda _code, text: text.replace("repeatedly generated", "never generated"),
        lambda code, text: text + ("\n\nMore.\n" if code == "en" else "\n\n追加。\n"),
    ):
        with pytest.raises(ValidationError, match="Only spelling, punctuation and layout"):
            propose(lite, change)
    with pytest.raises(Conflict, match="have not changed the text"):
        propose(lite, lambda _code, text: text)
    one = propose(lite, lambda _code, text: text.replace("repeatedly generated", "repeatedly produced"))
    assert [finding.carries for finding in one.findings] == ["wording"]
    with pytest.raises(Conflict, match="Another correction is awaiting"):
        propose(lite)
    other = second(lite)
    with pytest.raises(ValidationError, match="fixes a typo and nothing more"):
        confirm(lite, one, other, accepted=())
    db.run(
        corrections.discard_correction,
        other,
        round_id=lite.round.id,
        correction_id=one.id,
        reason="It is no slip.",
    )
    with pytest.raises(StaleDataError):
        confirm(lite, one, other)
    assert lite.now().amendments == ()


def test_it_joins_only_an_open_vote_that_lasts_longer_than_the_time_to_object(lite):
    lite.open()
    one, other = propose(lite), second(lite)
    with pytest.raises(Conflict, match="Extend the deadline"):
        confirm(lite, one, other, window=DEADLINE - AT + TICK)
    db.run(signoffs.cancel_round, lite.staff, round_id=lite.round.id, reason="A mistake.")
    with pytest.raises(Conflict, match="vote has ended"):
        confirm(lite, one, other)


def test_the_working_copy_follows_unless_somebody_went_on_there(lite):
    lite.open()
    other = second(lite)
    amend(lite, act=other)
    copy = db.read(drafting.get_working_copy, lite.staff, letter_id=lite.letter_id)
    assert "Yet, in response" in copy["en"].text
    changed = copy["en"].text + "\n\nSomething new.\n"
    db.run(
        drafting.save_texts, lite.staff, letter_id=lite.letter_id, texts={"en": changed},
        versions={"en": copy["en"].version},
    )  # fmt: skip
    amend(lite, lambda _code, text: text.replace("Yet, in", "Yet in"), other)
    after = db.read(drafting.get_working_copy, lite.staff, letter_id=lite.letter_id)
    assert after["en"].text.strip() == changed.strip()


def test_everybody_on_the_roll_is_told_what_it_means_for_them(corrected):
    objects(corrected, 0)
    table = db.Base.metadata.tables["message"]
    with db.get_database().readers() as session:
        rows = session.execute(sa.select(table.c.template, table.c.recipient, table.c.context)).all()
    told = [context for template, _, context in rows if template == "signoffs/corrected"]
    assert sorted((one["waits"], one["stale"]) for one in told) == [
        (False, False),
        (False, True),
        (True, False),
    ]
    assert sum(template == "signoffs/objected" for template, _, _ in rows) == 2  # to both of staff


# --- at once, on both databases ---------------------------------------------------------------------


def test_an_objection_and_the_closing_at_the_end_of_the_window(stage):
    """Whichever is first: nobody is counted for a text that it objected to in time."""
    stage.open("1/3")
    stage.sign(0)
    amend(stage)
    later = stage.at(stage.staff, OVER)
    results = at_once(
        lambda: objects(stage, 0, OVER - TICK),
        lambda: db.run(signoffs.close_round, later, round_id=stage.round.id),
    )
    objected = not isinstance(results[0], Exception)
    assert objected != (stage.now().state == "carried")
    assert approved(stage, DEADLINE) == (0 if objected else 1)


def test_two_who_confirm_and_members_who_sign_at_once(stage):
    """An answer is to the text before or to the corrected one, and the correction joins once."""
    stage.open("1/3")
    one, other, shown = propose(stage), second(stage), stage.round.revision_digest
    results = at_once(
        *[lambda: confirm(stage, one, other)] * 2, *(lambda n=n: stage.sign(n) for n in range(3))
    )  # fmt: skip
    assert results[0] == results[1]
    (made,) = stage.now().amendments
    for answer in results[2:]:
        assert isinstance(answer, StaleDataError) or answer.signoff.text == shown
    assert made.before_digest == shown
    assert approved(stage, OVER) == sum(not isinstance(answer, Exception) for answer in results[2:])
