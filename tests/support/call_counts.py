"""Measure work in function calls, which do not depend on the machine's speed."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass


@dataclass
class CallCount:
    total: int = 0


@contextmanager
def count_calls() -> Iterator[CallCount]:
    """Count this thread's calls of Python and built-in functions. Work inside a built-in is not counted."""
    calls, previous = CallCount(), sys.getprofile()

    def record(_frame, event: str, _argument) -> None:
        if event in {"call", "c_call"}:
            calls.total += 1

    sys.setprofile(record)
    try:
        yield calls
    finally:
        sys.setprofile(previous)
