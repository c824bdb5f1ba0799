"""Encode log entries, either in the clear or as salted commitments.

The log is public, so it must not reveal what members do (invariant 6). Most entries are therefore ``{"v",
"at", "content"}``, where ``content`` is a hash of a random salt and the event's canonical JSON. Anyone who
has the salt and the content can verify the entry. Without the salt it cannot be guessed, however few the
possibilities are. Erasing the salt makes an entry permanently unreadable and leaves the log valid.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from datetime import UTC, datetime
from hashlib import sha256
from typing import Any, Final

from portal.core.digest import canonical

KEY_CHANGED: Final = "audit:key:changed"
"""Announces the log's new key under a signature of the old one, so that verifiers can follow a rotation."""
PUBLIC: Final = frozenset(
    {
        KEY_CHANGED,
        "letters:letter:issued",
        "letters:letter:archived",
        "letters:letter:published",
        "letters:letter:withdrawn",
        "letters:letter:superseded",
    }
)
"""The entry kinds that must be public, because they are needed to verify a letter or the log."""
SALT_BYTES: Final = 16


def is_public(kind: str) -> bool:
    """Return whether entries of this kind are written in the clear."""
    return kind in PUBLIC


def time_text(at: datetime) -> str:
    """Format a time for an entry: RFC 3339 in UTC, with microseconds."""
    return at.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def person_hash(salt: bytes, person_id: str) -> str:
    """Return an entry's pseudonym for a person: ``sha256:`` over the salt and id. The salt is private."""
    return "sha256:" + sha256(salt + person_id.encode()).hexdigest()


def commit(salt: bytes, content: Mapping[str, Any]) -> str:
    """Return the commitment to *content*: ``sha256:`` over *salt* and its canonical JSON (RFC 8785)."""
    return "sha256:" + sha256(salt + canonical(content)).hexdigest()


def entry_bytes(content: Mapping[str, Any], at: datetime, salt: bytes) -> bytes:
    """Return the bytes that are hashed into the log for *content*.

    *content* has the keys ``kind``, ``subject``, ``person`` and ``payload``. It is written in the clear for a
    public kind, and otherwise as a commitment under *salt*.
    """
    header = {"v": 1, "at": time_text(at)}
    if is_public(content["kind"]):
        return canonical({**header, **content})
    return canonical({**header, "content": commit(salt, content)})


def opens(entry: bytes, opening: Mapping[str, Any]) -> bool:
    """Return whether *opening* (a hex ``salt`` and ``content``) matches the entry's commitment.

    Returns False for an entry that is not a commitment.
    """
    try:
        fields = json.loads(entry)
        salt = bytes.fromhex(opening["salt"])
        # A shorter salt could be guessed, and other lengths would let part of the content pass as salt.
        return len(salt) == SALT_BYTES and bool(fields["content"] == commit(salt, opening["content"]))
    except (ValueError, KeyError, TypeError, RecursionError):
        return False
