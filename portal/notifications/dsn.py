"""Parse bounce messages (delivery status notifications, RFC 3464).

Anyone can write to the bounce mailbox, so all input is bounded. A report is trusted only to say that one of
our messages, which it must identify, was not delivered.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from email import message_from_bytes, policy
from email.message import Message
from typing import Final

MAX_BYTES: Final = 64 << 20
"""The maximum size of a mailbox."""
MAX_MESSAGE: Final = 1 << 20
"""The number of bytes read from each message. The report is at the start, so the rest is ignored."""
MAX_MESSAGES: Final = 10_000
MAX_PARTS: Final = 50
MAX_RECIPIENTS: Final = 100

_FROM: Final = re.compile(rb"(?:\A|\r?\n\r?\n)From [^\r\n]*\r?\n")
_LINK: Final = re.compile(r"(?i)\b(?:https?|www)\b\S*|\S*/invitation\S*|[A-Za-z0-9_=-]{32,}")
_ADDRESS: Final = re.compile(r"[^\s<>;,]{1,256}@[^\s<>;,]{1,256}")
_MESSAGE_ID: Final = re.compile(r"<\s*([^<>@\s]{1,128})@[^<>\s]{1,255}>")


@dataclass(frozen=True)
class Returned:
    """A failed delivery to one recipient. ``name`` is the local part of the Message-ID, if reported."""

    name: str | None
    recipients: tuple[str, ...]
    reason: str


def without_secrets(text: str) -> str:
    """Return a mail server's *text* as one line, with URLs and token-like strings redacted.

    Servers may quote a rejected message, which can contain a sign-in link.
    """
    return " ".join(_LINK.sub("…", text).split())[:300]


def split(data: bytes) -> Iterator[bytes]:
    """Yield the messages in *data*, which is either a single message or an mbox."""
    if not data.startswith(b"From "):
        yield data[:MAX_MESSAGE]
        return
    starts = list(_FROM.finditer(data))[:MAX_MESSAGES]
    for number, start in enumerate(starts):
        end = starts[number + 1].start() if number + 1 < len(starts) else len(data)
        yield data[start.end() : min(end, start.end() + MAX_MESSAGE)]


def read(message: bytes) -> tuple[Returned, ...]:
    """Return the failures that a message reports; none if it is not a bounce or cannot be parsed."""
    if message.lower().count(b"content-type:") > MAX_PARTS:
        return ()
    try:
        parsed = message_from_bytes(message, policy=policy.compat32)
        if parsed.get_content_type() != "multipart/report":
            return ()
        parts = list(parsed.walk())[: MAX_PARTS + 1]
        return tuple(_failures(parts))
    except (RecursionError, ValueError, LookupError, TypeError, AttributeError):
        return ()  # The parser failed on a malformed report.


def _failures(parts: list[Message]) -> Iterator[Returned]:
    name = _name(parts)
    for part in parts:
        if part.get_content_type() not in {"message/delivery-status", "message/global-delivery-status"}:
            continue
        blocks = part.get_payload()
        for block in (blocks if isinstance(blocks, list) else [])[: MAX_RECIPIENTS + 1]:
            if isinstance(block, Message) and _field(block, "Action").casefold() == "failed":
                yield Returned(name, _recipients(block), _reason(block))


def _field(block: Message, name: str) -> str:
    return " ".join(str(block.get(name, "")).split())[:1_000]


def _name(parts: list[Message]) -> str | None:
    """Return the local part of the bounced message's Message-ID, from the returned headers."""
    for part in parts[1:]:
        if part.get_content_type() in {"text/rfc822-headers", "message/global-headers"}:
            payload = part.get_payload(decode=True)
            text = payload.decode("ascii", "replace") if isinstance(payload, bytes) else ""
            header = re.search(r"(?im)^message-id:\s*(<[^<>\r\n]+>)", text[:20_000])
            message_id = header.group(1) if header else ""
        else:
            message_id = str(part.get("Message-ID", ""))
        if match := _MESSAGE_ID.fullmatch(message_id.strip()):
            return match.group(1)
    return None


def _recipients(block: Message) -> tuple[str, ...]:
    """Return the original recipient, then the final recipient as the last server saw it."""
    fields = (_field(block, name).partition(";")[2] for name in ("Original-Recipient", "Final-Recipient"))
    return tuple(dict.fromkeys(match.group() for field in fields if (match := _ADDRESS.search(field))))


def _reason(block: Message) -> str:
    status = _field(block, "Status")[:20]
    text = _field(block, "Diagnostic-Code").partition(";")[2] or _field(block, "Diagnostic-Code")
    return without_secrets(f"{status} {text}".strip() or "returned by the mail server")
