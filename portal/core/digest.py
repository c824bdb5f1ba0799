"""Digests: ``sha256:`` and 64 hexadecimal digits, over RFC 8785 canonical JSON or over bytes."""

from __future__ import annotations

import hashlib
import json
from contextlib import suppress
from typing import Any, Final

import rfc8785

_PLAIN: Final = json.JSONEncoder(ensure_ascii=False, sort_keys=True, separators=(",", ":"))


def canonical(value: Any) -> bytes:
    """*value* as canonical JSON (RFC 8785), UTF-8.

    Raises `rfc8785.CanonicalizationError` for what JSON cannot hold (NaN, integers beyond 2**53-1).
    """
    if _is_plain(value):
        with suppress(UnicodeEncodeError):  # a lone surrogate, which is refused below
            return _PLAIN.encode(value).encode()
    return rfc8785.dumps(value)


def _is_plain(value: Any) -> bool:
    """Whether the standard library, several times as quick, writes *value* as RFC 8785 does.

    They differ in fractions (§3.2.2.3), and in the order of names beyond ASCII (§3.2.3).
    """
    kind = type(value)
    if kind is dict:
        for name, one in value.items():
            if not (type(name) is str and name.isascii() and (type(one) is str or _is_plain(one))):
                return False
        return True
    if kind is list:
        return all(map(_is_plain, value))
    return kind is str or kind is bool or value is None or (kind is int and abs(value) < 2**53)


def digest_of(value: Any) -> str:
    """The digest of a JSON value: SHA-256 over its canonical form."""
    return digest_bytes(canonical(value))


def digest_bytes(data: bytes) -> str:
    """The digest of a file's bytes."""
    return "sha256:" + hashlib.sha256(data).hexdigest()
