"""Compute the minimum number of further approvals that would meet the quorum.

Each condition is a sum with a threshold, to which every member that can still approve contributes (its vote,
weight, works or category). A single sum is solved exactly by taking the largest contributions first. Several
sums form a covering problem, which is hard to solve exactly, so the result is a lower bound and an upper
bound from a greedy solution. The two are usually equal.

The candidates are members that have not answered or whose approval is held by a reservation. Declines and
abstentions are treated as final, as in `portal.signoffs.tally.evaluate_prospects`.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import product
from math import prod
from typing import Final

from portal.signoffs.quorum.evaluation import VoteChoice, Voter, evaluate_quorum
from portal.signoffs.quorum.rules import Json

MAX_ALTERNATIVES: Final = 64
"""Above this number of alternatives, only check whether all candidates together would meet the rule."""


@dataclass(frozen=True)
class ApprovalShortfall:
    """Lower and upper bounds on the number of further approvals needed."""

    least: int
    most: int

    @property
    def exact(self) -> bool:
        return self.least == self.most


@dataclass(frozen=True)
class _Requirement:
    """Each candidate's integer contribution to a condition, and the amount still missing."""

    brings: Mapping[str, int]
    missing: int

    def is_met_by(self, chosen: Iterable[str]) -> bool:
        return sum(self.brings[member] for member in chosen) >= self.missing


def compute_shortfall(
    rule: Json, roll: Iterable[Voter], votes: Mapping[str, VoteChoice]
) -> ApprovalShortfall | None:
    """Return bounds on the further approvals needed, or None if the quorum cannot be met."""
    voters = tuple(roll)
    if evaluate_quorum(rule, voters, votes).reached:
        return ApprovalShortfall(0, 0)
    ways, solver = _expand_alternatives(rule["condition"]), _ShortfallSolver(rule, voters, votes)
    if ways is None:
        everybody = {**votes, **{voter.member_id: VoteChoice.approve for voter in solver.helpers}}
        return (
            ApprovalShortfall(1, len(solver.helpers))
            if evaluate_quorum(rule, voters, everybody).reached
            else None
        )
    solutions = [bounds for way in ways if (bounds := solver.bounds(way)) is not None]
    return (
        ApprovalShortfall(
            min(solution.least for solution in solutions), min(solution.most for solution in solutions)
        )
        if solutions
        else None
    )


def _expand_alternatives(condition: Json) -> list[tuple[Json, ...]] | None:
    """Expand a condition to disjunctive normal form, or return None if it has too many alternatives."""
    if condition["kind"] not in {"all", "any"}:
        return [(condition,)]
    inner = []
    for child in condition["of"]:
        ways = _expand_alternatives(child)
        if ways is None:
            return None
        inner.append(ways)
    count = prod(map(len, inner)) if condition["kind"] == "all" else sum(map(len, inner))
    if count > MAX_ALTERNATIVES:
        return None
    if condition["kind"] == "any":
        return [way for ways in inner for way in ways]
    return [tuple(child for way in choice for child in way) for choice in product(*inner)]


