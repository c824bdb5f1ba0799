"""Describe and check the public names of Python modules."""

import importlib
import inspect
from collections.abc import Iterator
from enum import EnumType
from functools import cached_property
from types import FunctionType, ModuleType
from typing import Any

import click
from werkzeug.local import LocalProxy

from tools.surface.signatures import compare_signatures, format_signature

_Names = dict[str, str | None]
"""Signatures by name. A class is ``class Name``, and its member ``Name.member``. None only has to exist."""


def describe_module(module: ModuleType) -> _Names:
    """Return the module's ``__all__``, and the public functions, classes and methods that it defines."""
    names: _Names = dict.fromkeys(getattr(module, "__all__", ()))
    for name, value in vars(module).items():
        # Pydantic may add entries such as "Page[Member]", which no program can import.
        if name.startswith("_") or not name.isidentifier() or type(value) is LocalProxy:
            continue
        definition = value.callback if isinstance(value, click.Command) else value
        if not callable(definition) or getattr(definition, "__module__", None) != module.__name__:
            continue
        if isinstance(value, click.Command):
            names[name] = None
        elif isinstance(value, type):
            names[f"class {name}"] = _format_constructor(value)
            names |= {f"{name}.{member}": signature for member, signature in _iter_members(value)}
        elif inspect.isfunction(inspect.unwrap(value)):
            names[name] = format_signature(value)
    return names


def _format_constructor(owner: type) -> str | None:
    """Return None for an enum or a catch-all ``__new__``, whose signatures depend on Python's version."""
    signature = format_signature(owner)
    return None if isinstance(owner, EnumType) or signature == "*args **kwargs" else signature


def _iter_members(owner: type) -> Iterator[tuple[str, str | None]]:
    for name, member in vars(owner).items():
        if name.startswith("_"):
            continue
        if isinstance(member, FunctionType | classmethod | staticmethod):
            yield name, format_signature(getattr(owner, name))
        elif isinstance(member, property | cached_property):
            yield name, None


def check_module(path: str, released: _Names) -> Iterator[str]:
    """Import the module by its released path, and yield each change that could break a caller."""
    try:
        module = importlib.import_module(path)
    except ImportError as error:
        yield f"{path} cannot be imported: {error}"
        return
    for key, signature in released.items():
        name = key.removeprefix("class ")
        try:
            value = _look_up(module, name)
        except AttributeError:
            yield f"{path}.{name} was removed"
            continue
        if key != name and not isinstance(value, type):
            yield f"{path}.{name} is no longer a class"
        elif signature is not None and not callable(value):
            yield f"{path}.{name} is no longer callable"
        elif signature is not None and (current := format_signature(value)) is not None:
            yield from (f"{path}.{name} {problem}" for problem in compare_signatures(signature, current))


def _look_up(module: ModuleType, dotted_name: str) -> Any:
    value: Any = module
    for name in dotted_name.split("."):
        # A property may have become a field, which is a class attribute only if it has a default.
        is_field = name in getattr(value, "__dataclass_fields__", ())
        value = getattr(value, name, None) if is_field else getattr(value, name)
    return value
