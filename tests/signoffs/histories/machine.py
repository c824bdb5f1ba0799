"""A Hypothesis state machine that runs random campaign histories against the model in `expected`."""

from contextlib import suppress
from datetime import timedelta
from functools import partial
from typing import Any

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import PortalError, StaleDataError
from portal.core.ids import new_id
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.signoffs import service as signoffs
from portal.signoffs.answers.answer import Answer
from portal.signoffs.answers.preparation import prepare_answer
from portal.signoffs.answers.reservations import answer_reservation, lift_reservation
from portal.signoffs.answers.service import submit_signoff, withdraw_signoff
from portal.signoffs.countersigning.service import countersign_letter, return_letter_to_drafting
from portal.signoffs.models import Visibility
from portal.signoffs.rounds.closing import cancel_round, close_due_rounds, close_round
from portal.signoffs.rounds.opening import open_round
from portal.signoffs.tally import list_signoff_history
from tests.signoffs.histories.base import OFFICERS
from tests.signoffs.histories.correction_steps import CorrectionRules
from tests.signoffs.histories.expected import CONFLICT
from tests.signoffs.histories.offline_steps import OfflineAnswerRules
from tests.signoffs.histories.runner import RoundChangeRules
from tests.signoffs.histories.strategies import (
    ANSWER,
    FULL_APPROVAL,
    MEMBER_INDEX,
    PERSON,
    RULE,
    SELDOM,
    SIMPLE,
)
from tests.signoffs.histories.supporter_steps import SupporterRules
from tests.signoffs.histories.vote import AnswerContent
from tests.support.arguments import make_submitted


