"""The guided brief: its steps, what is known already, and what still lacks. Pure.

A step holds a part of the brief's JSON, complete or not. What the campaign knows (title, addressee,
exhibits) is in no step: it is put in when the parts are made into one brief.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LANGUAGES, LazyMessage, msg, text_in
from portal.drafting.composition.brief import FORMAT, from_json
from portal.drafting.composition.clauses import Clause

Parts = Mapping["Step", Mapping[str, Any]]
"""What each step holds; a step that nobody has answered yet is absent."""


class Step(StrEnum):
    """The pages of the guided brief, in their order; the value stands in the address."""

    coalition = "coalition"
    addressee = "addressee"
    product = "product"
    facts = "facts"
    law = "law"
    demands = "demands"
    tone = "tone"


KEYS: Final[Mapping[Step, tuple[str, ...]]] = {
    Step.coalition: ("fields", "coalition"),
    Step.addressee: ("addressee", "delivery", "paper"),
    Step.product: ("product",),
    Step.facts: ("facts", "exhibits"),
    Step.law: ("jurisdictions", "jurisdiction", "frames", "clauses"),
    Step.demands: ("demands", "channel"),
    Step.tone: ("tone", "languages", "prevails", "translation", "publication"),
}
"""Which fields of the brief a step answers."""

TITLES: Final[Mapping[Step, LazyMessage]] = {
    Step.coalition: msg("The coalition"),
    Step.addressee: msg("The addressee"),
    Step.product: msg("The product"),
    Step.facts: msg("What was observed"),
    Step.law: msg("The law"),
    Step.demands: msg("The demands"),
    Step.tone: msg("Tone, languages, publication"),
}
ASKED: Final[Mapping[Step, LazyMessage]] = {
    Step.coalition: msg(
        "Say for whom the letter speaks. How many members sign and who they are is computed."
    ),
    Step.addressee: msg("Look at whom the letter goes to, and say how it is delivered."),
    Step.product: msg("Name the one product or release that is the reason for the letter."),
    Step.facts: msg("Say what happened, one fact after another. What was observed has an exhibit."),
    Step.law: msg("Choose whose law the letter pleads, and which arguments of the other side it answers."),
    Step.demands: msg("Ask for a few concrete things, each with a deadline of its own or none."),
    Step.tone: msg("Choose how the letter speaks, in which languages, and what the public will see."),
}
EXAMPLES: Final[Mapping[str, str]] = {"jp": "brief.toml", "eu": "eu.toml", "uk": "uk.toml", "us": "us.toml"}
"""For each jurisdiction the brief that ships as its example, in ``portal/rehearsal/example``."""


@dataclass(frozen=True)
class Member:
    """A member that takes part: its names, the one in its own language, its category."""

    names: Mapping[str, str]
    own_name: str
    category: str


@dataclass(frozen=True)
class Known:
    """What need not be typed: JSON as in a brief, the members that take part, the clauses of the day."""

    title: Mapping[str, str]
    addressee: Mapping[str, Any]
    exhibits: tuple[Mapping[str, Any], ...]
    members: tuple[Member, ...]
    clauses: tuple[Clause, ...]


def languages_of(parts: Parts) -> tuple[str, ...]:
    """The letter's languages: that of the addressee first, else as they were chosen; at first all."""
    chosen = parts.get(Step.tone, {}).get("languages") or list(LANGUAGES)
    reads = (parts.get(Step.addressee, {}).get("addressee") or {}).get("language")
    return tuple(sorted(chosen, key=lambda one: one != reads))


def assembled(parts: Parts, known: Known) -> dict[str, Any]:
    """The brief's JSON, complete or not, of all steps and of what is known."""
    languages = languages_of(parts)
    value: dict[str, Any] = {"format": FORMAT}
    for part in parts.values():
        value |= _only(part, languages)
    value["languages"] = list(languages)
    value["title"] = _in_all(known.title, languages)
    own = value.get("addressee") or {}
    value["addressee"] = {
        **{key: own[key] for key in ("agent", "language") if own.get(key)},
        "names": _in_all(known.addressee["names"], languages),
        **{
            key: _in_all(known.addressee[key], languages)
            for key in ("office", "person")
            if known.addressee.get(key)
        },
        "address": {
            language: list(lines)
            for language, lines in (known.addressee.get("address") or {}).items()
            if language in languages and lines
        },
    }
    value["exhibits"] = [
        {
            **exhibit,
            **{key: _in_all(exhibit[key], languages) for key in ("title", "note") if exhibit.get(key)},
        }
        for exhibit in known.exhibits
    ]
    return value


def lacking(parts: Parts, known: Known) -> dict[Step, tuple[FieldError, ...]]:
    """What keeps the brief from being whole, by step; a step that is not there lacks nothing."""
    try:
        from_json(assembled(parts, known))
    except ValidationError as error:
        found: dict[Step, tuple[FieldError, ...]] = {}
        for problem in error.problems:
            step = step_of(problem)
            if step is not None:
                found[step] = (*found.get(step, ()), problem)
        return found
    return {}


def step_of(problem: FieldError) -> Step | None:
    """The step in which a problem of the brief is mended; None for one of the letter as a whole."""
    first = str(problem.where).partition(".")[0].partition("[")[0]
    return next((step for step, keys in KEYS.items() if first in keys), None)


def parts_of(brief: Mapping[str, Any], known: Known) -> dict[Step, dict[str, Any]]:
    """The steps as an earlier brief answers them; what the campaign knows itself is left to it.

    Of the well-known members those stay that take part here.
    """
    parts = {
        step: {key: brief[key] for key in keys if key in brief and key != "exhibits"}
        for step, keys in KEYS.items()
    }
    if "jurisdiction" in parts[Step.law]:
        parts[Step.law]["jurisdictions"] = [parts[Step.law].pop("jurisdiction")]
    here = {name for member in known.members for name in member.names.values()}
    coalition = parts[Step.coalition].get("coalition") or {}
    parts[Step.coalition]["coalition"] = {
        **coalition,
        "flagships": [one for one in coalition.get("flagships", ()) if one["member"] in here],
    }
    addressee = parts[Step.addressee].get("addressee") or {}
    parts[Step.addressee]["addressee"] = {
        key: addressee[key] for key in ("agent", "language") if addressee.get(key)
    }
    return parts


def with_other_languages(new: Any, old: Any, asked: tuple[str, ...]) -> Any:
    """*new* with the texts of *old* in languages that were not asked for: they may be wanted again."""
    if isinstance(new, Mapping) and isinstance(old, Mapping):
        kept = {key: one for key, one in old.items() if key in LANGUAGES and key not in asked}
        return {
            **{key: with_other_languages(one, old.get(key), asked) for key, one in new.items()},
            **{key: one for key, one in kept.items() if key not in new},
        }
    if isinstance(new, list) and isinstance(old, list):
        olds = [*old, *([None] * len(new))]
        return [with_other_languages(one, olds[n], asked) for n, one in enumerate(new)]
    return new


def _only(value: Any, languages: tuple[str, ...]) -> Any:
    """*value* without what it says in languages that the letter does not have."""
    if isinstance(value, Mapping):
        return {
            key: _only(one, languages)
            for key, one in value.items()
            if key not in LANGUAGES or key in languages
        }
    return [_only(one, languages) for one in value] if isinstance(value, list) else value


def _in_all(texts: Mapping[str, str], languages: tuple[str, ...]) -> dict[str, str]:
    """A text that is known in some languages, in all: a name is one also where nobody has written it anew."""
    return {language: str(text_in(texts, language)) for language in languages}
