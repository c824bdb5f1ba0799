"""Write a signature as short text, such as ``a / b c= * d **e``, and compare two of them.

The notation is Python's, without commas, annotations or default values.
"""

import inspect
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from pydantic import BaseModel


def format_signature(function: Any) -> str | None:
    """Return the signature's text, or None if it has none."""
    if isinstance(function, type) and issubclass(function, BaseModel):
        function.model_rebuild()  # A deferred model has no signature of its own until it is built.
    try:
        parameters = inspect.signature(function).parameters.values()
    except (TypeError, ValueError):
        return None
    bare = [
        item.replace(annotation=item.empty, default=item.empty if item.default is item.empty else None)
        for item in parameters
    ]
    return str(inspect.Signature(bare)).strip("()").replace("=None", "=").replace(",", "")


@dataclass
class _Parameters:
    positional: list[str] = field(default_factory=list)
    keywords: set[str] = field(default_factory=set)
    required: set[str] = field(default_factory=set)
    variadic: set[str] = field(default_factory=set)


def _parse_signature(text: str) -> _Parameters:
    parameters, is_keyword_only = _Parameters(), False
    for word in text.split():
        if word == "/":
            parameters.keywords.clear()
        elif word.startswith("*"):
            is_keyword_only = True
            if word != "*":
                parameters.variadic.add("**kwargs" if word.startswith("**") else "*args")
        else:
            name = word.removesuffix("=")
            parameters.keywords.add(name)
            if not is_keyword_only:
                parameters.positional.append(name)
            if name == word:
                parameters.required.add(name)
    return parameters


def compare_signatures(released: str, current: str) -> Iterator[str]:
    """Yield each reason why a call that the released signature accepted could fail now."""
    old, new = _parse_signature(released), _parse_signature(current)
    removed = old.variadic - new.variadic
    if "**kwargs" not in new.variadic:
        removed |= old.keywords - new.keywords
    yield from (f"no longer accepts {name}" for name in sorted(removed))
    if "*args" not in new.variadic:
        yield from (f"no longer accepts {name} by position" for name in old.positional[len(new.positional) :])
    supplied = set(old.required)
    for old_name, new_name in zip(old.positional, new.positional, strict=False):
        if old_name in old.keywords and old_name != new_name:
            yield f"takes {new_name} in place of {old_name}"
        if old_name in old.required:
            supplied.add(new_name)
    yield from (f"now requires {name}" for name in sorted(new.required - supplied))
