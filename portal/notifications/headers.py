"""Email header policies that make every mail client display the subject correctly."""

from __future__ import annotations

from email.header import Header
from email.headerregistry import BaseHeader, HeaderRegistry
from email.policy import SMTP, EmailPolicy
from functools import lru_cache
from typing import Any, Final


class _CachingHeaderRegistry(HeaderRegistry):
    """A header registry with caches. The standard one creates a class and reparses for every header."""

    __getitem__ = lru_cache(maxsize=64)(HeaderRegistry.__getitem__)
    _parsed = lru_cache(maxsize=256)(HeaderRegistry.__call__)

    def __call__(self, name: str, value: Any) -> BaseHeader:
        return self._parsed(name, value) if isinstance(value, str) else super().__call__(name, value)


@lru_cache(maxsize=256)
def _encode_subject(subject: str, linesep: str) -> str:
    """Encode and fold a subject. Cached, because that is slow and many recipients share a subject."""
    charset = "us-ascii" if subject.isascii() else "utf-8"
    return Header(subject, charset, maxlinelen=76, header_name="Subject").encode(linesep=linesep)


class _ExactSubjectPolicy(EmailPolicy):
    """An `EmailPolicy` that preserves the subject exactly.

    The standard library encodes only the words that need it and folds the line next to them, so the reader
    sees a doubled or leading space. This policy encodes either the entire subject (RFC 2047) or none of it.
    """

    def fold(self, name: str, value: Any) -> str:
        """Fold the header *name* into lines of at most 76 characters where possible."""
        if name.lower() != "subject":
            return str(super().fold(name, value))
        return f"{name}: {_encode_subject(str(value), self.linesep)}{self.linesep}"

    def fold_binary(self, name: str, value: Any) -> bytes:
        """Fold the header like `fold`, returning bytes."""
        if name.lower() != "subject":
            return bytes(super().fold_binary(name, value))
        return self.fold(name, value).encode("ascii")


ASCII_POLICY: Final = _ExactSubjectPolicy(header_factory=_CachingHeaderRegistry(), linesep=SMTP.linesep)
"""The policy for ASCII email addresses."""
UTF8_POLICY: Final = _ExactSubjectPolicy(
    header_factory=_CachingHeaderRegistry(), linesep=SMTP.linesep, utf8=True
)
"""The policy for non-ASCII email addresses. The mail server must support SMTPUTF8."""
