"""Replace a function of the portal for one test."""

import sys
from functools import wraps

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
    for name, module in list(sys.modules.items()):
        is_kept = name.startswith(outside) and name != function.__module__
        if name.startswith("portal.") and not is_kept and vars(module).get(function.__name__) is function:
            monkeypatch.setattr(module, function.__name__, wrapper)
