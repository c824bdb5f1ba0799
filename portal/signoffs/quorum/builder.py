"""A quorum rule while it is put together: a tree of conditions as the fields of a form hold it. Pure.

The form works without a script, so the tree lives in the names of its fields: ``rule`` is the whole, an
"all" or "any"; ``rule.2`` its second condition, ``rule.2.1`` the first one in that; after the last dot
stands the field, as in ``rule.2.1.at_least``. Nothing that somebody typed is lost, right or wrong: only
`as_rule` asks whether it makes sense, and `errors` leads each complaint back to its field.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

from portal.core.errors import FieldError
from portal.core.i18n.messages import LazyMessage
from portal.signoffs.quorum.rules import MAX_CONDITIONS, MAX_DEPTH, PRESETS, Json, parse_rule, per_category

ROOT: Final = "rule"
GROUPS: Final = ("all", "any")
NEW: Final[Mapping[str, Mapping[str, str]]] = {
    "share": {"bound": "at_least", "at_least": "2/3", "of": "roll", "by": "members"},
    "count": {"at_least": "1"},
    "category_at_least": {"at_least": "1", "category": ""},
    "must_include": {},
    "declines_at_most": {"at_most": "0"},
    "works_at_least": {"at_least": "1"},
}
"""What a new condition of each kind begins with; its keys are all fields of the kind that hold one text."""

Given = Mapping[str, Sequence[str]]
"""The fields of a form that was sent: all values by name."""


@dataclass(frozen=True)
class Part:
    """A condition as typed, or a group of them (``kind`` all or any)."""

    kind: str
    typed: Mapping[str, str] = field(default_factory=dict)
    members: tuple[str, ...] = ()
    parts: tuple[Part, ...] = ()

    @property
    def is_group(self) -> bool:
        return self.kind in GROUPS


def read(given: Given, path: str = ROOT, depth: int = 1) -> Part | None:
    """The tree in a form's fields; None where there is none. What a form of ours cannot send is left out."""
    kind = _one(given, f"{path}.kind")
    if kind in NEW:
        typed = {name: _one(given, f"{path}.{name}") for name in NEW[kind]}
        return Part(kind, typed, tuple(given.get(f"{path}.members", ())))
    if kind not in GROUPS or depth >= MAX_DEPTH:
        return None
    inner = (read(given, f"{path}.{n}", depth + 1) for n in range(1, MAX_CONDITIONS + 1))
    return Part(kind, parts=tuple(part for part in inner if part is not None))


def _one(given: Given, name: str) -> str:
    return next(iter(given.get(name, ())), "")


def from_rule(condition: Json) -> Part:
    """The tree of a parsed condition; around a single one lies an "all"."""
    part = _from(condition)
    return part if part.is_group else Part("all", parts=(part,))


def _from(condition: Json) -> Part:
    kind = condition["kind"]
    if kind in GROUPS:
        return Part(kind, parts=tuple(_from(one) for one in condition["of"]))
    if kind == "must_include":
        return Part(kind, members=tuple(condition["members"]))
    if kind == "share":
        bound = "at_least" if "at_least" in condition else "more_than"
        return Part(
            kind,
            {"bound": bound, "at_least": condition[bound], "of": condition["of"], "by": condition["by"]},
        )
    return Part(kind, {name: str(condition[name]) for name in NEW[kind]})


def preset(name: str, categories: Iterable[str]) -> Part:
    """The tree of a preset of `rules.PRESETS`, or of "each category"; two thirds for any other name."""
    if name == "each category":
        return from_rule(per_category(categories))
    return from_rule(PRESETS.get(name, PRESETS["two thirds"]))


# --- adding, removing, grouping -------------------------------------------------------------------


