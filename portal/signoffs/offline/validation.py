"""What a company said by telephone, on paper or by mail: what staff has to write down of it. Pure.

Nothing is assumed. What was not said is not consented to, and of the choices the narrowest is taken.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from pathlib import PurePath
from typing import Any, Final

from portal.core.errors import FieldError
from portal.core.i18n.messages import LazyMessage, msg
from portal.members.authority_rules import MAX_BYTES, MAX_FILES, kept_name, media_type
from portal.signoffs.consents import Listing, Naming

MAX_NAME: Final = 200
"""Characters of a name, or of an office held."""
_LAYOUT: Final = frozenset("\t\n\f\r\x1b")
"""Control characters that texts and mails have; ESC begins Japanese characters in ISO-2022-JP."""


class Channel(StrEnum):
    """By which way the company said it."""

    telephone = "telephone"
    paper = "paper"
    mail = "mail"
    meeting = "meeting"


CHANNEL_WORDS: Final[Mapping[Channel, LazyMessage]] = {
    Channel.telephone: msg("by telephone"),
    Channel.paper: msg("on paper"),
    Channel.mail: msg("by e-mail"),
    Channel.meeting: msg("in a meeting"),
}


@dataclass(frozen=True)
class Heard:
    """Who said it in the company's name (name, office held), by which way, when (UTC)."""

    name: str
    office: str
    channel: Channel | str
    at: datetime


def heard_problems(heard: Heard, *, opened_at: datetime, now: datetime) -> Iterator[FieldError]:
    """What is missing or cannot be: nobody answers a vote before it opens, or later than now."""
    for field, text, sentence in (
        ("name", heard.name, msg("Say who spoke for the company.")),
        ("office", heard.office, msg("Say which office this person holds in the company.")),
    ):
        if not text.strip():
            yield FieldError(field, sentence)
        elif len(text) > MAX_NAME:
            yield FieldError(field, msg("At most %(n)s characters.", n=MAX_NAME))
    if heard.channel not in set(Channel):
        yield FieldError("channel", msg("Say by which way the company answered."))
    # Whoever enters it knows the minute, and the vote may have opened within it.
    if heard.at < opened_at.replace(second=0, microsecond=0):
        yield FieldError(
            "at", msg("This was before the vote opened: the company cannot have meant this text.")
        )
    if heard.at > now:
        yield FieldError("at", msg("This time has not come yet."))


def as_said(consents: Mapping[str, Any]) -> dict[str, Any]:
    """The consents of an approval as the company said them; what it did not say is not given."""
    return {
        "text": consents.get("text") is True,
        "mandate": consents.get("mandate") is True,
        "naming": consents.get("naming") or Naming.unnamed.value,
        "listing": consents.get("listing") or Listing.withheld.value,
        "corrections": consents.get("corrections") is True,
    }


def evidence_problems(files: Sequence[tuple[str, bytes]]) -> Iterator[FieldError]:
    """What is wrong with the files (name, bytes) that show what was said; one at least is needed."""
    if not files:
        yield FieldError("files", msg("Add what shows it: the scan, the note of the call, or the mail."))
    if len(files) > MAX_FILES:
        yield FieldError("files", msg("At most %(n)s files.", n=MAX_FILES))
    for name, data in files:
        if not data:
            yield FieldError("files", msg("%(name)s is empty.", name=name))
        elif len(data) > MAX_BYTES:
            yield FieldError("files", msg("%(name)s is larger than %(n)s MB.", name=name, n=MAX_BYTES >> 20))
        elif evidence_type(data) is None:
            yield FieldError(
                "files", msg("%(name)s is no whole PDF, PNG or JPEG file, and no text or mail.", name=name)
            )


def evidence_type(data: bytes) -> str | None:
    """What the bytes are, whatever the file is called: a picture, a PDF, or text (a mail is text)."""
    found = media_type(data)
    if found is not None:
        return found
    try:
        text = data.decode("utf-8")
    except UnicodeDecodeError:
        return None
    is_text = all(one >= " " or one in _LAYOUT for one in text) and not text.startswith("%PDF-")
    return "text/plain" if is_text else None


def evidence_name(name: str, kind: str) -> str:
    """The name a file is downloaded under, with the ending of what it is."""
    if kind != "text/plain":
        return kept_name(name, kind)
    ending = ".eml" if name.casefold().endswith(".eml") else ".txt"
    return f"{PurePath(kept_name(name, 'application/pdf').removesuffix('.pdf')).stem or 'file'}{ending}"
