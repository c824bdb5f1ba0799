"""What people type into this room, checked. Pure. Each raises `ValidationError` at the field *where*."""

from __future__ import annotations

from datetime import datetime
from typing import Final
from urllib.parse import urlsplit

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg

_LONGEST: Final = 8_000
"""Characters of a free text."""


def _invalid(where: str, sentence: LazyMessage) -> ValidationError:
    return ValidationError([FieldError(where, sentence)])


def text(where: str, given: str, longest: int = _LONGEST) -> str:
    """A text of 1 to *longest* characters, trimmed."""
    given = given.strip()
    if not given:
        raise _invalid(where, msg("Please fill this in."))
    if len(given) > longest:
        raise _invalid(where, msg("At most %(n)s characters.", n=longest))
    return given


def optional(where: str, given: str | None, longest: int = _LONGEST) -> str | None:
    """As `text`; None where nothing was typed."""
    return text(where, given, longest) if given and given.strip() else None


def past(where: str, at: datetime, now: datetime) -> datetime:
    """A time that has come."""
    if at > now:
        raise _invalid(where, msg("This time is still to come."))
    return at


def web_address(url: str | None) -> str | None:
    """*url* if it is one of the web. A page shows it as a link, so ``javascript:`` stops here."""
    url = optional("url", url, 2_000)
    if url is not None:
        try:
            parts = urlsplit(url)
        except ValueError:
            parts = urlsplit("")
        if parts.scheme not in {"http", "https"} or not parts.hostname:
            raise _invalid("url", msg("Give an address that begins with https:// or http://."))
    return url
