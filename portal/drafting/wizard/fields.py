"""What a page of the guided brief asks, and what was answered: fields over the brief's JSON. Pure.

A `Question` stands for one value of the brief by its path, written as in the messages of
`portal.drafting.composition.brief` (``facts[2].text.en``): so each message finds its field.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from portal.core.errors import FieldError
from portal.core.i18n.field_labels import FIELDS
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.parsing import number_of
from portal.drafting.composition.clauses import one_line

_TOKEN: Final = re.compile(r"([A-Za-z_][\w-]*)|\[(\d+)\]")


class Kind(StrEnum):
    """How a question is answered; the last four with one or several of its options, or yes and no."""

    line = "line"
    text = "text"
    lines = "lines"
    day = "day"
    one = "one"
    many = "many"
    numbers = "numbers"
    yes = "yes"


@dataclass(frozen=True)
class Question:
    """One field: ``value`` as in the brief's JSON. ``language``: that of what is typed.

    ``needed``: kept also when it is empty, so that the page says what lacks. ``aside``: for the few who
    want it; folded away while it is empty.
    """

    path: str
    kind: Kind
    label: LazyMessage
    value: Any = None
    hint: LazyMessage | None = None
    options: tuple[tuple[str, str | LazyMessage], ...] = ()
    language: str | None = None
    needed: bool = False
    aside: bool = False

    @property
    def name(self) -> str:
        """The path as the name of a field: ``facts-2-text-en``."""
        return "-".join(key or place for key, place in _TOKEN.findall(self.path))


@dataclass(frozen=True)
class Group:
    """Questions under one heading; ``row`` is the path where they are one of several alike, ``facts[2]``."""

    heading: LazyMessage | None
    questions: tuple[Question, ...]
    row: str | None = None


CHOOSE: Final = msg("Choose")
"""What stands in a list to open before anything is chosen."""


def at(value: Any, path: str) -> Any:
    """What stands at *path*, or None."""
    for key, place in _TOKEN.findall(path):
        try:
            value = value[key] if key else value[int(place) - 1]
        except (KeyError, IndexError, TypeError, ValueError):
            return None
    return value


def put(value: dict[str, Any], path: str, one: Any) -> None:
    """Put *one* at *path*; what is missing on the way is made."""
    tokens = [key or int(place) - 1 for key, place in _TOKEN.findall(path)]
    here: Any = value
    for token, following in zip(tokens, [*tokens[1:], None], strict=True):
        fresh: Any = one if following is None else [] if isinstance(following, int) else {}
        if isinstance(token, int):
            here.extend({} for _ in range(token + 1 - len(here)))
            if following is None:
                here[token] = one
        elif following is None or token not in here:
            here[token] = fresh
        here = here[token]


def texts(
    path: str,
    label: LazyMessage,
    value: Any,
    languages: Sequence[str],
    *,
    kind: Kind = Kind.line,
    needed: bool = True,
    aside: bool = False,
    hint: LazyMessage | None = None,
) -> tuple[Question, ...]:
    """A question for each language of the letter."""
    return tuple(
        Question(
            f"{path}.{language}",
            kind,
            msg("%(what)s (%(language)s)", what=label, language=FIELDS.get(language, language)),
            at(value, f"{path}.{language}"),
            hint if n == 0 else None,
            language=language,
            needed=needed,
            aside=aside,
        )
        for n, language in enumerate(languages)
    )


def answered(groups: Iterable[Group], typed: Mapping[str, Any]) -> dict[str, Any]:
    """The part of the brief that the answers make; *typed* is by the questions' names.

    What is empty is left out where it may be; of a text that is given in one language the others stay too.
    """
    part: dict[str, Any] = {}
    for group in groups:
        if group.row is not None:
            put(part, group.row, {})
        begun = {_text_of(one) for one in group.questions if typed.get(one.name)} - {""}
        for one in group.questions:
            given = typed.get(one.name)
            if given or one.needed or _text_of(one) in begun:
                put(part, one.path, _plain(one, given))
    return part


def _text_of(one: Question) -> str:
    """The path of the text that a question is a language of; empty for any other."""
    several = one.language is not None and one.kind in {Kind.line, Kind.text}
    return one.path.rpartition(".")[0] if several else ""


def _plain(one: Question, given: Any) -> Any:
    if one.kind is Kind.numbers:
        return sorted(int(number) for number in given or ())
    if one.kind is Kind.lines:
        return [line.strip() for line in (given or "").splitlines() if line.strip()]
    if one.kind is Kind.many:
        return list(given or ())
    if one.kind is Kind.yes:
        return bool(given)
    return one_line(given or "", one.language or "")


def typed_of(one: Question) -> Any:
    """The question's value as its field holds it; `answered` gives the value back."""
    if one.kind is Kind.lines:
        return "\n".join(one.value or ())
    if one.kind in {Kind.many, Kind.numbers}:
        return [str(value) for value in one.value or ()]
    return bool(one.value) if one.kind is Kind.yes else (one.value or "")


def concerned(groups: Iterable[Group], problem: FieldError) -> Question | None:
    """The question that a problem of the brief is about, or None."""
    where = str(problem.where)
    every = [one for group in groups for one in group.questions]
    exact = next((one for one in every if one.path == where), None)
    return exact or next((one for one in every if one.path.startswith((f"{where}.", f"{where}["))), None)


def changed_rows(part: Mapping[str, Any], what: str, path: str) -> dict[str, Any]:
    """*part* with a row more at the end (``add`` and the list), without one or with it a place earlier.

    *path* of a row is ``facts[2]``, as are those of ``remove`` and ``up``. Anything else changes nothing.
    """
    changed = deepcopy(dict(part))
    if what == "add":
        put(changed, f"{path}[{len(at(changed, path) or ()) + 1}]", {})
        return changed
    listed, _, place = path.removesuffix("]").rpartition("[")
    rows = at(changed, listed)
    if not isinstance(rows, list) or not 1 <= number_of(place) <= len(rows):
        return changed
    row = rows.pop(int(place) - 1)
    if what == "up":
        rows.insert(max(int(place) - 2, 0), row)
    return changed