class CampaignStateMachine(CorrectionRules, OfflineAnswerRules, RoundChangeRules, SupporterRules):
    """A campaign from its first day until its letters are issued or abandoned."""

    @rule(wording=st.sampled_from("ABC"), now=SELDOM)
    def revise(self, wording: str, now: bool) -> None:
        """Occasionally publish a revision, with a new wording or an earlier one."""
        self.publish(wording) if now else self.advance()

    @rule(now=SELDOM)
    def abandon(self, now: bool) -> None:
        """Occasionally abandon the letter or start the next one."""
        self.abandon_or_start_next() if now else self.advance()

    # --- Voting ---

    @rule(
        seldom=SELDOM,
        quorum=RULE,
        hours=st.sampled_from([0, 24, 24 * 7]),
        officers=st.integers(1, 2),
        shows=st.sampled_from(["nothing", "counts", "names"]),
    )
    def open_or_advance(
        self, seldom: bool, quorum: dict[str, Any], hours: int, officers: int, shows: str
    ) -> None:
        """Try to open a round, but only rarely if one is already open."""
        running = self.model.vote is not None and self.model.vote.state == "open"
        self.advance() if running and not seldom else self.open(quorum, hours, officers, shows)

    def open(self, quorum: dict[str, Any], hours: int, officers: int, shows: str) -> None:
        """Open a round on the current letter."""
        deadline = self.model.now + timedelta(hours=hours)
        result = self.attempt(
            self.model.errors_for_opening(quorum, deadline),
            open_round,
            self.staff,
            "signoffs:round:opened",
            letter_id=self.letter_ids[-1],
            rule=quorum,
            deadline=deadline,
            officers_needed=officers,
            visibility=Visibility(shows),
            pause_at_deadline=self.has_link,
        )
        if result:
            self.model.open(quorum, deadline, officers, shows)
            self.model.vote.can_pause = self.has_link
            self.round_ids.append(result.id)
            self.carry_over_applicants()

    @precondition(lambda self: self.screens)
    @rule(who=MEMBER_INDEX, person=PERSON, content=ANSWER)
    def submit_loaded_form(self, who: int, person: int, content: AnswerContent) -> None:
        """Submit a form that was loaded earlier and may be stale."""
        if who in self.screens:
            self.place(who, person, content)

    @precondition(lambda self: self.model.vote)
    @rule(who=MEMBER_INDEX, person=PERSON, content=ANSWER)
    def answer(self, who: int, person: int, content: AnswerContent) -> None:
        """Load the page and answer. Under the two-person rule, a colleague prepares the answer first."""
        self.load_page(who)
        if self.model.two_people:
            self.prepare(who, 1 - person, content)
        self.place(who, person, content)

    @precondition(lambda self: self.screens)
    @rule(who=MEMBER_INDEX, person=PERSON, content=ANSWER)
    def prepare_for_colleague(self, who: int, person: int, content: AnswerContent) -> None:
        """Prepare an answer for someone else to sign."""
        if who in self.screens:
            self.prepare(who, person, content)

    def prepare(self, who: int, person: int, content: AnswerContent) -> None:
        screen, shown = self.screens[who]
        result = self.attempt(
            self.model.errors_for_answer(who, screen),
            prepare_answer,
            self.of(who, person),
            "signoffs:answer:prepared",
            round_id=self.round_ids[screen.vote],
            displayed_digests=shown,
            answer=Answer(**self.contents(content)),
        )
        if result:
            self.model.votes[screen.vote].prepared[who] = (person, content, screen)

    def place(self, who: int, person: int, content: AnswerContent) -> None:
        """Submit a sign-off from the page that the member last loaded."""
        screen, shown = self.screens[who]
        key, actor = new_id(), self.of(who, person)
        receipt = self.attempt(
            self.model.errors_for_signing(who, person, content, screen),
            submit_signoff,
            actor,
            "signoffs:signoff:placed",
            submitted=make_submitted(
                round_id=self.round_ids[screen.vote],
                displayed_digests=shown,
                key=key,
                **self.contents(content),
            ),
        )
        if receipt:
            self.check_receipt(receipt, actor, content, shown)
            self.model.sign(who, content, screen)
            self.placed.setdefault(screen.vote, []).append((who, key, receipt.digest))
            self.sent[key] = content

    @precondition(lambda self: self.placed)
    @rule(which=st.integers(0, 30))
    def resubmit_form(self, which: int) -> None:
        """Resubmit a form and check idempotency: the same receipt, and no second sign-off.

        Reusing the key for a different answer must be rejected.
        """
        vote, signoffs_placed = max(self.placed.items())
        who, key, digest = signoffs_placed[which % len(signoffs_placed)]
        before, answer = self.count_log_and_messages(), self.sent.get(key)  # None for a withdrawal.
        form = {
            "round_id": self.round_ids[vote],
            "displayed_digests": db.read(self.shown, self.staff, who),
            "key": key,
        }
        if answer is not None:
            receipt = db.run(
                submit_signoff, self.of(who), submitted=make_submitted(**form, **self.contents(answer))
            )
            assert receipt.digest == digest
        if answer is None or answer.decision != "abstain":
            with pytest.raises(StaleDataError):
                db.run(submit_signoff, self.of(who), submitted=make_submitted(**form, decision="abstain"))
        assert self.count_log_and_messages() == before

    @precondition(lambda self: self.model.vote)
    @rule(who=MEMBER_INDEX, person=PERSON)
    def withdraw(self, who: int, person: int) -> None:
        """Withdraw a member's current answer."""
        vote, key = self.model.votes[-1], new_id()
        receipt = self.attempt(
            self.model.errors_for_withdrawing(vote, who),
            withdraw_signoff,
            self.of(who, person),
            "signoffs:signoff:placed",
            round_id=self.round_ids[-1],
            key=key,
        )
        if receipt:
            self.model.withdraw(vote, who)
            self.placed[len(self.round_ids) - 1].append((who, key, receipt.digest))

    @precondition(lambda self: self.list_reservations())
    @rule(which=st.integers(0, 10), lift=st.booleans())
    def handle_reservation(self, which: int, lift: bool) -> None:
        """Answer a reservation as staff, or lift it as the member."""
        reservations = self.list_reservations()
        who, index = reservations[which % len(reservations)]
        vote = self.model.votes[-1]
        signoff = vote.actions[who][index]
        history = db.fetch(list_signoff_history, self.round_ids[-1], self.member(who))
        reservation = history[index].reservation
        assert reservation is not None
        if lift:
            result = self.attempt(
                self.model.errors_for_lifting(vote, who, signoff),
                lift_reservation,
                self.of(who),
                reservation_id=reservation.id,
                expected_digest=reservation.digest,
            )
        else:
            result = self.attempt(
                self.model.errors_for_reservation_reply(vote, signoff),
                answer_reservation,
                self.staff,
                reservation_id=reservation.id,
                answer="It is the law's own word.",
            )
        if result:
            self.model.handle_reservation(vote, signoff, "lifted" if lift else "answered")

    # --- Time, closing and issuance ---

    @rule(hours=st.sampled_from([1, 12, 24, 24 * 4]), worker=st.booleans())
    def wait(self, hours: int, worker: bool) -> None:
        """Advance the clock, and optionally run the worker."""
        self.model.now += timedelta(hours=hours)
        self.waits += 1
        if worker:
            close_due_rounds(system_actor(self.model.now))
            for vote in self.model.votes:
                self.model.close_if_due(vote)

    @precondition(lambda self: self.model.vote)
    @rule(cancel=st.sampled_from([False, False, False, True]))
    def close(self, cancel: bool) -> None:
        """Close the round early or cancel it."""
        vote, round_id = self.model.votes[-1], self.round_ids[-1]
        if vote.state != "open":
            before = self.count_log_and_messages()
            with suppress(PortalError):  # Either outcome is fine as long as nothing changes.
                db.run(close_round, self.staff, round_id=round_id)
            assert self.count_log_and_messages() == before
        elif cancel:
            self.attempt(set(), cancel_round, self.staff, round_id=round_id, reason="A new fact.")
            self.model.end(vote, "cancelled")
        elif self.attempt(self.model.errors_for_closing(vote), close_round, self.staff, round_id=round_id):
            self.model.close(vote)

    @precondition(lambda self: self.model.vote)
    @rule(officer=st.integers(0, OFFICERS - 1), refuse=st.sampled_from([False, False, False, False, True]))
    def countersign(self, officer: int, refuse: bool) -> None:
        """Countersign the carried letter or return it to drafting."""
        vote, round_id = self.model.votes[-1], self.round_ids[-1]
        actor = self.actor(self.world.officers[officer])
        if refuse:
            expected_errors = self.model.errors_for_returning(vote)
            if self.attempt(
                expected_errors, return_letter_to_drafting, actor, round_id=round_id, reason="Not yet."
            ):
                self.model.refuse(vote)
            return
        view = db.read(signoffs.get_round, self.staff, round_id=round_id)
        result = self.attempt(
            self.model.errors_for_countersigning(vote, officer),
            countersign_letter,
            actor,
            round_id=round_id,
            revision_digest=view.revision_digest,
            frame_digest=view.frame_digest,
        )
        if result:
            self.model.countersign(vote, officer)

    @precondition(lambda self: self.model.vote and self.model.vote.state != "open")
    @rule()
    def issue(self) -> None:
        """Reserve the letter's number. Repeating this must return the same letter."""
        expected_errors, letter_id = self.model.errors_for_issuing(), self.letter_ids[-1]
        if self.list_counted(len(self.round_ids) - 1, "waits"):
            expected_errors.add(CONFLICT)
        if result := self.reserve_issue(partial(self.attempt, expected_errors), letter_id):
            self.model.issue()
            assert self.issues.setdefault(letter_id, result.id) == result.id, "a second letter"
            self.check_record(result)

    @precondition(lambda self: self.model.letter.issue)
    @rule(step=st.sampled_from(["sealed", "sealed", "published", "withdrawn"]))
    def after_issue(self, step: str) -> None:
        """Seal the letter, possibly repeatedly, or publish or withdraw it."""
        letter, issue_id = self.model.letter, self.issues[self.letter_ids[-1]]
        if step == "sealed":
            issuance.seal_issue(self.staff, issue_id=issue_id, installation=self.installation)
            letter.issue = step if letter.issue == "reserved" else letter.issue
            self.check_editions(issue_id)
            return
        use_case, extra = (
            (letters.publish_issue, {})
            if step == "published"
            else (letters.withdraw_issue, {"reason": "A slip."})
        )
        if self.attempt(
            self.model.errors_for_issue_step(step), use_case, self.staff, issue_id=issue_id, **extra
        ):
            letter.issue = step

    def reopen_or_countersign(self) -> None:
        """Often reopen first, because few histories would do so twice by chance."""
        vote = self.model.vote
        if self.model.can_reopen(vote) and (vote.reopenings == 1 or self.steps % 3 == 0):
            self.reopen(max(72, (vote.deadline - self.model.now).days * 24 + 24))
        else:
            self.countersign(min({0, 1, 2} - vote.signatures), refuse=False)

    def make_late_changes(self, who: int) -> None:
        """Change a letter that has its first answer, because few histories would do all this by chance."""
        self.extend(-24)
        self.remind()
        self.record_without_list(who, corrections=self.steps % 2 == 0)
        self.correct_recipient(12)
        self.object_to_correction(min(self.model.vote.latest_answers()))

    @rule()
    def advance(self) -> None:
        """Take the next step on the happy path, so that many histories reach an end."""
        vote, letter = self.model.vote, self.model.letter
        if self.advance_supporters():
            return
        if letter.abandoned or letter.issue in {"published", "withdrawn"}:
            self.abandon_or_start_next()
        elif letter.issue:
            self.after_issue("sealed" if letter.issue == "reserved" else "published")
        elif not letter.texts:
            self.publish("A")
        elif vote is None or vote.state in {"lapsed", "cancelled"} or vote.countersigning == "refused":
            self.open(SIMPLE, 24 * 7, 1, "counts")
        elif self.model.is_superseded(vote):
            self.wait(1, worker=True)
        elif vote.is_paused:
            self.close(cancel=True)
        elif vote.countersigning == "complete":
            self.issue()
        elif vote.countersigning == "open":
            self.reopen_or_countersign()
        elif vote.is_certain(self.model.now) or self.model.now >= vote.deadline:
            self.close(cancel=False)
        else:
            unanswered = [member for member in vote.roll if member not in vote.latest_answers()]
            if unanswered and self.has_link and vote.latest_answers() and not vote.reminded:
                self.make_late_changes(unanswered[0])
            elif unanswered:
                self.answer(unanswered[0], 0, FULL_APPROVAL)
            else:
                self.wait(24, worker=True)