def changed(root: Part, do: str, kind: str = "", category: str = "") -> Part:
    """The tree after a button: *do* is a verb and the path it is about, as in ``remove rule.2``.

    ``add`` puts a new condition of *kind* (or a group, with one count in it) at the end of a group; ``group``
    puts a condition into a group of its own; ``loosen`` takes a group's conditions out of it; ``remove``
    takes a condition or group away. Anything else leaves the tree as it is.
    """
    verb, _, path = do.partition(" ")
    if not re.fullmatch(r"rule(\.\d{1,3})*", path):
        return root
    steps = [int(step) - 1 for step in path.split(".")[1:]]
    new, depth = _new(kind, category), len(steps) + 1
    if verb == "add" and new is not None and (depth + 1 < MAX_DEPTH or not new.is_group):
        return _at(root, steps, lambda part: (_longer(part, new),))[0]
    if verb == "remove" and steps:
        return _at(root, steps, lambda _part: ())[0]
    if verb == "group" and steps and depth < MAX_DEPTH:
        return _at(root, steps, lambda part: (part if part.is_group else Part("any", parts=(part,)),))[0]
    if verb == "loosen" and steps:
        return _at(root, steps, lambda part: part.parts if part.is_group else (part,))[0]
    return root


def _longer(group: Part, new: Part) -> Part:
    return replace(group, parts=(*group.parts, new)) if group.is_group else group


def _at(part: Part, steps: Sequence[int], do: Callable[[Part], tuple[Part, ...]]) -> tuple[Part, ...]:
    """*part*, with what *do* makes of the part that *steps* lead to in its place."""
    if not steps:
        return do(part)
    step = steps[0]
    if not 0 <= step < len(part.parts):
        return (part,)
    new = _at(part.parts[step], steps[1:], do)
    return (replace(part, parts=(*part.parts[:step], *new, *part.parts[step + 1 :])),)


def _new(kind: str, category: str) -> Part | None:
    if kind in GROUPS:
        return Part(kind, parts=(Part("count", NEW["count"]),))
    if kind not in NEW:
        return None
    return Part(kind, {**NEW[kind], **({"category": category} if kind == "category_at_least" else {})})


# --- as a rule ------------------------------------------------------------------------------------


def as_rule(root: Part, abstentions: str, reservations: str) -> dict[str, Any]:
    """The parsed rule of what was typed. Raises `Invalid`, whose places `errors` understands.

    A group of one condition is that condition, so that a rule has one digest however it was put together.
    """
    rule = parse_rule({"condition": _json(root), "abstentions": abstentions, "reservations": reservations})
    return {**rule, "condition": _simplest(rule["condition"])}


def _json(part: Part) -> dict[str, Any]:
    if part.is_group:
        return {"kind": part.kind, "of": [_json(one) for one in part.parts]}
    if part.kind == "must_include":
        return {"kind": part.kind, "members": list(part.members)}
    typed = {name: unicodedata.normalize("NFKC", text).strip() for name, text in part.typed.items()}
    if part.kind == "share":
        bound = "more_than" if typed.pop("bound") == "more_than" else "at_least"
        return {"kind": part.kind, bound: typed.pop("at_least"), **typed}
    return {
        "kind": part.kind,
        **{
            name: int(text) if name != "category" and re.fullmatch(r"[0-9]{1,9}", text) else text
            for name, text in typed.items()
        },
    }


def _simplest(condition: dict[str, Any]) -> dict[str, Any]:
    if condition["kind"] not in GROUPS:
        return condition
    parts = [_simplest(one) for one in condition["of"]]
    return parts[0] if len(parts) == 1 else {**condition, "of": parts}


_PLACE: Final = re.compile(r"condition((?:\.of\[\d+\])*)(?:\.(\w+))?")


def errors(problems: Iterable[FieldError]) -> tuple[dict[str, LazyMessage], tuple[FieldError, ...]]:
    """The complaints of `as_rule` by the name of their field, and those that are about no field."""
    found: dict[str, LazyMessage] = {}
    rest = []
    for one in problems:
        place = _PLACE.fullmatch(one.where) if isinstance(one.where, str) else None
        if place is None or place[2] is None:
            rest.append(one)
            continue
        path = ".".join([ROOT, *re.findall(r"\d+", place[1])])
        found[f"{path}.{'at_least' if place[2] == 'more_than' else place[2]}"] = one.sentence
    return found, tuple(rest)
