"""Compare named inputs and outputs, such as a command's options or the fields of an API response."""

from collections.abc import Iterator
from typing import TypedDict


class Field(TypedDict, total=False):
    """An input or output. Without *types* or *choices*, any is allowed."""

    required: bool
    types: list[str]
    choices: list[str]


Fields = dict[str, Field]
"""Fields by name. A nested field's name is its parent's, a dot and its own."""


def _is_subset(inner: list[str] | None, outer: list[str] | None) -> bool:
    return outer is None or (inner is not None and set(inner) <= set(outer))


def compare_inputs(released: Fields, current: Fields) -> Iterator[str]:
    """Yield each reason why input that the release accepted could be rejected now."""
    for name, old in released.items():
        if (new := current.get(name)) is None:
            yield f"{name} was removed"
        elif not _is_subset(old.get("types"), new.get("types")):
            yield f"{name} accepts only {new['types']}"
        elif not _is_subset(old.get("choices"), new.get("choices")):
            yield f"{name} accepts only {new['choices']}"
    for name, new in current.items():
        parent = name.rpartition(".")[0]
        if parent and parent not in released:
            continue  # Old callers omit the whole parent.
        if new.get("required") and not released.get(name, {}).get("required"):
            yield f"{name} is now required"


def compare_outputs(released: Fields, current: Fields) -> Iterator[str]:
    """Yield each reason why a reader of the release's output could fail now. New choices are allowed."""
    for name, old in released.items():
        if (new := current.get(name)) is None:
            yield f"{name} was removed"
        elif old.get("required") and not new.get("required"):
            yield f"{name} may now be missing"
        elif not _is_subset(new.get("types"), old.get("types")):
            yield f"{name} may now have another type"
