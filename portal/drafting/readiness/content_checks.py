"""Does a letter have what makes it strong (DESIGN §1)? Looked for in the text itself. Pure."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.composition.clauses import Purpose
from portal.drafting.readiness.context import (
    CheckContext,
    CheckResult,
    Passage,
    Severity,
    folded,
    matches,
    pattern,
)

FEW: Final = 6
"""With more demands than that, a letter is answered on the easiest of them."""


def _lacking(
    reading: CheckContext, code: str, sentence: LazyMessage, has: Callable[[tuple[Passage, ...], str], bool]
) -> Iterator[CheckResult]:
    """An item for the first language whose passages do not have it."""
    for language in reading.languages:
        if not has(reading.of(language), language):
            yield CheckResult(code, Severity.mind, sentence, "text", language=language)
            return


def sender(reading: CheckContext) -> Iterator[CheckResult]:
    """The association by its name, and that it writes for others."""
    names = {folded(name) for name in reading.given.association.values()}

    def has(passages: tuple[Passage, ...], _language: str) -> bool:
        own = [one for one in passages if one.is_of(Purpose.standing)]
        named = any(name in one.text for one in own for name in names)
        return named and any(matches("elements.sender", one) for one in own)

    sentence = msg("The letter does not say who writes, and on whose behalf.")
    yield from _lacking(reading, "sender", sentence, has)


def categories(reading: CheckContext) -> Iterator[CheckResult]:
    """In which fields those work for whom the letter speaks: in the text, or printed from the record."""
    if reading.given.brief.coalition.categories:
        return

    def has(passages: tuple[Passage, ...], language: str) -> bool:
        fields = re.split(r",|、|\band\b|および|及び|・", folded(reading.given.brief.fields[language]))
        told = _sections_with_exhibits(passages)
        own = " ".join(
            one.text for one in passages if one.is_of(Purpose.standing) and one.section.id not in told
        )
        return any(field.strip() in own for field in fields if field.strip())

    sentence = msg("The letter does not say in which fields the members work.")
    yield from _lacking(reading, "categories", sentence, has)


def product(reading: CheckContext) -> Iterator[CheckResult]:
    """One product or release by its name, with its date."""
    names = reading.given.brief.product.names

    def has(passages: tuple[Passage, ...], language: str) -> bool:
        return any(
            folded(names[language]) in one.text and any(figure.kind == "date" for figure in one.figures)
            for one in passages
            if one.is_of(Purpose.trigger)
        )

    sentence = msg(
        "The letter does not name the product that is its reason together with the day of its release."
    )
    yield from _lacking(reading, "product", sentence, has)


def example(reading: CheckContext) -> Iterator[CheckResult]:
    """Something observed, with its exhibit."""

    def has(passages: tuple[Passage, ...], _language: str) -> bool:
        return any(one.exhibits for one in passages if not one.is_demand)

    yield from _lacking(reading, "example", msg("The letter has no observed example with its exhibit."), has)


def law(reading: CheckContext) -> Iterator[CheckResult]:
    """For each jurisdiction that is pleaded, its law by name and the number of a provision."""
    for jurisdiction in reading.given.brief.jurisdictions:

        def has(passages: tuple[Passage, ...], _language: str, name: str = f"laws.{jurisdiction}") -> bool:
            own = [one for one in passages if one.is_of(Purpose.law)]
            sections = {one.section.id for one in own if matches(name, one)}
            return any(
                figure.kind == "article"
                for one in own
                if one.section.id in sections
                for figure in one.figures
            )

        sentence = msg("The letter names no provision of the law it pleads: %(law)s.", law=LAWS[jurisdiction])
        yield from _lacking(reading, "law", sentence, has)


LAWS: Final = {
    "jp": msg("the law of Japan"),
    "eu": msg("the law of the European Union"),
    "uk": msg("the law of the United Kingdom"),
    "us": msg("the law of the United States"),
}


def frame(reading: CheckContext) -> Iterator[CheckResult]:
    """An answer to each argument of the other side that the brief names, and to one at least."""
    for wanted in reading.given.brief.frames or ("any",):

        def has(passages: tuple[Passage, ...], language: str, wanted: str = wanted) -> bool:
            shown = _sections_with_exhibits(passages)
            name = f"frames.{wanted}" if pattern(f"frames.{wanted}", language) else "frames.any"
            return any(
                f"-frame-{wanted}" in f"{one.source.id}-"
                or (wanted == "any" and one.source.purpose is Purpose.frame)
                if one.source is not None
                else one.section.id not in shown and matches(name, one)
                for one in passages
                if not one.is_demand
            )

        sentence = (
            msg("The letter answers none of the other side’s arguments.")
            if wanted == "any"
            else msg("The letter does not answer an argument that the brief names: %(frame)s.", frame=wanted)
        )
        yield from _lacking(reading, "frame", sentence, has)


def _sections_with_exhibits(passages: tuple[Passage, ...]) -> set[str]:
    """Where facts are told; what the other side said may be told there, but is not answered."""
    return {one.section.id for one in passages if one.exhibits}


def talks(reading: CheckContext) -> Iterator[CheckResult]:
    """An open door."""

    def has(passages: tuple[Passage, ...], _language: str) -> bool:
        return any(matches("elements.talks", one) for one in passages if one.is_of(Purpose.talks))

    yield from _lacking(reading, "talks", msg("The letter offers no talks."), has)


def demands(reading: CheckContext) -> Iterator[CheckResult]:
    """Some, and few; their numbers are the document's own rule."""
    count = len(reading.given.document.demands(reading.languages[0]))
    if not count:
        yield CheckResult("demands", Severity.stop, msg("The letter demands nothing."), "text")
    elif count > FEW:
        sentence = msg(
            "The letter has %(n)s demands; the fewer there are, the harder it is to pass one over.", n=count
        )
        yield CheckResult("demands", Severity.mind, sentence, "text")


def concrete(reading: CheckContext) -> Iterator[CheckResult]:
    """Each demand says what is to be done, to what, without leaving its end open."""
    for one in reading.passages:
        if not one.is_demand or one.source is not None:
            continue
        vague = pattern("vague", one.language)
        found = vague.search(one.text) if vague else None
        if found:
            sentence = msg("“%(words)s” leaves open what is asked for; say it.", words=found[0].strip())
            yield one.item("concrete", Severity.mind, sentence)
        elif not matches("verbs", one) or len(one.text) < _SHORTEST.get(one.language, 0):
            yield one.item("concrete", Severity.mind, msg("Say what is to be done, and to what."))


_SHORTEST: Final = {"en": 20, "ja": 10}
"""Characters of a demand that has a verb and an object."""
