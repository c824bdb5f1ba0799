"""Screen text for competition-law (antitrust) risks, such as price fixing, boycotts and refusal to deal.

The phrases and the reason for each are in ``screening.toml``. A finding means only that counsel must review
the text, not that it is unlawful.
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
    """A competition-law risk that a phrase may indicate."""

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
    """A flagged range of characters, ``start`` to ``end``, and the concerns that it raises."""

    start: int
    end: int
    concerns: tuple[Concern, ...]

    def as_json(self) -> dict[str, Any]:
        return {
            "start": self.start,
            "end": self.end,
            "concerns": [concern.value for concern in self.concerns],
        }


def from_json(value: Mapping[str, Any]) -> Finding:
    """Build a finding from the output of `ScreeningFinding.as_json`."""
    return Finding(value["start"], value["end"], tuple(Concern(concern) for concern in value["concerns"]))


@dataclass(frozen=True)
class _Phrase:
    """A pattern from the phrase list. One without concerns is an exception that suppresses findings."""

    language: str
    pattern: re.Pattern[str]
    concerns: tuple[Concern, ...]


@lru_cache(maxsize=1)
def _phrases() -> tuple[_Phrase, ...]:
    value = tomllib.loads(FILE.read_text(encoding="utf-8"))
    parts: dict[str, str] = value["parts"]

    def compiled(pattern: str, language: str) -> re.Pattern[str]:
        filled = re.sub(r"\{([a-z]+)\}", lambda match: parts[match[1]], pattern)
        return re.compile(rf"(?<![a-z])(?:{filled})(?![a-z])" if language == "en" else filled)

    return tuple(
        _Phrase(
            entry["language"],
            compiled(entry["pattern"], entry["language"]),
            tuple(Concern(name) for name in entry.get("concerns", ())),
        )
        for entry in (*value["phrases"], *value["quiet"])
    )


@lru_cache(maxsize=2048)
def touched(text: str, language: str) -> tuple[Finding, ...]:
    """Return the ranges of *text* that counsel must review, in order and without overlaps.

    The phrase lists of all languages apply, because people mix languages. Where matches overlap, the concerns
    for *language* (BCP 47) come first.
    """
    plain, places = _folded(text)
    base_language = language.partition("-")[0]
    hits: list[tuple[bool, int, int, tuple[Concern, ...]]] = []
    exceptions: list[tuple[int, int]] = []
    for phrase in _phrases():
        for hit in phrase.pattern.finditer(plain):
            if phrase.concerns:
                hits.append((phrase.language != base_language, hit.start(), hit.end(), phrase.concerns))
            else:
                exceptions.append(hit.span())
    unsuppressed = [
        hit for hit in hits if not any(start < hit[2] and hit[1] < end for start, end in exceptions)
    ]
    return tuple(
        Finding(places[start][0], places[end - 1][1], concerns)
        for start, end, concerns in _apart(unsuppressed)
    )


def _apart(
    hits: Sequence[tuple[bool, int, int, tuple[Concern, ...]]],
) -> Iterator[tuple[int, int, tuple[Concern, ...]]]:
    """Merge overlapping matches and combine their concerns, those of the text's own language first."""
    group: list[tuple[bool, int, int, tuple[Concern, ...]]] = []
    end = -1
    for hit in [*sorted(hits, key=lambda hit: hit[1:3]), None]:
        if group and (hit is None or hit[1] >= end):
            concerns = dict.fromkeys(name for grouped in sorted(group) for name in grouped[3])
            yield group[0][1], end, tuple(concerns)
            group, end = [], -1
        if hit is not None:
            group.append(hit)
            end = max(end, hit[2])


def _folded(text: str) -> tuple[str, list[tuple[int, int]]]:
    """Normalize *text* for matching, and return each resulting character's range in the original.

    Character width, case, invisible characters, emphasis and line breaks must not hide a phrase.
    """
    result: list[str] = []
    places: list[tuple[int, int]] = []
    # Keep half-width kana with their voicing marks.
    for match in re.finditer(r"[\s\S][\uff9e\uff9f]*", text):
        if match[0] in {"*", "\\"} or unicodedata.category(match[0][0]) == "Cf":
            continue
        for char in unicodedata.normalize("NFKC", _PLAINER.get(match[0], match[0])).lower():
            if char.isspace() and (not result or result[-1] == " " or result[-1] > "\u2e80"):
                continue
            result.append(" " if char.isspace() else char)
            places.append(match.span())
    return "".join(result), places
