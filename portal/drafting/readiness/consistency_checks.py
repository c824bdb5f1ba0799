"""Readiness checks that the text is substantiated, consistent between languages and legally safe."""

import re
import unicodedata
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from functools import lru_cache
from itertools import pairwise
from typing import Any, Final

lazy import holidays
lazy from holidays.registry import COUNTRIES

from portal.core.i18n.dates import get_babel_locale, lazy_date
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.letter.annexes import ANNEX_NAMES, AnnexKind
from portal.document.document import BlockKind
from portal.document.inline import to_plain_text
from portal.drafting.antitrust.screening import CONCERN_LABELS, screen_text
from portal.drafting.composition.clauses import check_clause_usable
from portal.drafting.readiness.context import (
    CheckContext,
    CheckedPassage,
    CheckResult,
    ReadinessInput,
    Severity,
    get_pattern,
    list_admission_patterns,
    make_heading_result,
    matches_pattern,
    normalize_for_matching,
)
from portal.drafting.tracked_requests import map_passed_deadlines

_MAX_NAME_LENGTH: Final = 12
"""A passage this short may be a name or a formula, which is the same in every language."""
_FACT_KINDS: Final = frozenset({BlockKind.paragraph, BlockKind.item, BlockKind.quote, BlockKind.cell})
"""The blocks that may state a fact."""

# --- Facts ---


