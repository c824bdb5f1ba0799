"""How few further approvals would carry a letter? Pure.

Every condition of the quorum rule is a sum that must not fall short: each member that may still approve
brings something to it (itself, its weight, its works, itself to its category). One such sum is best filled
with the members that bring most, so its least number is exact. Where several sums want different members
the least is hard to find (it is a covering problem); then there is a number that is never too high, and one
that is never too low because members were found that do it. Mostly the two are the same.

Counted are members that have not answered, and those whose reservation holds their approval back. Whoever
declined or abstained is taken at his word, as in `portal.signoffs.tally.prospects`.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import product
from math import prod
from typing import Final

from portal.signoffs.quorum.evaluation import VoteChoice, Voter, evaluate
from portal.signoffs.quorum.rules import Json

MAX_WAYS: Final = 64
"""A rule with more alternatives is not looked through: only whether all together are enough is said."""


@dataclass(frozen=True)
class Fewest:
    """Between ``least`` and ``most`` further approvals reach the rule; exact where the two are equal."""

    least: int
    most: int

    @property
    def exact(self) -> bool:
        return self.least == self.most


@dataclass(frozen=True)
class _Sum:
    """What each that may still approve brings to a condition (whole numbers), and how much is missing."""

    brings: Mapping[str, int]
    missing: int

    def filled(self, chosen: Iterable[str]) -> bool:
        return sum(self.brings[member] for member in chosen) >= self.missing


def fewest_more(rule: Json, roll: Iterable[Voter], votes: Mapping[str, VoteChoice]) -> Fewest | None:
    """How many further approvals are needed; None where not even all that may still come are enough."""
    voters = tuple(roll)
    if evaluate(rule, voters, votes).reached:
        return Fewest(0, 0)
    ways, count = _ways(rule["condition"]), _Standing(rule, voters, votes)
    if ways is None:
        everybody = {**votes, **{voter.member_id: VoteChoice.approve for voter in count.helpers}}
        return Fewest(1, len(count.helpers)) if evaluate(rule, voters, everybody).reached else None
    found = [bounds for way in ways if (bounds := count.bounds(way)) is not None]
    return Fewest(min(one.least for one in found), min(one.most for one in found)) if found else None


def _ways(condition: Json) -> list[tuple[Json, ...]] | None:
    """The rule as alternatives, each a list of plain conditions; None where there are too many."""
    if condition["kind"] not in {"all", "any"}:
        return [(condition,)]
    inner = []
    for one in condition["of"]:
        ways = _ways(one)
        if ways is None:
            return None
        inner.append(ways)
    count = prod(map(len, inner)) if condition["kind"] == "all" else sum(map(len, inner))
    if count > MAX_WAYS:
        return None
    if condition["kind"] == "any":
        return [way for ways in inner for way in ways]
    return [tuple(one for way in choice for one in way) for choice in product(*inner)]


class _Standing:
    """The roll as it stands, and who may still approve."""

    def __init__(self, rule: Json, voters: Sequence[Voter], votes: Mapping[str, VoteChoice]) -> None:
        self.rule, self.voters, self.votes = rule, voters, votes
        holds = rule["reservations"] == "hold"
        waits = {None, VoteChoice.reserve} if holds else {None}
        counts = {VoteChoice.approve} if holds else {VoteChoice.approve, VoteChoice.reserve}
        self.helpers = [voter for voter in voters if votes.get(voter.member_id) in waits]
        self.approving = [voter for voter in voters if votes.get(voter.member_id) in counts]

    def bounds(self, way: Sequence[Json]) -> Fewest | None:
        """How many more until all conditions of *way* hold; None where they never do."""
        first = self._needed(way)
        if first is None:
            return None
        needed, short = first
        sums = [self._sum(one) for one in way if one["kind"] in {"count", "share", "works_at_least"}]
        sums = [one for one in sums if one.missing > 0]
        if not sums:
            certain = len(self._in_order(needed, short, {})[1])
            return Fewest(certain, certain)
        least, most = 0, len(self.helpers)
        for own in (*(one.brings for one in sums), self._together(sums)):
            order, forced = self._in_order(needed, short, own)
            enough = [_prefix(order, len(forced), [one]) for one in sums if one.brings is own]
            if None in enough:
                return None
            least = max([least, *(n for n in enough if n is not None)])
            most = min(most, _prefix(order, len(forced), sums) or most)
        return Fewest(least, most)

    def _needed(self, way: Sequence[Json]) -> tuple[set[str], dict[str, int]] | None:
        """Who has to approve, and how many more each category needs; None where that cannot come."""
        helpers = {voter.member_id for voter in self.helpers}
        approving = {voter.member_id for voter in self.approving}
        needed: set[str] = set()
        short: dict[str, int] = {}
        for one in way:
            if one["kind"] == "must_include":
                needed |= set(one["members"]) - approving
            elif one["kind"] == "category_at_least":
                category = one["category"]
                have = sum(voter.category == category for voter in self.approving)
                short[category] = max(short.get(category, 0), one["at_least"] - have)
                if short[category] > sum(voter.category == category for voter in self.helpers):
                    return None
            elif one["kind"] == "declines_at_most" and not self._holds(one):
                return None  # no approval brings a decline back
        return (needed, short) if needed <= helpers else None

    def _holds(self, condition: Json) -> bool:
        return evaluate({**self.rule, "condition": condition}, self.voters, self.votes).reached

    def _in_order(
        self, needed: set[str], short: Mapping[str, int], brings: Mapping[str, int]
    ) -> tuple[list[str], list[str]]:
        """All helpers, those first that *brings* most of whoever must come anyway; and these alone."""
        ranked = sorted(self.helpers, key=lambda voter: (-brings.get(voter.member_id, 0), voter.member_id))
        left = dict(short)
        forced = [voter for voter in ranked if voter.member_id in needed]
        for voter in forced:
            left[voter.category] = left.get(voter.category, 0) - 1
        for voter in ranked:
            if voter.member_id not in needed and left.get(voter.category, 0) > 0:
                left[voter.category] -= 1
                forced.append(voter)
        rest = [voter.member_id for voter in ranked if voter not in forced]
        return [*(voter.member_id for voter in forced), *rest], [voter.member_id for voter in forced]

    def _sum(self, condition: Json) -> _Sum:
        kind = condition["kind"]
        if kind == "count":
            missing = condition["at_least"] - len(self.approving)
            return _Sum({voter.member_id: 1 for voter in self.helpers}, missing)
        if kind == "works_at_least":
            missing = condition["at_least"] - sum(voter.works for voter in self.approving)
            return _Sum({voter.member_id: voter.works for voter in self.helpers}, missing)
        return self._share(condition)

    def _share(self, condition: Json) -> _Sum:
        """``have ≥ part × base`` times the denominator; a new answer makes the base ``answered`` larger."""

        def size(voters: Iterable[Voter]) -> int:
            return sum(voter.weight if condition["by"] == "weight" else 1 for voter in voters)

        part = Fraction(condition.get("at_least") or condition["more_than"])
        answered = condition["of"] == "answered"
        out: set[VoteChoice | None] = {None} if answered else set()
        out |= {VoteChoice.abstain} if self.rule["abstentions"] == "ignored" else set()
        base = [voter for voter in self.voters if self.votes.get(voter.member_id) not in out]
        if size(base) == 0:  # the first approval is the whole of those who answered
            return _Sum({voter.member_id: size([voter]) for voter in self.helpers}, 1)
        brings = {
            voter.member_id: size([voter])
            * (part.denominator - part.numerator * (answered and voter.member_id not in self.votes))
            for voter in self.helpers
        }
        missing = part.numerator * size(base) - part.denominator * size(self.approving)
        return _Sum(brings, missing + ("more_than" in condition))

    def _together(self, sums: Sequence[_Sum]) -> dict[str, int]:
        """For each helper how much it brings to all sums, each as a part of what is missing there."""
        return {
            voter.member_id: sum(
                10**6 * min(one.brings[voter.member_id], one.missing) // one.missing for one in sums
            )
            for voter in self.helpers
        }


def _prefix(order: Sequence[str], begin: int, sums: Sequence[_Sum]) -> int | None:
    """How many of *order*, *begin* at least, fill all *sums*; None where all together do not."""
    sizes = range(begin, len(order) + 1)
    found = bisect_left(sizes, True, key=lambda n: all(one.filled(order[:n]) for one in sums))
    return sizes[found] if found < len(sizes) else None
