"""Generate random quorum rules, rolls and votes, for Hypothesis and for high-volume tests."""

import random
from typing import Any

from hypothesis import strategies as st

from portal.signoffs.quorum.evaluation import VoteChoice, Voter
from portal.signoffs.quorum.rules import parse_rule

CATEGORIES = ("animation", "music", "games")
PERCENTAGES = ("66.6%", "50 %")
SHARES = st.sampled_from(["1/2", "2/3", "3/4", "1/3", "1/7", "5/6", "1", *PERCENTAGES])


def generate_leaf_condition(rng: random.Random) -> dict[str, Any]:
    """Return a random condition that is not a group."""
    kind = rng.choice(
        ["count", "share", "share", "category_at_least", "must_include", "declines_at_most", "works_at_least"]
    )
    if kind == "share":
        bound = rng.choice(["at_least", "more_than"])
        denominator = rng.choice([2, 3, 3, 4, 7, 10])
        numerator = rng.randint(1, denominator if bound == "at_least" else denominator - 1)
        return {
            "kind": kind,
            bound: rng.choice(PERCENTAGES) if rng.random() < 0.2 else f"{numerator}/{denominator}",
            "of": rng.choice(["roll", "answered"]),
            "by": rng.choice(["members", "weight"]),
        }
    if kind == "category_at_least":
        return {"kind": kind, "category": rng.choice(CATEGORIES), "at_least": rng.randint(1, 3)}
    if kind == "must_include":
        return {"kind": kind, "members": [f"m{rng.randint(0, 8)}" for _ in range(rng.randint(1, 3))]}
    if kind == "declines_at_most":
        return {"kind": kind, "at_most": rng.randint(0, 3)}
    return {"kind": kind, "at_least": rng.randint(1, 900 if kind == "works_at_least" else 9)}


def generate_condition(rng: random.Random, depth: int = 1) -> dict[str, Any]:
    """Return a random condition, nested up to the maximum depth."""
    if depth == 4 or rng.random() < 0.5:
        return generate_leaf_condition(rng)
    parts = [generate_condition(rng, depth + 1) for _ in range(rng.randint(1, 3))]
    return {"kind": rng.choice(["all", "any"]), "of": parts}


def generate_rule(rng: random.Random) -> dict[str, Any]:
    """Return a random parsed rule."""
    return parse_rule(
        {
            "condition": generate_condition(rng),
            "abstentions": rng.choice(["ignored", "against"]),
            "reservations": rng.choice(["count", "hold"]),
        }
    )


RULES = st.randoms(use_true_random=False).map(generate_rule)


def generate_roll(rng: random.Random, max_size: int = 9) -> tuple[Voter, ...]:
    """Return a roll of up to *max_size* members. Weights and numbers of works may be 0."""
    return tuple(
        Voter(
            member_id=f"m{n}",
            category=rng.choice(CATEGORIES),
            weight=rng.randint(0, 4),
            works=rng.randint(0, 300),
        )
        for n in range(rng.randint(0, max_size))
    )


def generate_votes(rng: random.Random, voters: tuple[Voter, ...]) -> dict[str, VoteChoice]:
    """Return random votes for some of *voters*."""
    choices = [*VoteChoice, None, VoteChoice.approve]
    return {voter.member_id: choice for voter in voters if (choice := rng.choice(choices)) is not None}
