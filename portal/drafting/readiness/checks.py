"""The readiness check of a letter's text: is it complete, covered, and safe to put to the vote? Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from portal.core.i18n.messages import Sentence, say
from portal.drafting.readiness import consistency_checks, content_checks
from portal.drafting.readiness.context import Given, Item, Reading, Standing

__all__ = ["CHECKS", "Given", "Item", "Standing", "check", "may_open"]

Look = Callable[[Reading], Iterator[Item]]

CHECKS: Final[tuple[tuple[str, Sentence, Look], ...]] = (
    ("sender", say("It says who writes, and on whose behalf."), content_checks.sender),
    ("categories", say("It says in which fields the members work."), content_checks.categories),
    ("flagships", say("Those to be named early on take part."), consistency_checks.flagships),
    ("product", say("It names one product and the day of its release."), content_checks.product),
    ("example", say("It has an observed example with its exhibit."), content_checks.example),
    ("law", say("It pleads provisions of a named law."), content_checks.law),
    ("frame", say("It answers the other side’s arguments."), content_checks.frame),
    ("demands", say("Its demands are numbered and few."), content_checks.demands),
    ("concrete", say("Each demand says what is to be done."), content_checks.concrete),
    ("talks", say("It offers talks."), content_checks.talks),
    ("facts", say("Each fact has an exhibit, or is stated as a belief."), consistency_checks.facts),
    ("exhibits", say("All exhibits that it names are there."), consistency_checks.exhibits),
    ("slots", say("Nothing is left to be filled in."), consistency_checks.slots),
    ("languages", say("Its languages have the same parts."), consistency_checks.languages),
    (
        "numbers",
        say("Dates, articles and amounts are the same in its languages."),
        consistency_checks.numbers,
    ),
    ("clauses", say("All its clauses are verified or released."), consistency_checks.clauses),
    ("hedges", say("Where the law is contested, it says so."), consistency_checks.hedges),
    ("deadlines", say("Its demands are due on working days after it is sent."), consistency_checks.deadlines),
    ("admits", say("It admits and waives nothing."), consistency_checks.admitted),
    (
        "competition",
        say("Nothing in it waits for counsel because of competition law."),
        consistency_checks.competition,
    ),
)
"""Code, what is said when all is well, and what looks."""


def check(given: Given) -> tuple[Item, ...]:
    """Everything that was looked at, in the order of `CHECKS`: what is to be mended, or that it is good."""
    reading = Reading(given)
    items: list[Item] = []
    for code, good, look in CHECKS:
        items += tuple(_once(look(reading))) or (Item(code, Standing.good, good),)
    return tuple(items)


def _once(items: Iterable[Item]) -> Iterator[Item]:
    """What is wrong with one passage in all languages is said once."""
    said = set()
    for item in items:
        key = (item.code, str(item.sentence), item.language)
        if key not in said:
            said.add(key)
            yield item


def may_open(items: Iterable[Item]) -> bool:
    """Whether nothing stops the round."""
    return all(item.standing is not Standing.stop for item in items)
