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
_ASCII_PUNCTUATION: Final = {"’": "'", "‘": "'", "‐": "-", "‑": "-", "–": "-", "—": "-"}


class AntitrustConcern(StrEnum):
    """A competition-law risk that a phrase may indicate."""

    prices = "prices"
    terms = "terms"
    boycott = "boycott"
    refusal = "refusal"
    sharing = "sharing"
    exchange = "exchange"


CONCERN_LABELS: Final[Mapping[AntitrustConcern, LazyMessage]] = {
    AntitrustConcern.prices: msg("price fixing"),
    AntitrustConcern.terms: msg("an agreement on trading terms"),
    AntitrustConcern.boycott: msg("a boycott"),
    AntitrustConcern.refusal: msg("a collective refusal to license or deal"),
    AntitrustConcern.sharing: msg("market or customer allocation"),
    AntitrustConcern.exchange: msg("an exchange of confidential information between competitors"),
}


@dataclass(frozen=True)
class ScreeningFinding:
    """A flagged range of characters, ``start`` to ``end``, and the concerns that it raises."""

    start: int
    end: int
    concerns: tuple[AntitrustConcern, ...]

    def as_json(self) -> dict[str, Any]:
        return {
            "start": self.start,
            "end": self.end,
            "concerns": [concern.value for concern in self.concerns],
        }


def finding_from_json(value: Mapping[str, Any]) -> ScreeningFinding:
    """Build a finding from the output of `ScreeningFinding.as_json`."""
    return ScreeningFinding(
        value["start"], value["end"], tuple(AntitrustConcern(concern) for concern in value["concerns"])
    )


@dataclass(frozen=True)
class _Phrase:
    """A pattern from the phrase list. One without concerns is an exception that suppresses findings."""

    language: str
    pattern: re.Pattern[str]
    concerns: tuple[AntitrustConcern, ...]


@lru_cache(maxsize=1)
def _load_phrases() -> tuple[_Phrase, ...]:
    value = tomllib.loads(FILE.read_text(encoding="utf-8"))
    parts: dict[str, str] = value["parts"]

    def compiled(pattern: str, language: str) -> re.Pattern[str]:
        filled = re.sub(r"\{([a-z]+)\}", lambda match: parts[match[1]], pattern)
        return re.compile(rf"(?<![a-z])(?:{filled})(?![a-z])" if language == "en" else filled)

    return tuple(
        _Phrase(
            entry["language"],
            compiled(entry["pattern"], entry["language"]),
            tuple(AntitrustConcern(name) for name in entry.get("concerns", ())),
        )
        for entry in (*value["phrases"], *value["quiet"])
    )


@lru_cache(maxsize=2048)
def screen_text(text: str, language: str) -> tuple[ScreeningFinding, ...]:
    """Return the ranges of *text* that counsel must review, in order and without overlaps.

    The phrase lists of all languages apply, because people mix languages. Where matches overlap, the concerns
    for *language* (BCP 47) come first.
    """
    plain, places = _normalize_with_offsets(text)
    base_language = language.partition("-")[0]
    hits: list[tuple[bool, int, int, tuple[AntitrustConcern, ...]]] = []
    exceptions: list[tuple[int, int]] = []
    for phrase in _load_phrases():
        for hit in phrase.pattern.finditer(plain):
            if phrase.concerns:
                hits.append((phrase.language != base_language, hit.start(), hit.end(), phrase.concerns))
            else:
                exceptions.append(hit.span())
    unsuppressed = [
        hit for hit in hits if not any(start < hit[2] and hit[1] < end for start, end in exceptions)
    ]
    return tuple(
        ScreeningFinding(places[start][0], places[end - 1][1], concerns)
        for start, end, concerns in _merge_overlapping(unsuppressed)
    )


def _merge_overlapping(
    hits: Sequence[tuple[bool, int, int, tuple[AntitrustConcern, ...]]],
) -> Iterator[tuple[int, int, tuple[AntitrustConcern, ...]]]:
    """Merge overlapping matches and combine their concerns, those of the text's own language first."""
    group: list[tuple[bool, int, int, tuple[AntitrustConcern, ...]]] = []
    end = -1
    for hit in [*sorted(hits, key=lambda hit: hit[1:3]), None]:
        if group and (hit is None or hit[1] >= end):
            concerns = dict.fromkeys(name for grouped in sorted(group) for name in grouped[3])
            yield group[0][1], end, tuple(concerns)
            group, end = [], -1
        if hit is not None:
            group.append(hit)
            end = max(end, hit[2])


def _normalize_with_offsets(text: str) -> tuple[str, list[tuple[int, int]]]:
    """Normalize *text* for matching, and return each resulting character's range in the original.

    Character width, case, invisible characters, emphasis and line breaks must not hide a phrase.
    """
    result: list[str] = []
    places: list[tuple[int, int]] = []
    # Keep half-width kana with their voicing marks.
    for match in re.finditer(r"[\s\S][\uff9e\uff9f]*", text):
        if match[0] in {"*", "\\"} or unicodedata.category(match[0][0]) == "Cf":
            continue
        for char in unicodedata.normalize("NFKC", _ASCII_PUNCTUATION.get(match[0], match[0])).lower():
            if char.isspace() and (not result or result[-1] == " " or result[-1] > "\u2e80"):
                continue
            result.append(" " if char.isspace() else char)
            places.append(match.span())
    return "".join(result), places
