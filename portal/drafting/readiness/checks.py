"""Run the checks that a letter's text is complete, substantiated and safe to put to a vote."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.readiness import consistency_checks, content_checks
from portal.drafting.readiness.context import CheckContext, CheckResult, Given, Severity

__all__ = ["CHECKS", "CheckResult", "Given", "Severity", "check", "may_open"]

Look = Callable[[CheckContext], Iterator[CheckResult]]

CHECKS: Final[tuple[tuple[str, LazyMessage, Look], ...]] = (
    ("sender", msg("It says who writes, and on whose behalf."), content_checks.sender),
    ("categories", msg("It says in which fields the members work."), content_checks.categories),
    ("flagships", msg("Those to be named early on take part."), consistency_checks.flagships),
    ("product", msg("It names one product and the day of its release."), content_checks.product),
    ("example", msg("It has an observed example with its exhibit."), content_checks.example),
    ("law", msg("It pleads provisions of a named law."), content_checks.law),
    ("frame", msg("It answers the other side’s arguments."), content_checks.frame),
    ("demands", msg("Its demands are numbered and few."), content_checks.demands),
    ("concrete", msg("Each demand says what is to be done."), content_checks.concrete),
    ("talks", msg("It offers talks."), content_checks.talks),
    ("facts", msg("Each fact has an exhibit, or is stated as a belief."), consistency_checks.facts),
    ("exhibits", msg("All exhibits that it names are there."), consistency_checks.exhibits),
    ("slots", msg("Nothing is left to be filled in."), consistency_checks.slots),
    ("languages", msg("Its languages have the same parts."), consistency_checks.languages),
    (
        "numbers",
        msg("Dates, articles and amounts are the same in its languages."),
        consistency_checks.numbers,
    ),
    ("clauses", msg("All its clauses are verified or released."), consistency_checks.clauses),
    ("hedges", msg("Where the law is contested, it says so."), consistency_checks.hedges),
    ("deadlines", msg("Its demands are due on working days after it is sent."), consistency_checks.deadlines),
    ("admits", msg("It admits and waives nothing."), consistency_checks.admitted),
    (
        "competition",
        msg("Nothing in it waits for counsel because of competition law."),
        consistency_checks.competition,
    ),
)
"""Each check's code, success message and function."""


def check(given: Given) -> tuple[CheckResult, ...]:
    """Run `CHECKS` in order. Each contributes its problems, or a single success result."""
    context = CheckContext(given)
    items: list[CheckResult] = []
    for code, success_message, run_check in CHECKS:
        items += tuple(_once(run_check(context))) or (CheckResult(code, Severity.good, success_message),)
    return tuple(items)


def _once(items: Iterable[CheckResult]) -> Iterator[CheckResult]:
    """Drop duplicate results that have the same code, message and language."""
    seen_keys = set()
    for item in items:
        key = (item.code, str(item.sentence), item.language)
        if key not in seen_keys:
            seen_keys.add(key)
            yield item


def may_open(items: Iterable[CheckResult]) -> bool:
    """Return True if no result prevents the round from opening."""
    return all(item.standing is not Severity.stop for item in items)
