"""Generate random quorum rules, rolls and votes for high-volume tests."""

import random
from typing import Any

from portal.signoffs.quorum.evaluation import VoteChoice, Voter, parse_rule

CATEGORIES = ("animation", "music", "games")


def generate_leaf_condition(chance: random.Random) -> dict[str, Any]:
    """Return a random condition that is not a group."""
    kind = chance.choice(
        ["count", "share", "share", "category_at_least", "must_include", "declines_at_most", "works_at_least"]
    )
    if kind == "share":
        bound = chance.choice(["at_least", "more_than"])
        below = chance.choice([2, 3, 3, 4, 7, 10])
        above = chance.randint(1, below if bound == "at_least" else below - 1)
        return {
            "kind": kind,
            bound: f"{above}/{below}",
            "of": chance.choice(["roll", "answered"]),
            "by": chance.choice(["members", "weight"]),
        }
    if kind == "category_at_least":
        return {"kind": kind, "category": chance.choice(CATEGORIES), "at_least": chance.randint(1, 3)}
    if kind == "must_include":
        return {"kind": kind, "members": [f"m{chance.randint(0, 8)}" for _ in range(chance.randint(1, 3))]}
    if kind == "declines_at_most":
        return {"kind": kind, "at_most": chance.randint(0, 3)}
    return {"kind": kind, "at_least": chance.randint(1, 900 if kind == "works_at_least" else 9)}


def generate_condition(chance: random.Random, depth: int = 1) -> dict[str, Any]:
    """Return a random condition, nested up to the maximum depth."""
    if depth == 4 or chance.random() < 0.5:
        return generate_leaf_condition(chance)
    parts = [generate_condition(chance, depth + 1) for _ in range(chance.randint(1, 3))]
    return {"kind": chance.choice(["all", "any"]), "of": parts}


def generate_rule(chance: random.Random) -> dict[str, Any]:
    """Return a random parsed rule."""
    return parse_rule({
        "condition": generate_condition(chance), "abstentions": chance.choice(["ignored", "against"]),
        "reservations": chance.choice(["count", "hold"]),
    })  # fmt: skip


def generate_roll(chance: random.Random, most: int = 9) -> tuple[Voter, ...]:
    """Return a roll of up to *most* members. Weights and numbers of works may be 0."""
    return tuple(
        Voter(f"m{n}", chance.choice(CATEGORIES), chance.randint(0, 4), chance.randint(0, 300))
        for n in range(chance.randint(0, most))
    )


def generate_votes(chance: random.Random, voters: tuple[Voter, ...]) -> dict[str, VoteChoice]:
    """Return random votes for some of *voters*."""
    voices = [*VoteChoice, None, VoteChoice.approve]
    return {voter.member_id: voice for voter in voters if (voice := chance.choice(voices)) is not None}
