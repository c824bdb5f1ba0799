"""Keep the module paths and names of earlier releases working, with a `DeprecationWarning`.

``_compat.json`` holds the table. An old path imports the same module object as the new one, so classes, state
and monkeypatching agree. Type checkers do not see these aliases.
"""

from __future__ import annotations

import functools
import importlib.util
import json
import sys
import warnings
from collections.abc import Callable, Sequence
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, Final

_TABLE: Final = json.loads(Path(__file__).with_suffix(".json").read_bytes())
MODULES: Final[dict[str, str]] = _TABLE["modules"]
"""Old module path -> current module path."""
NAMES: Final[dict[str, dict[str, str]]] = _TABLE["names"]
"""Current module path -> {old attribute: "module:attribute"}, for names that were renamed or moved out."""
ORIGINS: Final[dict[str, str]] = _TABLE["origins"]
"""Current "module:name" of a use case -> its "module:name" in version 0.1, where they differ."""
METHODS: Final[dict[str, dict[str, str]]] = _TABLE["methods"]
"""Current "module:class" -> {old name: current name}, for methods and properties that were renamed."""

_OLD_PACKAGES: Final = {path.rpartition(".")[0] for path in MODULES}
_PATCHED_MODULES: Final = {*NAMES, *_OLD_PACKAGES, *(owner.partition(":")[0] for owner in METHODS)}


def install() -> None:
    """Register the import hook."""
    sys.meta_path.insert(0, _Finder())


def get_original_name(module: str, qualname: str) -> str:
    """Return the dotted name that a function had in version 0.1, for metric labels that must not change."""
    name, dot, attribute = qualname.partition(".")
    current = f"{module}:{name}"
    return ORIGINS.get(current, current).replace(":", ".") + dot + attribute


def _warn(old: str, new: str) -> None:
    advice = "the portal no longer uses it" if new.startswith("portal._deprecated.") else f"use {new}"
    warnings.warn(f"{old} is deprecated; {advice}", DeprecationWarning, stacklevel=_count_own_frames())


def _count_own_frames() -> int:
    """Return the `warnings.warn` stack level of the code that used the old name."""
    frame, level = sys._getframe(1), 1  # noqa: SLF001 - the warnings module does the same
    while frame.f_back and frame.f_code.co_filename in {__file__, importlib.__file__}:
        frame, level = frame.f_back, level + 1
    return level


def _make_getattr(path: str) -> Callable[[str], Any]:
    """Return a module ``__getattr__`` (PEP 562) that resolves the old attributes and submodules of *path*."""

    def get_old_attribute(name: str) -> Any:
        if target := NAMES.get(path, {}).get(name):
            module, _, attribute = target.partition(":")
            _warn(f"{path}.{name}", target.replace(":", "."))
            value = importlib.import_module(module)
            return getattr(value, attribute) if attribute else value
        if f"{path}.{name}" in MODULES:
            return importlib.import_module(f"{path}.{name}")
        raise AttributeError(f"module {path!r} has no attribute {name!r}")

    return get_old_attribute


def _make_alias(member: Any, old: str, new: str) -> Any:
    """Return a copy of a method or property that warns when it is used.

    Looking it up on the class does not warn, because WTForms and Pydantic read every class attribute.
    """
    if isinstance(member, classmethod | staticmethod):
        return type(member)(_make_alias(member.__func__, old, new))
    if isinstance(member, property | functools.cached_property):
        return property(_make_alias(member.__get__, old, new))

    @functools.wraps(member)
    def alias(*args: Any, **kwargs: Any) -> Any:
        _warn(old, new)
        return member(*args, **kwargs)

    return alias


def _add_old_methods(cls: Any, renamed: dict[str, str]) -> None:
    """Give *cls* its old method names. A subclass may override a method under either name."""

    def link_names(owner: type) -> None:
        for old, new in renamed.items():
            namespace = next(vars(base) for base in owner.__mro__ if old in vars(base) or new in vars(base))
            if old not in namespace:
                setattr(owner, old, _make_alias(namespace[new], f"{cls.__name__}.{old}", new))
            elif new not in namespace:
                setattr(owner, new, namespace[old])

    def init_subclass(subclass: Any, /, **kwargs: Any) -> None:
        super(cls, subclass).__init_subclass__(**kwargs)
        link_names(subclass)

    link_names(cls)
    cls.__init_subclass__ = classmethod(init_subclass)


class _AliasLoader(Loader):
    """Load an old path as the current module. An old package stays a stub, so that its submodules resolve."""

    def exec_module(self, module: ModuleType) -> None:
        path = module.__name__
        _warn(path, MODULES[path])
        if path in _OLD_PACKAGES:
            vars(module)["__getattr__"] = _make_getattr(path)
        else:
            sys.modules[path] = importlib.import_module(MODULES[path])

    def get_code(self, path: str) -> CodeType | None:
        """Support ``python -m OLD_PATH``."""
        spec = importlib.util.find_spec(MODULES[path])
        assert spec is not None and isinstance(spec.loader, SourceFileLoader)  # noqa: PT018 - for mypy
        return spec.loader.get_code(spec.name)


class _FallbackLoader(SourceFileLoader):
    """Load a current module, and give it and its classes their old attributes."""

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        vars(module)["__getattr__"] = _make_getattr(module.__name__)
        prefix = f"{module.__name__}:"
        for owner, renamed in METHODS.items():
            if owner.startswith(prefix):
                _add_old_methods(vars(module)[owner.removeprefix(prefix)], renamed)


class _Finder(MetaPathFinder):
    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname in MODULES:
            # `python -m` puts the origin in sys.argv[0], from which click takes the program's name.
            origin = fullname.replace(".", "/") + ".py"
            return ModuleSpec(fullname, _AliasLoader(), origin=origin, is_package=fullname in _OLD_PACKAGES)
        if fullname not in _PATCHED_MODULES:
            return None
        spec = PathFinder.find_spec(fullname, path, target)
        if spec is not None and spec.origin is not None:
            spec.loader = _FallbackLoader(fullname, spec.origin)
        return spec


def escape_member_cell(cell: str) -> str:
    """Stand in for ``members.tables.guarded``, whose parameter had another name than its replacement's."""
    return str(importlib.import_module("portal.lib.spreadsheets.formulas").escape_formula(cell))
