"""Redact hidden members' names from computed values, and detect them in text that users wrote.

A member is a mapping with ``member`` (its ID) and ``names`` by language.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from portal.drafting.text.inline import to_plain_text

_UNNAMED: Final[Mapping[str, str]] = {"en": "a member not named here", "ja": "ここに名を掲げない会員"}


def get_localized_name(names: Mapping[str, str], language: str) -> str:
    """Return the name in *language*, falling back to the company's first name."""
    return names.get(language) or next(iter(names.values()))


def redact_hidden_members(
    value: Any, shown: Sequence[Mapping[str, Any]], hidden: Sequence[Mapping[str, Any]]
) -> Any:
    """Return *value* (a rule, message or tally) without member IDs or hidden members' names.

    A quorum rule may require specific members. A projection refers to a named one by name and to a hidden one
    by a placeholder, so it shows that the approval was required but not whose it was.
    """
    ids: dict[str, Any] = {member["member"]: get_localized_name(member["names"], "en") for member in shown}
    ids |= dict.fromkeys((member["member"] for member in hidden), _UNNAMED["en"])
    pattern, secret = _compile_names_pattern(shown, hidden)

    def clean(value: Any, language: str) -> Any:
        if isinstance(value, Mapping):
            return {
                clean(key, language): clean(inner, key if key in _UNNAMED else language)
                for key, inner in value.items()
            }
        if isinstance(value, list | tuple):
            return [clean(inner, language) for inner in value]
        if not isinstance(value, str):
            return value
        if value in ids:
            return ids[value]
        return pattern.sub(lambda m: _UNNAMED[language] if m[0] in secret else m[0], value)

    return clean(value, "en")


def _compile_names_pattern(
    visible_members: Iterable[Mapping[str, Any]], hidden: Iterable[Mapping[str, Any]]
) -> tuple[re.Pattern[str], frozenset[str]]:
    """Return a pattern that matches every name, and the set of hidden names.

    Longer names come first, so a hidden name inside a longer visible one is left alone.
    """
    visible = {name for member in visible_members for name in member["names"].values() if name}
    secret = {name for member in hidden for name in member["names"].values() if name} - visible
    secret |= {member["member"] for member in hidden}
    all_names = sorted(visible | secret, key=len, reverse=True)
    return re.compile("|".join(map(re.escape, all_names)) or r"(?!)"), frozenset(secret)


def find_hidden_names(
    value: Any, shown: Sequence[Mapping[str, Any]], hidden: Sequence[Mapping[str, Any]]
) -> tuple[str, ...]:
    """Return the distinct names of hidden members that occur in the strings of *value*."""
    pattern, secret = _compile_names_pattern(shown, hidden)
    matches: list[str] = []
    for text in _iter_strings(value):
        # Search the source and the plain text, so that markup (*Aoba* Animation) cannot hide a name.
        for variant in (
            text,
            *(" ".join(to_plain_text(text, notes=notes).split("\n")) for notes in (False, True)),
        ):
            matches += [name for name in pattern.findall(variant) if name in secret]
    return tuple(dict.fromkeys(matches))


def _iter_strings(value: Any) -> Iterable[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        for inner in value.values():
            yield from _iter_strings(inner)
    elif isinstance(value, list | tuple):
        for inner in value:
            yield from _iter_strings(inner)
