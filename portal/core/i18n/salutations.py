"""How people and companies are addressed, and how their names are marked for readers and readers aloud. Pure.

In Japanese a person is 様 and a company or a department 御中, written after the name and never both for one
addressee: where a person is named, the company above stands bare (the rule of the 敬称 in any guide to
business letters). Other languages print names as they are; a salutation says the rest.

Names are never changed: not their order (family name first, or last, as the person writes it), not the
place of a company's form (株式会社 before or after, as registered; K.K., Co., Ltd.), not their spelling.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from babel.lists import format_list

from portal.core.i18n.dates import locale_of
from portal.core.i18n.messages import SOURCE, LazyMessage, msg

TO_PERSON: Final = "様"
TO_COMPANY: Final = "御中"
_TITLES: Final = ("様", "さま", "さん", "殿", "先生", "閣下", "御中", "各位", "宛")
"""What ends a name that is addressed already, as somebody typed it."""


def honoured(name: str, language: str, title: str) -> str:
    """*name* with *title* (様, 御中) in Japanese, unless it has one already; else as it is."""
    name = name.strip()
    if language.partition("-")[0] != "ja" or not name or name.endswith(_TITLES):
        return name
    return f"{name} {title}"


def addressee_block(company: str, office: str, person: str, language: str) -> list[str]:
    """The lines company, office, person of an address, those that are given, the last of them addressed.

    The title is given once, to the innermost one: to the person, else to the office, else to the company.
    """
    lines = [company.strip(), office.strip(), person.strip()]
    title = TO_PERSON if lines[2] else TO_COMPANY
    filled = [line for line in lines if line]
    return [*filled[:-1], *(honoured(line, language, title) for line in filled[-1:])]


def bare(name: str) -> str:
    """*name* without a title that somebody typed after it, so that a sentence can give it its own."""
    for title in (TO_PERSON, "さま", "殿", TO_COMPANY):
        if name.endswith(title) and name != title:
            return name.removesuffix(title).rstrip()
    return name


def salutation(company: str, person: str) -> LazyMessage | None:
    """How a mail to a person at a company begins; either may be empty, and None where both are."""
    company, person = bare(company), bare(person)
    if company and person:
        return msg("To %(member)s\nDear %(name)s,", member=company, name=person)
    if person:
        return msg("Dear %(name)s,", name=person)
    return msg("To %(member)s", member=company) if company else None


# --- names in their scripts -------------------------------------------------------------------------

_SCRIPTS: Final = (
    ("HIRAGANA", "ja"),
    ("KATAKANA", "ja"),
    ("HANGUL", "ko"),
    ("CJK", "ja"),
    ("ARABIC", "ar"),
    ("HEBREW", "he"),
    ("THAI", "th"),
    ("GREEK", "el"),
    ("CYRILLIC", "ru"),
    ("LATIN", "en"),
)
_OF_SCRIPT: Final[Mapping[str, frozenset[str]]] = {
    "CJK": frozenset({"ja", "zh", "ko"}),
    "HIRAGANA": frozenset({"ja"}),
    "KATAKANA": frozenset({"ja"}),
    "HANGUL": frozenset({"ko"}),
    "ARABIC": frozenset({"ar", "fa", "ur"}),
    "HEBREW": frozenset({"he", "yi"}),
    "THAI": frozenset({"th"}),
    "GREEK": frozenset({"el"}),
    "CYRILLIC": frozenset({"ru", "uk", "bg", "sr", "be", "mk", "kk", "mn"}),
}


def _scripts(text: str) -> tuple[str, ...]:
    found = []
    for char in text:
        if char.isalpha():
            name = unicodedata.name(char, "").replace("FULLWIDTH ", "").replace("HALFWIDTH ", "")
            found += [script for script, _ in _SCRIPTS if name.startswith(script)][:1]
    return tuple(dict.fromkeys(found))


@lru_cache(maxsize=4_096)
def name_language(name: str, given: str = "") -> str:
    """The tag to mark *name* with (its ``lang``): *given* where that language is written in its script.

    A name in Latin letters under ``ja`` is marked ``ja-Latn``, one in kanji under ``en`` is Japanese:
    typefaces and voices go by this. Kanji alone are taken for Japanese, unless *given* knows better.
    """
    scripts, primary = _scripts(name), given.partition("-")[0]
    own = [script for script in scripts if script != "LATIN"]
    if not own:
        native = {"ja", "zh", "ko", *(one for many in _OF_SCRIPT.values() for one in many)}
        return f"{primary}-Latn" if scripts and primary in native else given or SOURCE
    if given and any(primary in _OF_SCRIPT[script] for script in own):
        return given
    return next(tag for script, tag in _SCRIPTS if script in own)


def runs_to_left(tag: str) -> bool:
    """Whether a language is written from right to left."""
    return tag.partition("-")[0] in {"ar", "fa", "ur", "he", "yi"} and not tag.endswith("-Latn")


def in_order(names: Mapping[str, str], language: str) -> Sequence[tuple[str, str]]:
    """(tag, name) of every different name: that of *language* first, else the Latin one, then the others."""
    primary = language.partition("-")[0]
    keys: Iterable[str] = dict.fromkeys([language, primary, SOURCE, *names])
    found: dict[str, str] = {}
    for key in keys:
        name = names.get(key)
        if name and name not in found:
            found[name] = key
    return [(name_language(name, key), name) for name, key in found.items()]


def listed(names: Sequence[str], language: str) -> str:
    """Names in a row as the language lists them: ``A Inc., B K.K. and C``, ``甲社、乙社、丙社``.

    By semicolons where a name has a comma itself: ``A Co., Ltd.; B K.K. and C``.
    """
    places = [f"\0{number}\0" for number in range(len(names))]
    row = str(format_list(places, locale=locale_of(language)))
    if any("," in name for name in names):
        row = row.replace(", ", "; ")
    for place, name in zip(places, names, strict=True):
        row = row.replace(place, name)
    return row


@dataclass(frozen=True)
class Row(LazyMessage):
    """Names in a row as a part of a sentence."""

    names: tuple[LazyMessage, ...] = ()

    def render(self, language: str) -> str:
        return listed([name.render(language) for name in self.names], language)
