"""Is what a letter says covered, the same in its languages, and safe to say? Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from functools import lru_cache
from typing import Final

import holidays

from portal.core.i18n.dates import locale_of, on
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.antitrust.screening import MEANINGS, touched
from portal.drafting.composition.clauses import usable
from portal.drafting.readiness.context import (
    CheckContext,
    CheckResult,
    Given,
    Passage,
    Severity,
    admissions,
    folded,
    line_item,
    matches,
    pattern,
)

# --- facts ----------------------------------------------------------------------------------------


def facts(reading: CheckContext) -> Iterator[CheckResult]:
    """Where facts are told, each paragraph in own words has an exhibit or says that it is believed."""
    for language in reading.languages:
        passages = [one for one in reading.of(language) if not one.is_demand]
        shown = {one.place for one in passages if one.exhibits}
        told = {section for section, _ in shown} | {"facts"}
        for one in passages:
            if (
                one.source is None
                and one.section.id in told
                and one.place not in shown
                and not matches("belief", one)
            ):
                sentence = msg("Name the exhibit that shows this, or say that the members believe it.")
                yield one.item("facts", Severity.mind, sentence)


def exhibits(reading: CheckContext) -> Iterator[CheckResult]:
    """Every exhibit that the text names is there."""
    for one in reading.passages:
        for number in sorted(one.exhibits - reading.given.exhibits):
            sentence = msg("The campaign has no exhibit %(n)s.", n=number)
            yield one.item("exhibits", Severity.stop, sentence, "exhibits")


def slots(reading: CheckContext) -> Iterator[CheckResult]:
    """Nothing is still to be filled in."""
    empty = pattern("slots", "any")
    assert empty is not None
    for line in reading.lines:
        if found := empty.search(folded(line[1])):
            yield line_item("slots", Severity.stop, _open(found), line)
    for one in reading.passages:
        if found := empty.search(one.text):
            yield one.item("slots", Severity.stop, _open(found))


def _open(found: re.Match[str]) -> LazyMessage:
    return msg("“%(words)s” is still to be filled in.", words=found[0])


# --- languages ------------------------------------------------------------------------------------


def languages(reading: CheckContext) -> Iterator[CheckResult]:
    """All languages that the brief asks for, with the same parts, and none of them left untranslated."""
    document = reading.given.document
    first, *others = reading.languages
    for language in reading.given.brief.languages:
        if language not in document.languages:
            yield CheckResult(
                "languages",
                Severity.stop,
                msg("The letter lacks a language that the brief asks for."),
                "text",
                None,
                language,
            )
    model = {one.place: one for one in reading.of(first)}
    for language in others:
        here = {one.place: one for one in reading.of(language)}
        for place in dict.fromkeys([*model, *here]):
            there, ours = model.get(place), here.get(place)
            if there is None or ours is None:
                only = there or ours
                assert only is not None
                yield only.item(
                    "languages", Severity.stop, msg("This passage stands in one of the languages only.")
                )
            elif _shape(there) != _shape(ours):
                sentence = msg("The number or the deadline is another one in the other language.")
                yield ours.item("languages", Severity.stop, sentence)
            elif there.text == ours.text or not _is_written_in(language, ours.text):
                yield ours.item("languages", Severity.stop, msg("This passage is not translated."))


def _shape(one: Passage) -> tuple[object, ...]:
    return one.block.kind, one.block.number, one.block.deadline


def _is_written_in(language: str, text: str) -> bool:
    """Whether a Japanese text has Japanese letters, and an English one mostly others."""
    kana = len(re.findall("[\u3041-\u30ff]", text))
    if language.partition("-")[0] == "ja":
        return kana > 0
    return language.partition("-")[0] != "en" or kana * 4 < len(text)


def numbers(reading: CheckContext) -> Iterator[CheckResult]:
    """Dates, articles, exhibits, amounts and periods of a section are the same in every language."""
    said = {
        (language, section.id): {
            figure.key
            for one in reading.of(language)
            if one.section.id == section.id
            for figure in one.figures
        }
        for language in reading.languages
        for section in reading.given.document.sections[language]
    }
    places = [{one.place for one in reading.of(language)} for language in reading.languages]
    for one in reading.passages:
        if not all(one.place in some for some in places):
            continue  # `languages` says so
        others = [
            said[language, one.section.id]
            for language in reading.languages
            if language != one.language and (language, one.section.id) in said
        ]
        for figure in one.figures:
            if any(figure.key not in other for other in others):
                sentence = msg("“%(words)s” does not stand in the other language.", words=figure.written)
                yield one.item("numbers", Severity.stop, sentence)


# --- clauses --------------------------------------------------------------------------------------


def clauses(reading: CheckContext) -> Iterator[CheckResult]:
    """No passage is from a clause that nobody has verified or released."""
    for one in reading.of(reading.languages[0]):
        wrong = None if one.source is None else usable(one.source, reading.given.today)
        if wrong is not None:
            yield one.item("clauses", Severity.stop, wrong, "clauses")


def hedges(reading: CheckContext) -> Iterator[CheckResult]:
    """Where the law is contested, the words that say so are still there."""
    for one in reading.passages:
        for words in one.source.keep.get(one.language, ()) if one.source else ():
            if folded(words) not in one.text:
                sentence = msg(
                    "“%(words)s” was taken out; without it the letter says more than the law does.",
                    words=words,
                )
                yield one.item("hedges", Severity.mind, sentence)


# --- deadlines ------------------------------------------------------------------------------------


def deadlines(reading: CheckContext) -> Iterator[CheckResult]:
    """A demand is due after the letter can be sent, on a day on which the addressee works."""
    given = reading.given
    for one in reading.of(reading.languages[0]):
        day = one.block.deadline
        if day is None:
            continue
        if day <= given.today:
            sentence = msg("It is due on %(day)s, before the letter can be sent.", day=on(day))
            yield one.item("deadlines", Severity.stop, sentence)
        elif given.due is not None and day <= given.due:
            sentence = msg("It is due on %(day)s, before the vote ends.", day=on(day))
            yield one.item("deadlines", Severity.mind, sentence)
        elif not is_working_day(day, given.country):
            sentence = msg("It is due on %(day)s, when the addressee does not work.", day=on(day))
            yield one.item("deadlines", Severity.mind, sentence)


def is_working_day(day: date, country: str) -> bool:
    """Whether people work on *day* in *country* (ISO 3166-1); where it is unknown, from Monday to Friday."""
    if country not in _countries():
        return day.weekday() < SATURDAY
    return bool(holidays.country_holidays(country, years=day.year).is_working_day(day))


SATURDAY: Final = 5


@lru_cache(maxsize=1)
def _countries() -> frozenset[str]:
    return frozenset(holidays.list_supported_countries(include_aliases=False))


def country_of(address: Mapping[str, Sequence[str]]) -> str:
    """The country that an address (lines by language) names in one of its last lines; "" if it names none.

    A Japanese address with a postal code needs none to be in Japan.
    """
    for language, lines in address.items():
        for line in reversed(lines[-2:]):
            if found := _names_of_countries(language).get(folded(line).rstrip(".")):
                return found
    return "JP" if any("〒" in line for lines in address.values() for line in lines) else ""


@lru_cache(maxsize=16)
def _names_of_countries(language: str) -> Mapping[str, str]:
    names = {folded(name): code for code, name in locale_of(language).territories.items() if len(code) == 2}
    return names | _USUAL


_USUAL: Final = {
    "usa": "US",
    "u.s.a": "US",
    "united states of america": "US",
    "米国": "US",
    "アメリカ": "US",
    "uk": "GB",
    "u.k": "GB",
    "england": "GB",
    "scotland": "GB",
    "英国": "GB",
    "the netherlands": "NL",
    "日本国": "JP",
}


# --- what must not be said ------------------------------------------------------------------------


def admitted(reading: CheckContext) -> Iterator[CheckResult]:
    """Words that admit or waive something, and those by which a letter could not be shown to a court."""
    for entry in admissions():
        for line in reading.lines:
            if found := entry.pattern.search(folded(line[1])):
                yield line_item("admits", entry.standing, _risky(found), line)
        for one in reading.passages:
            if found := entry.pattern.search(one.text):
                yield one.item("admits", entry.standing, _risky(found))


def _risky(found: re.Match[str]) -> LazyMessage:
    return msg("“%(words)s” can be read as giving something up; have it looked at.", words=found[0])


def competition(reading: CheckContext) -> Iterator[CheckResult]:
    """Words that could touch competition law have been cleared by counsel."""
    given = reading.given
    for line in reading.lines:
        if sentence := _not_clear(line[1], line[0], given):
            yield line_item("competition", Severity.stop, sentence, line, _whose_turn(line[1], given))
    for one in reading.passages:
        if sentence := _not_clear(one.block.text, one.language, given):
            yield one.item("competition", Severity.stop, sentence, _whose_turn(one.block.text, given))


def _whose_turn(text: str, given: Given) -> str:
    """Where it goes on: counsel is to be asked, has been asked, or wants other words."""
    if text in given.refused:
        return "text"
    return "wording" if text in given.asked else "counsel"


def _not_clear(text: str, language: str, given: Given) -> LazyMessage | None:
    """Why *text* may not be put to the vote; None where it may."""
    found = touched(text, language)
    if not found or text in given.cleared:
        return None
    if text in given.refused:
        return msg("Counsel refused these words: %(reason)s", reason=given.refused[text])
    meaning = MEANINGS[found[0].concerns[0]]
    if text in given.asked:
        return msg("This could be read as %(meaning)s; it waits for counsel.", meaning=meaning)
    return msg("This could be read as %(meaning)s; counsel has to clear it.", meaning=meaning)


def flagships(reading: CheckContext) -> Iterator[CheckResult]:
    """Members that are to be named early on take part."""
    chosen = reading.given.brief.coalition.flagships
    if not chosen:
        sentence = msg("No well-known member or work is highlighted; a letter with such names is read first.")
        yield CheckResult("flagships", Severity.mind, sentence, "brief")
    joined = {folded(name) for names in reading.given.members for name in names.values()}
    for one in chosen:
        if folded(one.member) not in joined:
            sentence = msg("%(name)s is to be named early on but does not take part.", name=one.member)
            yield CheckResult("flagships", Severity.mind, sentence, "brief")
