"""Replace a function of the portal for one test."""

import sys
from functools import lru_cache, wraps

_REPLACEMENTS = {}


def replace_function(monkeypatch, function, replacement, *, outside=()):
    """Call *replacement* instead of *function*, in every module that has imported it by name.

    A module that is first imported during the test keeps the wrapper, which then calls *function* again.
    The other modules of the packages *outside* keep calling *function*.
    """

    @wraps(function)
    def wrapper(*args, **kwargs):
        return _REPLACEMENTS.get(function, function)(*args, **kwargs)

    monkeypatch.setitem(_REPLACEMENTS, function, replacement)
    for name, module in _list_portal_modules(len(sys.modules)):
        if vars(module).get(function.__name__) is function and (
            name == function.__module__ or not name.startswith(outside)
        ):
            monkeypatch.setattr(module, function.__name__, wrapper)


@lru_cache(1)
def _list_portal_modules(_module_count):
    return [(name, module) for name, module in list(sys.modules.items()) if name.startswith("portal.")]
