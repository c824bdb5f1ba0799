"""What staff may change of a vote that runs: its deadline moves on, and members see less of each other."""

from __future__ import annotations

from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from portal.signoffs import service as signoffs
from tests.signoffs.histories.expected import INCOMPLETE, LATE
from tests.signoffs.histories.setup_steps import Beginning

SHOWN = ["names", "counts", "nothing"]
"""From the most to the least."""


class Running(Beginning):
    """The rules for it."""

    @precondition(lambda self: self.book.vote)
    @rule(hours=st.sampled_from([-1, 24, 72]))
    def extend(self, hours: int) -> None:
        """The deadline is moved; it only moves on."""
        vote = self.book.votes[-1]
        later = vote.deadline + timedelta(hours=hours)
        against = {LATE} if self.book.over(vote) else {INCOMPLETE} if hours <= 0 else set()
        made = self.try_to(
            against, signoffs.extend_round, self.staff, "signoffs:round:extended", round_id=self.round_ids[-1],
            deadline=later, reason="Some were on holiday.", shown=vote.deadline,
        )  # fmt: skip
        if made:
            vote.deadline = later

    @precondition(lambda self: self.book.vote)
    @rule(shows=st.sampled_from(SHOWN))
    def show_less(self, shows: str) -> None:
        """Members see less of each other from now on, never more."""
        vote = self.book.votes[-1]
        more = SHOWN.index(shows) < SHOWN.index(vote.shows)
        made = self.try_to(
            {LATE} if more or self.book.over(vote) else set(), signoffs.show_less, self.staff,
            round_id=self.round_ids[-1], visibility=signoffs.Visibility(shows),
        )  # fmt: skip
        if made:
            vote.shows = shows
