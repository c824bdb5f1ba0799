"""Python's search for cycles of objects, which a large table makes slow and has none of. Pure."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def no_search_for_cycles() -> Iterator[None]:
    """Suspend the search, which looks through all that is there again and again while much is made.

    It took a quarter of the time of reading a list of 100,000 works.
    Several threads may be in it at once; the first to leave ends it for all, which costs time only.
    """
    searches = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if searches:
            gc.enable()
