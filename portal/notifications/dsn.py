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

MAX_MAILBOX_BYTES: Final = 64 << 20
"""The maximum size of a mailbox."""
MAX_MESSAGE_BYTES: Final = 1 << 20
"""The number of bytes read from each message. The report is at the start, so the rest is ignored."""
MAX_MESSAGES: Final = 10_000
MAX_PARTS: Final = 50
MAX_RECIPIENTS: Final = 100

_FROM: Final = re.compile(rb"(?:\A|\r?\n\r?\n)From [^\r\n]*\r?\n")
_LINK: Final = re.compile(r"(?i)\b(?:https?|www)\b\S*|\S*/invitation\S*|[A-Za-z0-9_=-]{32,}")
_ADDRESS: Final = re.compile(r"[^\s<>;,]{1,256}@[^\s<>;,]{1,256}")
_MESSAGE_ID: Final = re.compile(r"<\s*([^<>@\s]{1,128})@[^<>\s]{1,255}>")


@dataclass(frozen=True)
class Bounce:
    """A failed delivery to one recipient. ``name`` is the local part of the Message-ID, if reported."""

    name: str | None
    recipients: tuple[str, ...]
    reason: str


def redact_server_text(text: str) -> str:
    """Return a mail server's *text* as one line, with URLs and token-like strings redacted.

    Servers may quote a rejected message, which can contain a sign-in link.
    """
    return " ".join(_LINK.sub("…", text).split())[:300]


def split_mailbox(data: bytes) -> Iterator[bytes]:
    """Yield the messages in *data*, which is either a single message or an mbox."""
    if not data.startswith(b"From "):
        yield data[:MAX_MESSAGE_BYTES]
        return
    starts = list(_FROM.finditer(data))[:MAX_MESSAGES]
    for number, start in enumerate(starts):
        end = starts[number + 1].start() if number + 1 < len(starts) else len(data)
        yield data[start.end() : min(end, start.end() + MAX_MESSAGE_BYTES)]


def parse_bounces(message: bytes) -> tuple[Bounce, ...]:
    """Return the failures that a message reports; none if it is not a bounce or cannot be parsed."""
    if message.lower().count(b"content-type:") > MAX_PARTS:
        return ()
    try:
        parsed = message_from_bytes(message, policy=policy.compat32)
        if parsed.get_content_type() != "multipart/report":
            return ()
        parts = list(parsed.walk())[: MAX_PARTS + 1]
        return tuple(_iter_failures(parts))
    except (RecursionError, ValueError, LookupError, TypeError, AttributeError):
        return ()  # The parser failed on a malformed report.


def _iter_failures(parts: list[Message]) -> Iterator[Bounce]:
    name = _find_message_id(parts)
    for part in parts:
        if part.get_content_type() not in {"message/delivery-status", "message/global-delivery-status"}:
            continue
        blocks = part.get_payload()
        for block in (blocks if isinstance(blocks, list) else [])[: MAX_RECIPIENTS + 1]:
            if isinstance(block, Message) and _get_field(block, "Action").casefold() == "failed":
                yield Bounce(name, _get_recipients(block), _get_reason(block))


def _get_field(block: Message, name: str) -> str:
    return " ".join(str(block.get(name, "")).split())[:1_000]


def _find_message_id(parts: list[Message]) -> str | None:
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


def _get_recipients(block: Message) -> tuple[str, ...]:
    """Return the original recipient, then the final recipient as the last server saw it."""
    fields = (_get_field(block, name).partition(";")[2] for name in ("Original-Recipient", "Final-Recipient"))
    return tuple(dict.fromkeys(match.group() for field in fields if (match := _ADDRESS.search(field))))


def _get_reason(block: Message) -> str:
    status = _get_field(block, "Status")[:20]
    text = _get_field(block, "Diagnostic-Code").partition(";")[2] or _get_field(block, "Diagnostic-Code")
    return redact_server_text(f"{status} {text}".strip() or "returned by the mail server")
