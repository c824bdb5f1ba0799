"""Names that an edition must not show: taken out of what is computed, found in what was typed. Pure.

A member is a mapping with ``member`` (its id) and ``names`` by language.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from portal.drafting.text.markup import plain, spans

_UNNAMED: Final[Mapping[str, str]] = {"en": "a member not named here", "ja": "ここに名を掲げない会員"}


def name_in(names: Mapping[str, str], language: str) -> str:
    """The name in this language, or the only one the company has."""
    return names.get(language) or next(iter(names.values()))


def without_hidden(
    value: Any, shown: Sequence[Mapping[str, Any]], hidden: Sequence[Mapping[str, Any]]
) -> Any:
    """*value* (rule, sentence, tally) without member ids, and without a hidden member's names.

    A rule may have must-haves. In a projection a named one appears by its name and an unnamed one as
    just that: that somebody unnamed had to approve is part of the rule, who it was is not.
    """
    ids: dict[str, Any] = {one["member"]: name_in(one["names"], "en") for one in shown}
    ids |= dict.fromkeys((one["member"] for one in hidden), _UNNAMED["en"])
    pattern, secret = _names_pattern(shown, hidden)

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


def _names_pattern(
    shown: Iterable[Mapping[str, Any]], hidden: Iterable[Mapping[str, Any]]
) -> tuple[re.Pattern[str], frozenset[str]]:
    """A pattern of all names, the longest first, so that a name inside a longer shown one is let be."""
    visible = {name for one in shown for name in one["names"].values() if name}
    secret = {name for one in hidden for name in one["names"].values() if name} - visible
    secret |= {one["member"] for one in hidden}
    every = sorted(visible | secret, key=len, reverse=True)
    return re.compile("|".join(map(re.escape, every)) or r"(?!)"), frozenset(secret)


def mentioned(
    value: Any, shown: Sequence[Mapping[str, Any]], hidden: Sequence[Mapping[str, Any]]
) -> tuple[str, ...]:
    """The names of hidden members in the texts of *value*, each once."""
    pattern, secret = _names_pattern(shown, hidden)
    found: list[str] = []
    for text in _strings(value):
        # As written and as read: marks inside a name (*Aoba* Animation) do not hide it.
        for said in (text, plain(text), *(span.text for span in spans(text))):
            found += [name for name in pattern.findall(said) if name in secret]
    return tuple(dict.fromkeys(found))


def _strings(value: Any) -> Iterable[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        for inner in value.values():
            yield from _strings(inner)
    elif isinstance(value, list | tuple):
        for inner in value:
            yield from _strings(inner)
