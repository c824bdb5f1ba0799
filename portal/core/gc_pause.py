"""Pause the garbage collector during large imports."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def pause_gc() -> Iterator[None]:
    """Disable cyclic garbage collection within the block.

    While many objects are being allocated, the collector rescans them repeatedly, although a large table has
    no reference cycles. Several threads may be in the block at once. The first to exit re-enables collection
    for all of them, which only costs time.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
