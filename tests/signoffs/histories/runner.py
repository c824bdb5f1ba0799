"""State machine rules for changing a round's deadline or visibility, reopening it and sending reminders."""

from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from portal.signoffs.models import Visibility
from portal.signoffs.rounds import extension
from portal.signoffs.rounds.extension import extend_round
from portal.signoffs.rounds.reminders import send_manual_reminder_batch
from portal.signoffs.rounds.reopening import reopen_round
from tests.signoffs.histories.expected import CONFLICT, INVALID
from tests.signoffs.histories.setup_steps import BaseCampaignMachine

VISIBILITY_LEVELS = ["names", "counts", "nothing"]
"""Visibility levels, from least to most restrictive."""


class RoundChangeRules(BaseCampaignMachine):
    """Rules in which staff change an open round."""

    @precondition(lambda self: self.model.vote)
    @rule(hours=st.sampled_from([-150, -24, -1, 24, 72]))
    def extend(self, hours: int) -> None:
        """Change the deadline. An earlier one is accepted only at Standard, and within limits."""
        vote = self.model.votes[-1]
        later = vote.deadline + timedelta(hours=hours)
        is_over = self.model.state_after_deadline(vote) != "open" or self.model.is_superseded(vote)
        is_shortened = hours < 0 and self.has_link and vote.can_shorten(later, self.model.now)
        is_early = later <= max(vote.deadline, self.model.now) and not is_shortened
        expected_errors = {CONFLICT} if is_over else {INVALID} if is_early else set()
        result = self.attempt(
            expected_errors,
            extend_round,
            self.staff,
            "signoffs:round:shortened" if is_shortened else "signoffs:round:extended",
            round_id=self.round_ids[-1],
            deadline=later,
            reason="Some were on holiday.",
            expected_deadline=vote.deadline,
            flexible=True,
        )
        if result:
            vote.deadline, vote.is_paused = later, False
            self.counts["earlier deadline"] += is_shortened

    @precondition(lambda self: self.model.vote)
    @rule()
    def remind(self) -> None:
        """Send a message to the members that owe an answer: once a day, and five times at most."""
        vote, now = self.model.votes[-1], self.model.now
        errors = {CONFLICT} if self.model.over(vote) or not self.has_link else set()
        terms = {"round_id": self.round_ids[-1], "message": "We need two more."}
        if result := self.attempt(errors, send_manual_reminder_batch, self.staff, **terms):
            answered = {
                who for who, one in vote.latest_answers().items() if vote.validity(who, one, now) != "stale"
            }
            sent = [
                vote.reminded.setdefault(who, []) for who in vote.roll.keys() - answered - vote.withdrawn()
            ]
            due = [times for times in sent if len(times) < 5 and all((now - at).days for at in times)]
            assert result.sent == len(due)
            for times in due:
                times.append(now)
            self.counts["reminded"] += result.sent

    @precondition(lambda self: self.model.vote and self.model.over(self.model.vote))
    @rule(hours=st.sampled_from([72, 24, 0]))
    def reopen(self, hours: int) -> None:
        """Reopen signing. Only an approved round without a countersignature can be reopened."""
        vote, deadline = self.model.votes[-1], self.model.now + timedelta(hours=hours)
        is_valid = hours and (deadline >= vote.deadline or vote.can_shorten(deadline, self.model.now))
        errors = {CONFLICT} if not self.model.can_reopen(vote) else set() if is_valid else {INVALID}
        terms = {"round_id": self.round_ids[-1], "deadline": deadline, "reason": "One more answer."}
        if self.attempt(errors, reopen_round, self.staff, "signoffs:round:reopened", **terms):
            self.model.reopen(vote, deadline)
            self.counts["reopened again"] += vote.reopenings > 1

    @precondition(lambda self: self.model.vote)
    @rule(shows=st.sampled_from(VISIBILITY_LEVELS))
    def restrict_visibility(self, shows: str) -> None:
        """Change the visibility. A less restrictive one is rejected."""
        vote = self.model.votes[-1]
        is_wider = VISIBILITY_LEVELS.index(shows) < VISIBILITY_LEVELS.index(vote.shows)
        is_over = self.model.is_superseded(vote) if vote.is_paused else self.model.over(vote)
        result = self.attempt(
            {CONFLICT} if is_wider or is_over else set(),
            extension.restrict_visibility,
            self.staff,
            round_id=self.round_ids[-1],
            visibility=Visibility(shows),
        )
        if result:
            vote.shows = shows
