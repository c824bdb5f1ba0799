"""A plugin of pytest: ``make test ARGS="-p tests.faults.every_use_case -m 'not browser and not slow'"``.

The tests know how to get every use case done, those of worker, API and command line too. So the first time that
one is done on a kind of database, each of its statements fails once before, COMMIT included. Nothing may be
committed by then, and the test has to pass as if nothing had happened.
"""

import threading
from collections import Counter
from collections.abc import Iterator

import pytest
from flask import has_request_context, request

from portal import db
from tests.faults.failing import fail_each, failing

_failed: dict[tuple[str, str], int] = {}
_met: set[str] = set()
_busy = threading.Lock()


def _name(use_case) -> str:
    """What wraps other use cases, as the API's does, is another at each address."""
    inner = getattr(use_case, "func", use_case)
    name = f"{inner.__module__}.{inner.__qualname__}"
    return f"{name} {request.endpoint}" if "<locals>" in name and has_request_context() else name


@pytest.fixture(autouse=True)
def failing_first(request, monkeypatch):
    run = db.transactions._run

    def after_each_failure(use_case, act, /, *args, **kw):
        name, database = _name(use_case), db.current()
        key = name, database.write.name
        if name.startswith("portal."):
            _met.add(name)
        repeatable = not any(isinstance(one, Iterator) for one in (*args, *kw.values()))
        in_turn = threading.current_thread() is threading.main_thread() and not _busy.locked()
        if name not in _met or key in _failed or not (repeatable and in_turn):
            return run(use_case, act, *args, **kw)
        with _busy, failing(database) as fault:
            _failed[key], answer = fail_each(fault, lambda: run(use_case, act, *args, **kw))
        return answer

    # Those have failures of their own, or count how often a row is locked.
    if request.path.parent.name != "faults" and "hold_the_same_row" not in request.node.name:
        monkeypatch.setattr(db.transactions, "_run", after_each_failure)


def pytest_terminal_summary(terminalreporter):
    for kind, count in Counter(kind for _, kind in _failed).items():
        statements = sum(many for (_, on), many in _failed.items() if on == kind)
        terminalreporter.write_line(f"{kind}: {statements} statements of {count} use cases failed in turn")
    left = sorted(_met - {name for name, _ in _failed})
    terminalreporter.write_line(f"met, but never done to the end in this way: {', '.join(left) or 'none'}")
