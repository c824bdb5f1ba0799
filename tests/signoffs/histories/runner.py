"""State machine rules for extending a round and restricting its visibility."""

from __future__ import annotations

from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from portal.signoffs import service as signoffs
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
        expected_errors = {CONFLICT} if self.model.over(vote) else {INVALID} if hours <= 0 else set()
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
            vote.deadline = later

    @precondition(lambda self: self.model.vote)
    @rule(shows=st.sampled_from(VISIBILITY_LEVELS))
    def restrict_visibility(self, shows: str) -> None:
        """Change the visibility. A less restrictive one is rejected."""
        vote = self.model.votes[-1]
        is_wider = VISIBILITY_LEVELS.index(shows) < VISIBILITY_LEVELS.index(vote.shows)
        result = self.attempt(
            {CONFLICT} if is_wider or self.model.over(vote) else set(),
            signoffs.restrict_visibility,
            self.staff,
            round_id=self.round_ids[-1],
            visibility=signoffs.Visibility(shows),
        )
        if result:
            vote.shows = shows
