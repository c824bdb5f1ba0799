"""State machine rules for extending or reopening a round and restricting its visibility."""

from __future__ import annotations

from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from portal.signoffs import service as signoffs
from portal.signoffs.rounds.reopening import reopen_round
from tests.signoffs.histories.expected import CONFLICT, INVALID
from tests.signoffs.histories.setup_steps import BaseCampaignMachine

VISIBILITY_LEVELS = ["names", "counts", "nothing"]
"""Visibility levels, from least to most restrictive."""


class RoundChangeRules(BaseCampaignMachine):
    """Rules in which staff change an open round."""

    @precondition(lambda self: self.model.vote)
    @rule(hours=st.sampled_from([-1, 24, 72]))
    def extend(self, hours: int) -> None:
        """Change the deadline. Only a later one is accepted."""
        vote = self.model.votes[-1]
        later = vote.deadline + timedelta(hours=hours)
        is_over = self.model.state_after_deadline(vote) != "open" or self.model.is_superseded(vote)
        is_early = later <= max(vote.deadline, self.model.now)
        expected_errors = {CONFLICT} if is_over else {INVALID} if is_early else set()
        result = self.attempt(
            expected_errors,
            signoffs.extend_round,
            self.staff,
            "signoffs:round:extended",
            round_id=self.round_ids[-1],
            deadline=later,
            reason="Some were on holiday.",
            shown=vote.deadline,
        )
        if result:
            vote.deadline, vote.is_paused = later, False

    @precondition(lambda self: self.model.vote and self.model.over(self.model.vote))
    @rule(hours=st.sampled_from([72, 24, 0]))
    def reopen(self, hours: int) -> None:
        """Reopen signing. Only an approved round without a countersignature can be reopened."""
        vote, deadline = self.model.votes[-1], self.model.now + timedelta(hours=hours)
        errors = {CONFLICT} if not self.model.can_reopen(vote) else set() if hours else {INVALID}
        terms = {"round_id": self.round_ids[-1], "deadline": deadline}
        if self.attempt(errors, reopen_round, self.staff, "signoffs:round:reopened", **terms):
            self.model.reopen(vote, deadline)
            self.seen["reopened again"] += vote.reopenings > 1

    @precondition(lambda self: self.model.vote)
    @rule(shows=st.sampled_from(VISIBILITY_LEVELS))
    def restrict_visibility(self, shows: str) -> None:
        """Change the visibility. A less restrictive one is rejected."""
        vote = self.model.votes[-1]
        is_wider = VISIBILITY_LEVELS.index(shows) < VISIBILITY_LEVELS.index(vote.shows)
        is_over = self.model.is_superseded(vote) if vote.is_paused else self.model.over(vote)
        result = self.attempt(
            {CONFLICT} if is_wider or is_over else set(),
            signoffs.restrict_visibility,
            self.staff,
            round_id=self.round_ids[-1],
            visibility=signoffs.Visibility(shows),
        )
        if result:
            vote.shows = shows
