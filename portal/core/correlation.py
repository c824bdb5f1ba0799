"""Which request all of this comes from: one id from the click to the jobs and mails that it caused.

It belongs to what a thread is doing at the moment, so that every line that is logged meanwhile has it.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_cause: ContextVar[str | None] = ContextVar("rensho_cause", default=None)


def cause() -> str | None:
    """The id of the request that the present work comes from (32 hexadecimal digits); None outside of any."""
    return _cause.get()


@contextmanager
def caused_by(request_id: str) -> Iterator[None]:
    """Say that what is done in this block comes from *request_id*."""
    token = _cause.set(request_id)
    try:
        yield
    finally:
        _cause.reset(token)
