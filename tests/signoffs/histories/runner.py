"""State machine rules for extending a round and restricting its visibility."""

from __future__ import annotations

from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from portal.signoffs import service as signoffs
from tests.signoffs.histories.expected import INCOMPLETE, LATE
from tests.signoffs.histories.setup_steps import Beginning

SHOWN = ["names", "counts", "nothing"]
"""Visibility levels, from least to most restrictive."""


class Running(Beginning):
    """Rules in which staff change an open round."""

    @precondition(lambda self: self.book.vote)
    @rule(hours=st.sampled_from([-1, 24, 72]))
    def extend(self, hours: int) -> None:
        """Change the deadline. Only a later one is accepted."""
        vote = self.book.votes[-1]
        later = vote.deadline + timedelta(hours=hours)
        expected_errors = {LATE} if self.book.over(vote) else {INCOMPLETE} if hours <= 0 else set()
        result = self.try_to(
            expected_errors, signoffs.extend_round, self.staff, "signoffs:round:extended", round_id=self.round_ids[-1],
            deadline=later, reason="Some were on holiday.", shown=vote.deadline,
        )  # fmt: skip
        if result:
            vote.deadline = later

    @precondition(lambda self: self.book.vote)
    @rule(shows=st.sampled_from(SHOWN))
    def show_less(self, shows: str) -> None:
        """Change the visibility. A less restrictive one is rejected."""
        vote = self.book.votes[-1]
        more = SHOWN.index(shows) < SHOWN.index(vote.shows)
        result = self.try_to(
            {LATE} if more or self.book.over(vote) else set(), signoffs.show_less, self.staff,
            round_id=self.round_ids[-1], visibility=signoffs.Visibility(shows),
        )  # fmt: skip
        if result:
            vote.shows = shows