class _ShortfallSolver:
    """The current votes and the candidates (``helpers``) that can still approve."""

    def __init__(self, rule: Json, voters: Sequence[Voter], votes: Mapping[str, VoteChoice]) -> None:
        self.rule, self.voters, self.votes = rule, voters, votes
        holds = rule["reservations"] == "hold"
        waits = {None, VoteChoice.reserve} if holds else {None}
        counts = {VoteChoice.approve} if holds else {VoteChoice.approve, VoteChoice.reserve}
        self.helpers = [voter for voter in voters if votes.get(voter.member_id) in waits]
        self.approving = [voter for voter in voters if votes.get(voter.member_id) in counts]

    def bounds(self, way: Sequence[Json]) -> ApprovalShortfall | None:
        """Return bounds on the approvals needed to meet every condition in *way*, or None if impossible."""
        first = self._find_required(way)
        if first is None:
            return None
        needed, short = first
        sums = [
            self._sum(condition)
            for condition in way
            if condition["kind"] in {"count", "share", "works_at_least"}
        ]
        sums = [total for total in sums if total.missing > 0]
        if not sums:
            certain = len(self._order_candidates(needed, short, {})[1])
            return ApprovalShortfall(certain, certain)
        least, most = 0, len(self.helpers)
        for contributions in (*(total.brings for total in sums), self._score_candidates(sums)):
            order, forced = self._order_candidates(needed, short, contributions)
            enough = [
                _find_shortest_prefix(order, len(forced), [total])
                for total in sums
                if total.brings is contributions
            ]
            if None in enough:
                return None
            least = max([least, *(n for n in enough if n is not None)])
            most = min(most, _find_shortest_prefix(order, len(forced), sums) or most)
        return ApprovalShortfall(least, most)

    def _find_required(self, way: Sequence[Json]) -> tuple[set[str], dict[str, int]] | None:
        """Return the required members and each category's shortfall, or None if they cannot be met."""
        helpers = {voter.member_id for voter in self.helpers}
        approving = {voter.member_id for voter in self.approving}
        needed: set[str] = set()
        short: dict[str, int] = {}
        for condition in way:
            if condition["kind"] == "must_include":
                needed |= set(condition["members"]) - approving
            elif condition["kind"] == "category_at_least":
                category = condition["category"]
                have = sum(voter.category == category for voter in self.approving)
                short[category] = max(short.get(category, 0), condition["at_least"] - have)
                if short[category] > sum(voter.category == category for voter in self.helpers):
                    return None
            elif condition["kind"] == "declines_at_most" and not self._is_met(condition):
                return None  # Further approvals cannot reduce the number of declines.
        return (needed, short) if needed <= helpers else None

    def _is_met(self, condition: Json) -> bool:
        return evaluate_quorum({**self.rule, "condition": condition}, self.voters, self.votes).reached

    def _order_candidates(
        self, needed: set[str], short: Mapping[str, int], brings: Mapping[str, int]
    ) -> tuple[list[str], list[str]]:
        """Return all candidates in greedy order, and separately the forced ones that lead that order.

        The forced candidates are the *needed* members and the largest contributors that fill each category.
        """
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

    def _sum(self, condition: Json) -> _Requirement:
        kind = condition["kind"]
        if kind == "count":
            missing = condition["at_least"] - len(self.approving)
            return _Requirement({voter.member_id: 1 for voter in self.helpers}, missing)
        if kind == "works_at_least":
            missing = condition["at_least"] - sum(voter.works for voter in self.approving)
            return _Requirement({voter.member_id: voter.works for voter in self.helpers}, missing)
        return self._share(condition)

    def _share(self, condition: Json) -> _Requirement:
        """Express ``have ≥ part × base`` in integers. A new answer also enlarges the ``answered`` base."""

        def size(voters: Iterable[Voter]) -> int:
            return sum(voter.weight if condition["by"] == "weight" else 1 for voter in voters)

        part = Fraction(condition.get("at_least") or condition["more_than"])
        answered = condition["of"] == "answered"
        out: set[VoteChoice | None] = {None} if answered else set()
        out |= {VoteChoice.abstain} if self.rule["abstentions"] == "ignored" else set()
        base = [voter for voter in self.voters if self.votes.get(voter.member_id) not in out]
        if size(base) == 0:  # With an empty base, the first approval is 100%.
            return _Requirement({voter.member_id: size([voter]) for voter in self.helpers}, 1)
        brings = {
            voter.member_id: size([voter])
            * (part.denominator - part.numerator * (answered and voter.member_id not in self.votes))
            for voter in self.helpers
        }
        missing = part.numerator * size(base) - part.denominator * size(self.approving)
        return _Requirement(brings, missing + ("more_than" in condition))

    def _score_candidates(self, sums: Sequence[_Requirement]) -> dict[str, int]:
        """Score each candidate by the fraction of each sum's shortfall that it covers, added together."""
        return {
            voter.member_id: sum(
                10**6 * min(total.brings[voter.member_id], total.missing) // total.missing for total in sums
            )
            for voter in self.helpers
        }


def _find_shortest_prefix(order: Sequence[str], begin: int, sums: Sequence[_Requirement]) -> int | None:
    """Return the length (at least *begin*) of the shortest prefix that fills all *sums*, or None."""
    sizes = range(begin, len(order) + 1)
    index = bisect_left(sizes, True, key=lambda n: all(total.is_met_by(order[:n]) for total in sums))
    return sizes[index] if index < len(sizes) else None
