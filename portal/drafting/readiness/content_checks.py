"""Readiness checks that the text contains the elements of an effective letter."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.composition.brief import Tone
from portal.drafting.composition.clauses import ClausePurpose
from portal.drafting.readiness.context import (
    CheckContext,
    CheckedPassage,
    CheckResult,
    Severity,
    get_pattern,
    matches_pattern,
    normalize_for_matching,
)

MAX_RECOMMENDED_DEMANDS: Final = 6
"""The recommended maximum number of demands. With more, the addressee answers only the easiest."""
_MAX_REQUESTS: Final = 3
_LITIGATION_DEMANDS: Final = frozenset({"preserve-evidence", "delete-copies"})


def _warn_if_missing(
    context: CheckContext,
    code: str,
    sentence: LazyMessage,
    has: Callable[[tuple[CheckedPassage, ...], str], bool],
) -> Iterator[CheckResult]:
    """Yield a warning for the first language whose passages fail the test *has*."""
    for language in context.languages:
        if not has(context.get_passages(language), language):
            yield CheckResult(code, Severity.mind, sentence, "text", language=language)
            return


def check_sender(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that the letter names the association and says that it writes on behalf of others."""
    names = {normalize_for_matching(name) for name in reading.given.association.values()}

    def has(passages: tuple[CheckedPassage, ...], _language: str) -> bool:
        purposes = (ClausePurpose.summary, ClausePurpose.standing)
        candidates = [passage for passage in passages if any(map(passage.matches_purpose, purposes))]
        named = any(name in passage.text for passage in candidates for name in names)
        return named and any(matches_pattern("elements.sender", passage) for passage in candidates)

    sentence = msg("The letter does not state who is sending it and on whose behalf.")
    yield from _warn_if_missing(reading, "sender", sentence, has)


def check_categories(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that the members' fields of business are in the text or will be printed from the record."""
    if reading.brief.coalition.categories:
        return

    def has(passages: tuple[CheckedPassage, ...], language: str) -> bool:
        fields = re.split(
            r",|、|\band\b|および|及び|・", normalize_for_matching(reading.brief.fields[language])
        )
        fact_sections = _sections_with_exhibits(passages)
        text = " ".join(
            passage.text
            for passage in passages
            if passage.matches_purpose(ClausePurpose.standing) and passage.section.id not in fact_sections
        )
        return any(field.strip() in text for field in fields if field.strip())

    sentence = msg("The members’ industries are not stated.")
    yield from _warn_if_missing(reading, "categories", sentence, has)


def check_product(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that the letter names the product together with a date."""
    names = reading.brief.product.names

    def has(passages: tuple[CheckedPassage, ...], language: str) -> bool:
        return any(
            normalize_for_matching(names[language]) in passage.text
            and any(figure.kind == "date" for figure in passage.quantities)
            for passage in passages
            if passage.matches_purpose(ClausePurpose.trigger)
        )

    sentence = msg("The product name or release date is missing.")
    yield from _warn_if_missing(reading, "product", sentence, has)


def check_example(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that a paragraph cites an exhibit."""

    def has(passages: tuple[CheckedPassage, ...], _language: str) -> bool:
        return any(passage.exhibits for passage in passages if not passage.is_demand)

    yield from _warn_if_missing(
        reading, "example", msg("The letter does not include an observed fact supported by an exhibit."), has
    )


def check_law(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that the letter names the law and cites a provision for each jurisdiction in the brief."""
    for jurisdiction in reading.brief.jurisdictions:

        def has(
            passages: tuple[CheckedPassage, ...], _language: str, name: str = f"laws.{jurisdiction}"
        ) -> bool:
            candidates = [passage for passage in passages if passage.matches_purpose(ClausePurpose.law)]
            sections = {passage.section.id for passage in candidates if matches_pattern(name, passage)}
            return any(
                figure.kind == "article"
                for passage in candidates
                if passage.section.id in sections
                for figure in passage.quantities
            )

        sentence = msg("The letter does not cite any provision of %(law)s.", law=LAW_NAMES[jurisdiction])
        yield from _warn_if_missing(reading, "law", sentence, has)


LAW_NAMES: Final = {
    "jp": msg("Japanese law"),
    "eu": msg("EU law"),
    "uk": msg("UK law"),
    "us": msg("US law"),
}


def check_counter_arguments(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that the letter answers each counter-argument in the brief, or at least one if it lists none."""
    for wanted in reading.brief.frames or ("any",):

        def has(passages: tuple[CheckedPassage, ...], language: str, wanted: str = wanted) -> bool:
            fact_sections = _sections_with_exhibits(passages)
            name = f"frames.{wanted}" if get_pattern(f"frames.{wanted}", language) else "frames.any"
            return any(
                f"-frame-{wanted}" in f"{passage.source.id}-"
                or (wanted == "any" and passage.source.purpose is ClausePurpose.frame)
                if passage.source is not None
                else passage.section.id not in fact_sections and matches_pattern(name, passage)
                for passage in passages
                if not passage.is_demand
            )

        sentence = (
            msg("The recipient’s arguments are not addressed.")
            if wanted == "any"
            else msg(
                "The letter does not address this argument from the questionnaire: %(frame)s.", frame=wanted
            )
        )
        yield from _warn_if_missing(reading, "frame", sentence, has)


def _sections_with_exhibits(passages: tuple[CheckedPassage, ...]) -> set[str]:
    """Return the factual sections, which may quote the other side's arguments without answering them."""
    return {passage.section.id for passage in passages if passage.exhibits}


def check_talks_offer(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that the letter offers talks."""

    def has(passages: tuple[CheckedPassage, ...], _language: str) -> bool:
        return any(
            matches_pattern("elements.talks", passage)
            for passage in passages
            if passage.matches_purpose(ClausePurpose.talks)
        )

    yield from _warn_if_missing(
        reading, "talks", msg("The letter does not invite the recipient to negotiate."), has
    )


def check_demand_count(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that there are demands, but not too many, and that a request does not prepare a lawsuit."""
    count = len(reading.given.document.demands(reading.languages[0]))
    is_request = reading.brief.tone is Tone.request
    if not count:
        yield CheckResult("demands", Severity.mind, msg("The letter has no demands."), "text")
    elif count > (_MAX_REQUESTS if is_request else MAX_RECOMMENDED_DEMANDS):
        sentence = msg("The letter has %(n)s demands. Consider making fewer.", n=count)
        yield CheckResult("demands", Severity.mind, sentence, "text")
    for passage in reading.get_passages(reading.languages[0]):
        if is_request and passage.source and passage.source.id in _LITIGATION_DEMANDS:
            sentence = msg("This demand suggests legal action. Leave it out of a request letter.")
            yield passage.item("demands", Severity.mind, sentence)


def check_concrete_demands(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that each custom demand names an action and its object, without vague wording."""
    for passage in reading.passages:
        if not passage.is_demand or passage.source is not None:
            continue
        vague = get_pattern("vague", passage.language)
        match = vague.search(passage.text) if vague else None
        if match:
            sentence = msg("“%(words)s” is vague. Ask for a specific action.", words=match[0].strip())
            yield passage.item("concrete", Severity.mind, sentence)
        elif not matches_pattern("verbs", passage) or len(passage.text) < _MIN_DEMAND_LENGTH.get(
            passage.language, 0
        ):
            yield passage.item(
                "concrete",
                Severity.mind,
                msg("State what the recipient must do and what the demand applies to."),
            )


_MIN_DEMAND_LENGTH: Final = {"en": 20, "ja": 10}
"""Minimum length, in characters, of a demand that has a verb and an object."""
