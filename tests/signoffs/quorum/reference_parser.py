"""Evaluate a quorum rule from its English description rather than its JSON.

Staff, signers and readers of the letter see only the description. Parsing it independently tests that it
means the same as the rule.
"""

import re
from collections.abc import Mapping

from portal.signoffs.quorum.evaluation import Voter

_SHARE = re.compile(
    r"(?:(at least|more than) (\d+)(?:/(\d+))? of (?:all )?|all )"
    r"(eligible|responding) members( \(by voting weight\))? approve"
)
_CATEGORY = re.compile(r"at least (\d+) members? in the category “([^”]*)” approves?")
_COUNT = re.compile(r"at least (\d+) members? approves?")
_DECLINES = re.compile(r"no more than (\d+) members? declines?")
_WORKS = re.compile("the approving members have listed at least (\\d+) works?")
_NAMES = re.compile(r"((?:m\d+(?:, | and )?)+) approves?")


class RuleSentenceEvaluator:
    """An evaluator for one rule description, roll and set of votes."""

    def __init__(self, sentence: str, roll: tuple[Voter, ...], votes: Mapping[str, str]) -> None:
        match = re.fullmatch(r"The vote passes if (.*?)\. ([A-Z].*?\.) (Approvals .*)", sentence)
        assert match, sentence
        self.rest, abstentions, reservations = match.groups()
        abstainers_decline = {
            "Members that abstain are counted as declining.": True,
            "Abstentions are excluded from the count.": False,
        }[abstentions]
        reserved_counts = {
            "Approvals with a reservation are counted.": True,
            "Approvals with a reservation count once the reservation is lifted.": False,
        }[reservations]
        choices = {_to_tuple(voter): votes.get(voter.member_id) for voter in roll}
        self.yes = [
            v
            for v, voice in choices.items()
            if voice == "approve" or (voice == "reserve" and reserved_counts)
        ]
        self.no = [
            v
            for v, voice in choices.items()
            if voice == "decline" or (voice == "abstain" and abstainers_decline)
        ]
        counted = [v for v, voice in choices.items() if voice != "abstain" or abstainers_decline]
        self.of = {
            "eligible": counted,
            "responding": [v for v in counted if choices[v]],
        }

    def holds(self) -> bool:
        """Return True if the votes satisfy the description."""
        result = self._joined()
        assert self.rest == "", self.rest
        return result

    def _joined(self) -> bool:
        parts, word = [self._part()], None
        while match := re.match(r" (and|or) ", self.rest):
            assert word in {None, match[1]}, "'and' and 'or' are mixed without parentheses"
            word = match[1]
            self.rest = self.rest[match.end() :]
            parts.append(self._part())
        return any(parts) if word == "or" else all(parts)

    def _part(self) -> bool:
        if self.rest.startswith("("):
            self.rest = self.rest[1:]
            result = self._joined()
            assert self.rest.startswith(")"), self.rest
            self.rest = self.rest[1:]
            return result
        for pattern, judge in (
            (_SHARE, self._share),
            (_CATEGORY, self._category),
            (_COUNT, lambda n: len(self.yes) >= int(n)),
            (_DECLINES, lambda n: len(self.no) <= int(n)),
            (_NAMES, self._names),
            (_WORKS, lambda n: sum(voter[3] for voter in self.yes) >= int(n)),
        ):
            if match := pattern.match(self.rest):
                self.rest = self.rest[match.end() :]
                return bool(judge(*match.groups()))
        raise AssertionError(f"cannot parse: {self.rest}")

    def _share(
        self, bound: str | None, numerator: str | None, denominator: str | None, of: str, weight: str | None
    ) -> bool:
        size = (lambda voter: voter[2]) if weight else (lambda _voter: 1)
        yes, total = sum(map(size, self.yes)), sum(map(size, self.of[of]))
        if bound is None:
            return yes == total > 0
        reached, needed = yes * int(denominator or 1), total * int(numerator or 1)
        return yes > 0 and (reached > needed if bound == "more than" else reached >= needed)

    def _category(self, n: str, category: str) -> bool:
        return [voter[1] for voter in self.yes].count(category) >= int(n)

    def _names(self, names: str) -> bool:
        return set(re.findall(r"m\d+", names)) <= {voter[0] for voter in self.yes}


def _to_tuple(voter: Voter) -> tuple[str, str, int, int]:
    return voter.member_id, voter.category, voter.weight, voter.works
