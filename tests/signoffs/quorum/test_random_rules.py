"""Very many rules, rolls and votes: three evaluators agree, and the fewest approvals are the fewest."""

import random
from fractions import Fraction
from itertools import combinations, product

import pytest

from portal.signoffs.quorum.evaluation import (
    VoteChoice,
    Voter,
    describe_quorum_rule,
    evaluate_quorum,
    parse_rule,
)
from portal.signoffs.quorum.shortfall import ApprovalShortfall, compute_shortfall
from tests.signoffs.quorum import random_rules
from tests.signoffs.quorum.reference_parser import RuleSentenceEvaluator
from tests.signoffs.quorum.test_evaluation import evaluate_by_brute_force
from tests.support.tiers import SOAK


def agreeing(seed, times):
    """Counts *times* votes three ways, and once more with one more approval; how many were reached."""
    chance, reached = random.Random(seed), 0
    for _ in range(times):
        rule, roll = random_rules.generate_rule(chance), random_rules.generate_roll(chance)
        votes = random_rules.generate_votes(chance, roll)
        case = (rule, roll, votes)
        verdict = evaluate_quorum(*case).reached
        assert verdict == evaluate_by_brute_force(*case), case
        assert verdict == RuleSentenceEvaluator(str(describe_quorum_rule(rule)), roll, votes).holds(), (
            str(describe_quorum_rule(rule)),
            case,
        )
        shuffled = chance.sample(roll, len(roll))
        assert verdict == evaluate_quorum(rule, shuffled, dict(reversed(votes.items()))).reached, case
        if verdict:
            more = {**votes, chance.choice(roll).member_id: VoteChoice.approve} if roll else votes
            assert evaluate_quorum(rule, roll, more).reached, (case, more)
        reached += verdict
    return reached


@pytest.mark.slow
def test_the_data_the_sentence_and_heads_counted_by_hand_agree():
    """100,000 rules in the soak."""
    times = 100_000 if SOAK else 1_500
    assert 0.2 * times < agreeing(20261121, times) < 0.8 * times  # both verdicts were tried


# --- the fewest further approvals -----------------------------------------------------------------


def tried_out(rule, roll, votes):
    """The least number of members whose approval reaches the rule, by trying every set of them."""
    waits = {None, VoteChoice.reserve} if rule["reservations"] == "hold" else {None}
    helpers = [voter.member_id for voter in roll if votes.get(voter.member_id) in waits]
    for n in range(len(helpers) + 1):
        for some in combinations(helpers, n):
            if evaluate_quorum(rule, roll, {**votes, **dict.fromkeys(some, VoteChoice.approve)}).reached:
                return n
    return None


def fewest_are_right(seed, times):
    """How many numbers were exact, how many only between two bounds."""
    chance, exact, between = random.Random(seed), 0, 0
    for _ in range(times):
        rule, roll = random_rules.generate_rule(chance), random_rules.generate_roll(chance, 8)
        votes = {
            key: voice
            for key, voice in random_rules.generate_votes(chance, roll).items()
            if chance.random() < 0.5
        }
        case = (rule, roll, votes)
        true, found = tried_out(*case), compute_shortfall(*case)
        if true is None:
            assert found is None, (case, found)
            continue
        assert found is not None, (case, true)
        assert found.least <= true <= found.most, (case, true, found)
        exact, between = exact + found.exact, between + (not found.exact)
    return exact, between


@pytest.mark.slow
def test_the_fewest_further_approvals_are_the_fewest():
    exact, between = fewest_are_right(20261122, 20_000 if SOAK else 600)
    assert exact > 20 * between


@pytest.mark.parametrize(
    ("rule", "votes", "fewest"),
    [
        ("2/3", {}, 24),
        ("2/3", {f"m{n}": VoteChoice.approve for n in range(20)}, 4),
        ("2/3", {f"m{n}": VoteChoice.decline for n in range(12)}, 24),
        ("2/3", {f"m{n}": VoteChoice.decline for n in range(13)}, None),
        ({"kind": "all", "of": [{"kind": "count", "at_least": 2},
                                {"kind": "category_at_least", "category": "music", "at_least": 3}]}, {}, 3),
        ({"kind": "works_at_least", "at_least": 35 + 34}, {}, 2),
        ({"kind": "any", "of": [{"kind": "count", "at_least": 9}, {"kind": "must_include", "members": ["m1", "m2"]}]}, {}, 2),
    ],
)  # fmt: skip
def test_the_fewest_on_a_roll_of_36(rule, votes, fewest):
    roll = [Voter(f"m{n}", "music" if n % 3 else "games", works=n) for n in range(36)]
    assert compute_shortfall(parse_rule(rule), roll, votes) == (
        None if fewest is None else ApprovalShortfall(fewest, fewest)
    )


def test_a_rule_with_very_many_ways_is_told_roughly():
    """Seven times one of two conditions: 128 ways."""
    pair = {
        "kind": "any",
        "of": [{"kind": "count", "at_least": 3}, {"kind": "works_at_least", "at_least": 4}],
    }
    rule, roll = parse_rule({"kind": "all", "of": [pair] * 7}), [Voter(f"m{n}", "music") for n in range(5)]
    assert compute_shortfall(rule, roll, {}) == ApprovalShortfall(1, 5)
    assert compute_shortfall(rule, roll, {f"m{n}": VoteChoice.decline for n in range(3)}) is None


# --- boundaries -----------------------------------------------------------------------------------


@pytest.mark.parametrize("share", ["1/2", "1/3", "2/3", "3/4", "5/7", "33.3333%"])
def test_every_share_is_exact_at_its_boundary(share):
    """Of every roll up to 59: the least number that is enough, by whole numbers, and one less is not."""
    part = Fraction(share) if "/" in share else Fraction(333333, 1000000)
    for bound, size in product(("at_least", "more_than"), range(1, 60)):
        rule, roll = (
            parse_rule({"kind": "share", bound: share}),
            [Voter(f"m{n}", "music") for n in range(size)],
        )
        enough = (part * size).__floor__() + 1 if bound == "more_than" else (part * size).__ceil__()
        for n, reached in ((enough, True), (enough - 1, False)):
            votes = {f"m{i}": VoteChoice.approve for i in range(n)}
            assert evaluate_quorum(rule, roll, votes).reached is reached, (bound, size, n)


def test_thirds_by_weight_are_exact():
    """Weights 1, 1 and 4: the one of 4 is exactly two thirds, and no more than that."""
    roll = [Voter("m0", "music", 1), Voter("m1", "music", 1), Voter("m2", "music", 4)]
    heavy, light = {"m2": VoteChoice.approve}, {"m0": VoteChoice.approve, "m1": VoteChoice.approve}
    for bound, votes, reached in [
        ("at_least", heavy, True),
        ("more_than", heavy, False),
        ("at_least", light, False),
    ]:
        rule = parse_rule({"kind": "share", bound: "2/3", "by": "weight"})
        assert evaluate_quorum(rule, roll, votes).reached is reached
    assert evaluate_quorum(
        parse_rule({"kind": "share", "at_least": "1/3", "by": "weight"}), roll, light
    ).reached
