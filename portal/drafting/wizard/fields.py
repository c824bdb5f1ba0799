"""Map the brief wizard's form fields to and from the brief's JSON.

A `WizardQuestion` identifies a value by its path (``facts[2].text.en``). Errors from
`portal.drafting.composition.brief` use the same paths, so each can be attached to its field.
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
    """A question's input type. ``one``, ``many`` and ``numbers`` select options; ``yes`` is a checkbox."""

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
    """One field of the wizard. ``value`` is in the brief's JSON format, ``language`` that of the input.

    A ``needed`` field is stored even when empty, so that the page can report it as missing. An ``aside``
    field is rarely used, and is collapsed while empty.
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
        """The form field name for the path, such as ``facts-2-text-en``."""
        return "-".join(key or place for key, place in _TOKEN.findall(self.path))


@dataclass(frozen=True)
class Group:
    """Questions under one heading. For a repeatable row, ``row`` is its path, such as ``facts[2]``."""

    heading: LazyMessage | None
    questions: tuple[Question, ...]
    row: str | None = None


CHOOSE: Final = msg("Choose")
"""The label of a drop-down list's empty option."""


def at(value: Any, path: str) -> Any:
    """Return the value at *path*, or None. List indexes start at 1."""
    for key, place in _TOKEN.findall(path):
        try:
            value = value[key] if key else value[int(place) - 1]
        except (KeyError, IndexError, TypeError, ValueError):
            return None
    return value


def put(value: dict[str, Any], path: str, one: Any) -> None:
    """Set the value at *path* to *one*, creating missing containers."""
    tokens = [key or int(place) - 1 for key, place in _TOKEN.findall(path)]
    node: Any = value
    for token, following in zip(tokens, [*tokens[1:], None], strict=True):
        fresh: Any = one if following is None else [] if isinstance(following, int) else {}
        if isinstance(token, int):
            node.extend({} for _ in range(token + 1 - len(node)))
            if following is None:
                node[token] = one
        elif following is None or token not in node:
            node[token] = fresh
        node = node[token]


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
    """Return one question for each language of the letter."""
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
    """Convert the submitted values, keyed by question name, to a part of the brief.

    Empty optional values are omitted. If a text is entered in one language, its other languages are kept even
    when empty.
    """
    part: dict[str, Any] = {}
    for group in groups:
        if group.row is not None:
            put(part, group.row, {})
        started_texts = {_text_of(question) for question in group.questions if typed.get(question.name)} - {
            ""
        }
        for question in group.questions:
            value = typed.get(question.name)
            if value or question.needed or _text_of(question) in started_texts:
                put(part, question.path, _plain(question, value))
    return part


def _text_of(question: Question) -> str:
    """Return the path of the multilingual text that the question belongs to, or "" if there is none."""
    is_multilingual = question.language is not None and question.kind in {Kind.line, Kind.text}
    return question.path.rpartition(".")[0] if is_multilingual else ""


def _plain(question: Question, value: Any) -> Any:
    if question.kind is Kind.numbers:
        return sorted(int(number) for number in value or ())
    if question.kind is Kind.lines:
        return [line.strip() for line in (value or "").splitlines() if line.strip()]
    if question.kind is Kind.many:
        return list(value or ())
    if question.kind is Kind.yes:
        return bool(value)
    return one_line(value or "", question.language or "")


def typed_of(one: Question) -> Any:
    """Return the question's value as form data; the inverse of `collect_answers`."""
    if one.kind is Kind.lines:
        return "\n".join(one.value or ())
    if one.kind in {Kind.many, Kind.numbers}:
        return [str(value) for value in one.value or ()]
    return bool(one.value) if one.kind is Kind.yes else (one.value or "")


def concerned(groups: Iterable[Group], problem: FieldError) -> Question | None:
    """Return the question that a validation error refers to, or None."""
    where = str(problem.where)
    all_questions = [question for group in groups for question in group.questions]
    exact = next((question for question in all_questions if question.path == where), None)
    return exact or next(
        (question for question in all_questions if question.path.startswith((f"{where}.", f"{where}["))), None
    )


def changed_rows(part: Mapping[str, Any], what: str, path: str) -> dict[str, Any]:
    """Return a copy of *part* with a row appended (``add``), removed (``remove``) or moved up (``up``).

    *path* is that of the list for ``add``, and otherwise that of the row, such as ``facts[2]``. A path that
    matches no row changes nothing.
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
