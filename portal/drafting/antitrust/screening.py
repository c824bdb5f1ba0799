"""Words that competitors must not share without a lawyer's look: prices, terms, boycott, refusal … Pure.

The phrases stand in ``competition.toml``, each with its reason. A finding says that counsel looks first, not
that anything is forbidden.
"""

from __future__ import annotations

import re
import tomllib
import unicodedata
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg

FILE: Final = Path(__file__).resolve().with_suffix(".toml")
_PLAINER: Final = {"’": "'", "‘": "'", "‐": "-", "‑": "-", "–": "-", "—": "-"}


class Concern(StrEnum):
    """What words could mean."""

    prices = "prices"
    terms = "terms"
    boycott = "boycott"
    refusal = "refusal"
    sharing = "sharing"
    exchange = "exchange"


MEANINGS: Final[Mapping[Concern, LazyMessage]] = {
    Concern.prices: msg("agreeing on prices or rates"),
    Concern.terms: msg("agreeing on terms of business"),
    Concern.boycott: msg("a boycott"),
    Concern.refusal: msg("refusing together to license or to deal"),
    Concern.sharing: msg("sharing markets or customers"),
    Concern.exchange: msg("telling competitors what each keeps to itself"),
}


@dataclass(frozen=True)
class Finding:
    """Words found: characters ``start`` to ``end`` of the text, and what they could mean."""

    start: int
    end: int
    concerns: tuple[Concern, ...]

    def as_json(self) -> dict[str, Any]:
        return {"start": self.start, "end": self.end, "concerns": [one.value for one in self.concerns]}


def from_json(value: Mapping[str, Any]) -> Finding:
    """The finding of `Finding.as_json`."""
    return Finding(value["start"], value["end"], tuple(Concern(one) for one in value["concerns"]))


@dataclass(frozen=True)
class _Phrase:
    """A pattern of the list; without concerns it is one of words that are left alone."""

    language: str
    pattern: re.Pattern[str]
    concerns: tuple[Concern, ...]


@lru_cache(maxsize=1)
def _phrases() -> tuple[_Phrase, ...]:
    value = tomllib.loads(FILE.read_text(encoding="utf-8"))
    parts: dict[str, str] = value["parts"]

    def compiled(pattern: str, language: str) -> re.Pattern[str]:
        filled = re.sub(r"\{([a-z]+)\}", lambda found: parts[found[1]], pattern)
        return re.compile(rf"(?<![a-z])(?:{filled})(?![a-z])" if language == "en" else filled)

    return tuple(
        _Phrase(
            one["language"],
            compiled(one["pattern"], one["language"]),
            tuple(Concern(name) for name in one.get("concerns", ())),
        )
        for one in (*value["phrases"], *value["quiet"])
    )


@lru_cache(maxsize=2048)
def touched(text: str, language: str) -> tuple[Finding, ...]:
    """The words of *text* that counsel has to see, in their order; none overlaps another.

    People mix languages, so all lists are looked at; *language* (BCP 47) says whose words are named where
    phrases of two languages overlap.
    """
    plain, places = _folded(text)
    own = language.partition("-")[0]
    found: list[tuple[bool, int, int, tuple[Concern, ...]]] = []
    quiet: list[tuple[int, int]] = []
    for phrase in _phrases():
        for one in phrase.pattern.finditer(plain):
            if phrase.concerns:
                found.append((phrase.language != own, one.start(), one.end(), phrase.concerns))
            else:
                quiet.append(one.span())
    heard = [one for one in found if not any(start < one[2] and one[1] < end for start, end in quiet)]
    return tuple(
        Finding(places[start][0], places[end - 1][1], concerns) for start, end, concerns in _apart(heard)
    )


def _apart(
    found: Sequence[tuple[bool, int, int, tuple[Concern, ...]]],
) -> Iterator[tuple[int, int, tuple[Concern, ...]]]:
    """Overlapping findings as one, with what any of them could mean; the own language's meaning first."""
    group: list[tuple[bool, int, int, tuple[Concern, ...]]] = []
    end = -1
    for one in [*sorted(found, key=lambda one: one[1:3]), None]:
        if group and (one is None or one[1] >= end):
            concerns = dict.fromkeys(name for some in sorted(group) for name in some[3])
            yield group[0][1], end, tuple(concerns)
            group, end = [], -1
        if one is not None:
            group.append(one)
            end = max(end, one[2])


def _folded(text: str) -> tuple[str, list[tuple[int, int]]]:
    """*text* as the patterns want it, and for each of its characters where it stands in *text*.

    Width, case, invisible characters, emphasis and line breaks must not hide a phrase.
    """
    result: list[str] = []
    places: list[tuple[int, int]] = []
    for found in re.finditer(r"[\s\S][\uff9e\uff9f]*", text):  # half-width kana with their marks
        if found[0] in {"*", "\\"} or unicodedata.category(found[0][0]) == "Cf":
            continue
        for one in unicodedata.normalize("NFKC", _PLAINER.get(found[0], found[0])).lower():
            if one.isspace() and (not result or result[-1] == " " or result[-1] > "\u2e80"):
                continue
            result.append(" " if one.isspace() else one)
            places.append(found.span())
    return "".join(result), places