def check_facts(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that each custom paragraph in a factual section cites an exhibit or is stated as a belief."""
    for language in reading.languages:
        passages = [passage for passage in reading.get_passages(language) if not passage.is_demand]
        citing_locations = {passage.location for passage in passages if passage.exhibits}
        fact_sections = {section for section, _ in citing_locations} | {"facts"}
        lead_ins = {
            passage.location
            for passage, following in pairwise(passages)
            if passage.text.endswith(":")
            or (passage.block.kind, following.block.kind) == (BlockKind.paragraph, BlockKind.item)
        }
        for passage in passages:
            if (
                passage.source is None
                and passage.location not in lead_ins
                and passage.block.kind in _FACT_KINDS
                and passage.section.id in fact_sections
                and passage.location not in citing_locations
                and not matches_pattern("belief", passage)
            ):
                message = msg("Cite an exhibit for this fact, or state it as the members’ belief.")
                yield passage.item("facts", Severity.mind, message)


def check_exhibits(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that every cited exhibit exists."""
    for passage in reading.passages:
        for number in sorted(passage.exhibits - reading.given.exhibits):
            message = msg("The letter has no exhibit %(n)s.", n=number)
            yield passage.item("exhibits", Severity.mind, message, "exhibits")


def check_placeholders(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that no placeholder is left unfilled, in the text or in the recipient's address."""
    slots, brackets = get_pattern("slots", "any"), get_pattern("brackets", "any")
    assert slots is not None
    assert brackets is not None
    pattern = re.compile(f"{slots.pattern}|{brackets.pattern}")
    for line in reading.given.address_lines:
        if match := pattern.search(normalize_for_matching(line)):
            where = msg("“%(text)s”", text=line)
            yield CheckResult("slots", Severity.mind, _describe_placeholder(match), "addressee", where=where)
    yield from _warn_about_matches(reading, "slots", pattern, _describe_placeholder)


def _warn_about_matches(
    context: CheckContext,
    code: str,
    pattern: re.Pattern[str],
    describe: Callable[[re.Match[str]], LazyMessage],
) -> Iterator[CheckResult]:
    """Yield a warning for the subject and each heading and passage in which *pattern* occurs."""
    for line in context.lines:
        if match := pattern.search(normalize_for_matching(line[1])):
            yield make_heading_result(code, Severity.mind, describe(match), line)
    for passage in context.passages:
        if match := pattern.search(passage.text):
            yield passage.item(code, Severity.mind, describe(match))


def _describe_placeholder(match: re.Match[str]) -> LazyMessage:
    return msg("Fill in the placeholder “%(words)s”.", words=match[0])


# --- Languages ---


def check_translations(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that each translation is in its language and has the same demands as the prevailing text.

    A translation need not match paragraph by paragraph.
    """
    document = reading.given.document
    original = reading.get_passages(document.prevails)
    texts = {passage.text for passage in original}
    deadlines = [passage.block.deadline for passage in original if passage.is_demand]
    for language in reading.languages if len(reading.languages) > 1 else ():
        demands = [passage for passage in reading.get_passages(language) if passage.is_demand]
        if len(demands) != len(deadlines):
            message = msg("The number of demands differs between languages.")
            yield CheckResult("languages", Severity.mind, message, "text", where=None, language=language)
        for passage, deadline in zip(demands, deadlines, strict=False):
            if passage.block.deadline != deadline:
                yield passage.item("languages", Severity.mind, msg("The deadline differs between languages."))
        for passage in reading.get_passages(language):
            is_copy = language != document.prevails and passage.text in texts
            is_prose = (
                passage.block.kind in {BlockKind.paragraph, BlockKind.demand}
                and len(passage.text) > _MAX_NAME_LENGTH
            )
            if is_prose and (is_copy or not _is_written_in(language, passage.text)):
                yield passage.item("languages", Severity.mind, msg("This paragraph has not been translated."))


def _is_written_in(language: str, text: str) -> bool:
    """Return False for Japanese text without kana, or for English text that is at least a quarter kana."""
    kana = len(re.findall("[\u3041-\u30ff]", text))
    if language.partition("-")[0] == "ja":
        return kana > 0
    return language.partition("-")[0] != "en" or kana * 4 < len(text)


def check_quantities(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that dates, articles, exhibits, amounts and periods agree between English and Japanese.

    They are compared within a section if both languages have the same sections, and otherwise in the whole
    text.
    """
    languages = [code for code in reading.languages if code.partition("-")[0] in {"en", "ja"}]
    outlines = {tuple(section.id for section in reading.given.document.sections[code]) for code in languages}
    passages = [
        (passage.section.id if len(outlines) == 1 else "", passage)
        for passage in reading.passages
        if passage.language in languages
    ]
    quantity_keys = {
        (scope, passage.language, quantity.key)
        for scope, passage in passages
        for quantity in passage.quantities
    }
    for scope, passage in passages:
        for quantity in passage.quantities:
            if any((scope, language, quantity.key) not in quantity_keys for language in languages):
                message = msg(
                    "The text in the other language has no equivalent of “%(words)s”.", words=quantity.written
                )
                yield passage.item("numbers", Severity.mind, message)


# --- Clauses ---


def check_source_clauses(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that letters may use every source clause today."""
    for passage in reading.get_passages(reading.languages[0]):
        reason = None if passage.source is None else check_clause_usable(passage.source, reading.given.today)
        if reason is not None:
            yield passage.item("clauses", Severity.mind, reason, "clauses")


def check_hedges(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that the qualifying words for contested points of law have not been removed."""
    for passage in reading.passages:
        for phrase in passage.source.keep.get(passage.language, ()) if passage.source else ():
            if normalize_for_matching(phrase) not in passage.text:
                message = msg(
                    "The template’s qualifying phrase “%(words)s” has been changed or removed.",
                    words=phrase,
                )
                yield passage.item("hedges", Severity.mind, message)


# --- Deadlines ---


def check_deadlines(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that each deadline is after the letter can be sent, and on a working day for the addressee."""
    inputs = reading.given
    passed = map_passed_deadlines(inputs.document, reading.languages[0], inputs.today)
    for passage in reading.get_passages(reading.languages[0]):
        day = passage.block.deadline or passed.get(passage.block)
        if day is None:
            continue
        if day <= inputs.today:
            message = msg(
                "The deadline (%(day)s) falls before the earliest date on which the letter can be sent.",
                day=lazy_date(day),
            )
            yield passage.item("deadlines", Severity.mind, message)
        elif inputs.due is not None and day <= inputs.due:
            message = msg("The deadline (%(day)s) falls before signing closes.", day=lazy_date(day))
            yield passage.item("deadlines", Severity.mind, message)
        elif inputs.has_recipient and not is_working_day(day, inputs.country):
            message = msg(
                "The deadline (%(day)s) is not a working day for the recipient.", day=lazy_date(day)
            )
            yield passage.item("deadlines", Severity.mind, message)


def is_working_day(day: date, country: str) -> bool:
    """Return True if *day* is a working day in *country* (ISO 3166-1), or Monday to Friday if unknown."""
    if country not in _list_holiday_countries():
        return day.weekday() < SATURDAY
    calendar = holidays.country_holidays(country, years=day.year, **_OFFICE_HOLIDAYS.get(country, {}))
    return bool(calendar.is_working_day(day))


SATURDAY: Final = 5
# These countries' national calendars omit days on which most offices close.
_OFFICE_HOLIDAYS: Final[Mapping[str, Mapping[str, Any]]] = {
    "CA": {"categories": ("public", "government")},
    "GB": {"subdiv": "ENG"},
    "JP": {"categories": ("public", "bank")},
}


@lru_cache(maxsize=1)
def _list_holiday_countries() -> frozenset[str]:
    # `holidays.list_supported_countries` would import and instantiate the calendar of every country.
    return frozenset(names[1] for names in COUNTRIES.values())


def detect_country(address: Mapping[str, Sequence[str]]) -> str:
    """Return the code of the country in the last two lines of an address (lines by language), or "".

    An address with a Japanese postal mark (〒) defaults to Japan.
    """
    for language, lines in address.items():
        for line in reversed(lines[-2:]):
            if country := _load_country_names(language).get(normalize_for_matching(line).rstrip(".")):
                return country
    return "JP" if any("〒" in line for lines in address.values() for line in lines) else ""


@lru_cache(maxsize=16)
def _load_country_names(language: str) -> Mapping[str, str]:
    names = {
        normalize_for_matching(name): code
        for code, name in get_babel_locale(language).territories.items()
        if len(code) == 2
    }
    return names | _COUNTRY_ALIASES


_COUNTRY_ALIASES: Final = {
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


# --- Risky wording ---


def check_admissions(reading: CheckContext) -> Iterator[CheckResult]:
    """Check for admissions, waivers, and wording that would keep the letter from being shown in court."""
    for entry in list_admission_patterns():
        yield from _warn_about_matches(reading, "admits", entry.pattern, _describe_admission)


def _describe_admission(match: re.Match[str]) -> LazyMessage:
    return msg("“%(words)s” could be read as an admission or waiver. Check with counsel.", words=match[0])


def check_competition_law(reading: CheckContext) -> Iterator[CheckResult]:
    """Warn about passages that are flagged under competition law and not cleared by counsel."""
    inputs = reading.given
    for line in reading.lines:
        if message := _describe_hold(line[1], line[0], inputs):
            yield make_heading_result(
                "competition",
                _get_hold_severity(line[1], inputs),
                message,
                line,
                _get_fix_target(line[1], inputs),
            )
    for passage in reading.passages:
        if message := _describe_hold(passage.block.text, passage.language, inputs):
            yield passage.item(
                "competition",
                _get_hold_severity(passage.block.text, inputs),
                message,
                _get_fix_target(passage.block.text, inputs),
            )


def _get_fix_target(text: str, inputs: ReadinessInput) -> str:
    """Return the ``fix`` for flagged text: rewrite it if refused, wait if pending, otherwise ask counsel."""
    if text in inputs.refused:
        return "text"
    return "wording" if text in inputs.asked else "counsel"


def _get_hold_severity(text: str, inputs: ReadinessInput) -> Severity:
    """Return ``stop`` if staff referred the text to counsel or counsel refused it, otherwise ``mind``."""
    return Severity.stop if text in inputs.asked or text in inputs.refused else Severity.mind


def _describe_hold(text: str, language: str, inputs: ReadinessInput) -> LazyMessage | None:
    """Return the concern about *text* under competition law, or None."""
    if text in inputs.refused:
        return msg("This wording was rejected: %(reason)s", reason=inputs.refused[text])
    findings = screen_text(text, language)
    if not findings or text in inputs.cleared:  # Another release's patterns may have flagged it.
        return msg("This wording is awaiting review.") if text in inputs.asked else None
    first = findings[0]
    values = {"words": text[first.start : first.end], "meaning": CONCERN_LABELS[first.concerns[0]]}
    if text in inputs.asked:
        return msg("“%(words)s” could be read as %(meaning)s. It is awaiting review.", **values)
    return msg("“%(words)s” could be read as %(meaning)s. Consider checking with counsel.", **values)


# --- Annexes, whose letters depend on what is attached when the letter is sent ---


_ANNEX_KINDS: Final[dict[str, AnnexKind]] = {
    name.lower(): kind for kind in ("exhibits", "schedule") for name in ANNEX_NAMES[kind].values()
}
# The letters stop at H: "Annex I", "Annex V" and "Annex X" are Roman numerals of other documents.
_ANNEX_REFERENCE: Final = re.compile(
    r"(?:\b(?i:annex)\s|別紙\s?)(?P<letter>[A-H])(?![A-Za-z0-9]|[.-][A-Za-z0-9])"
    r"(?:\s?(?:[(「]|:\s?)?(?P<name>(?i:exhibits|schedule of works|証拠一覧|作品目録))[)」]?)?"
)
_OWN_BEFORE: Final = re.compile(
    r"(?i)(?:\b(?:our|attached|enclosed)(?: as| in)? |(?:本書|添付)の?|会員(?:各?社)?の)$"
)
_OWN_AFTER: Final = re.compile(r"(?i),? (?:(?:of|to) this letter|hereto|attached|enclosed)|(?:として|を)添付")
_FOREIGN_BEFORE: Final = re.compile(
    r"(?:\b(?i:your|its|their) |['’]s |[\w,] [A-Z0-9][\w/-]* "  # Also "under ISO 27001 Annex A".
    r"|の|同|(?:規約|約款|契約書?|規則|協定|指針|法)」? ?)$"
)
_FOREIGN_AFTER: Final = re.compile(
    r" (?:of|to) (?:(?:the|your|our|its|their|that)\b|[A-Z])| thereto"
    r"| in (?:the|your) (?i:terms|agreement|contract|policy|letter)"
)
_ANNEX_TITLE: Final = re.compile(r"\W?(?:(?i:annex) |別紙 ?)[A-H](?:\W*$|[ :.–—-]+[^a-z (])")
_SENTENCE_END: Final = re.compile(r"[.!?] (?=[A-Z]|$)|。")
_WORKS_WORD: Final = re.compile(r"(?i)\b(?:works|titles|repertoire)\b|著作物|作品")
_EVIDENCE_WORD: Final = re.compile(r"(?i)\b(?:exhibit|evidence|screenshot)|証拠|スクリーンショット")


@dataclass(frozen=True)
class AnnexDoubt:
    """A citation that staff must correct or confirm. If it ``needs_works``, collecting lists may fix it."""

    message: LazyMessage
    needs_works: bool = False


def check_annex_references(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that each annex of this letter that the text cites is attached under that letter."""
    for passage, match in _iter_annex_references(reading):
        is_own = _cites_own_annex(match, reading.given, trusts_bare=_means_works(match))
        if is_own and (problem := _find_annex_problem(match, reading.given)):
            yield passage.item("annexes", Severity.mind, *problem)


def find_missing_annexes(context: CheckContext) -> Iterator[AnnexDoubt]:
    """Describe each citation of an annex that the letter will not have.

    A line in the list of enclosures supplies no annex unless the letter has an exhibit. A bare citation is
    taken for another document's if the text cites that document's annex by the same letter.
    """
    given = context.given
    typed = _list_enclosed_annexes(context, with_enclosures=bool(given.exhibits))
    matches = [match for _passage, match in _iter_annex_references(context, typed)]
    foreign = {match["letter"] for match in matches if not _cites_own_annex(match, given, trusts_bare=True)}
    for match in matches:
        trusts_bare = match["letter"] not in foreign or _means_works(match)
        if match["letter"] in typed or not _cites_own_annex(match, given, trusts_bare=trusts_bare):
            continue
        kind = _get_named_kind(match)
        is_attached = kind and getattr(given.annexes, kind)
        if not is_attached and (problem := _find_annex_problem(match, given)):
            yield AnnexDoubt(problem[0], needs_works=not given.has_schedule and kind != "exhibits")


def find_moved_annexes(context: CheckContext) -> Iterator[LazyMessage]:
    """Describe each citation of an annex that no longer has that letter.

    A citation without the annex's name means the first annex that had its letter, unless it speaks only of
    works and their lists were not collected then.
    """
    given = context.given
    gained_works = given.has_schedule and not all(letters.schedule for letters in given.earlier_annexes)
    for _passage, match in _iter_annex_references(context):
        if not _cites_own_annex(match, given, trusts_bare=True):
            continue
        earlier = (letters.find_kind(match["letter"]) for letters in given.earlier_annexes)
        meant = (kind for kind in earlier if kind != "translations" or given.annexed_translations)
        kind = _get_named_kind(match) or next(filter(None, meant), None)
        if gained_works and _means_works(match) and not _EVIDENCE_WORD.search(_get_sentence(match)):
            kind = "schedule"
        if kind is None or (letter := getattr(given.annexes, kind)) == match["letter"]:
            continue
        if letter:
            now = given.annexes.cite(kind, "ja" if match[0].startswith("別紙") else "en")
            yield msg("The text cites “%(cited)s”, but that annex is now “%(now)s”.", cited=match[0], now=now)
        elif not match["name"]:  # Otherwise `find_missing_annexes` says what is missing.
            yield msg("The text cites “%(cited)s”, but that annex has been removed.", cited=match[0])


def _get_named_kind(match: re.Match[str]) -> AnnexKind | None:
    return _ANNEX_KINDS.get((match["name"] or "").lower())


def _get_sentence(match: re.Match[str]) -> str:
    before, after = match.string[: match.start()], match.string[match.start() :]
    return _SENTENCE_END.split(before)[-1] + _SENTENCE_END.split(after)[0]


def _means_works(match: re.Match[str]) -> bool:
    """Return True if a citation does not name its annex, and its sentence speaks of works."""
    return not match["name"] and bool(_WORKS_WORD.search(_get_sentence(match)))


def _iter_annex_references(
    context: CheckContext, enclosed_letters: set[str] | None = None
) -> Iterator[tuple[CheckedPassage, re.Match[str]]]:
    """Yield the references, except those to an annex that the text supplies itself."""
    if enclosed_letters is None:
        enclosed_letters = _list_enclosed_annexes(context)
    for passage in context.passages:
        text = unicodedata.normalize("NFKC", to_plain_text(passage.block.text, notes=True))
        for match in _ANNEX_REFERENCE.finditer(text):
            if match["name"] or match["letter"] not in enclosed_letters:
                yield passage, match


def _list_enclosed_annexes(context: CheckContext, *, with_enclosures: bool = True) -> set[str]:
    """Return the letters of the annexes that the text supplies itself, as an appendix or an enclosure."""
    titles = []
    for passage in context.passages:
        heading = unicodedata.normalize("NFKC", passage.section.heading)
        text = unicodedata.normalize("NFKC", passage.block.text)
        if passage.section.appendix or _ANNEX_TITLE.match(heading):
            titles.append(heading)
        is_pdf_heading = context.given.document.pdf and _ANNEX_TITLE.match(text)
        if is_pdf_heading or (with_enclosures and passage.block.kind is BlockKind.enclosure):
            titles.append(text)
    return {match["letter"] for match in _ANNEX_REFERENCE.finditer("\n".join(titles))}


def _cites_own_annex(match: re.Match[str], inputs: ReadinessInput, *, trusts_bare: bool = False) -> bool:
    """Return False for another document's annex. Outside the template, a bare "Annex B" may be one."""
    before, after = match.string[: match.start()], match.string[match.end() :]
    if _OWN_BEFORE.search(before) or _OWN_AFTER.match(after):
        return True
    if match["name"]:
        return not re.search(r"(?i)\byour $|貴社.{0,12}の$", before) and not after.startswith(" of your ")
    is_foreign = _FOREIGN_BEFORE.search(before) or _FOREIGN_AFTER.match(after)
    return (trusts_bare or inputs.brief is not None) and not is_foreign


def _find_annex_problem(match: re.Match[str], inputs: ReadinessInput) -> tuple[LazyMessage, str] | None:
    """Return the message and the place to fix it, or None if the reference is right."""
    letters = inputs.annexes
    cited, kind = match[0], _get_named_kind(match)
    if not inputs.has_schedule and _means_works(match):
        kind = "schedule"
    if kind is None:
        first_unused = ord(letters.translations) + inputs.annexed_translations
        if ord(match["letter"]) < first_unused:
            return None
        return msg("The text cites “%(cited)s”, but the letter has no such annex.", cited=cited), "text"
    actual_letter = getattr(letters, kind)
    if actual_letter == match["letter"]:
        return None
    if actual_letter:
        correct = letters.cite(kind, "ja" if cited.startswith("別紙") else "en")
        message = msg("The text cites “%(cited)s”. Change it to “%(correct)s”.", cited=cited, correct=correct)
        return message, "text"
    if kind == "exhibits":
        return msg("The text cites “%(cited)s”, but the letter has no exhibits.", cited=cited), "exhibits"
    return msg(
        "The text cites “%(cited)s”, but works lists are not collected for this letter.", cited=cited
    ), "text"
