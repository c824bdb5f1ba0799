"""How the headers of a message are written, so that every mail program shows the subject as it is."""

from __future__ import annotations

from email.header import Header
from email.headerregistry import BaseHeader, HeaderRegistry
from email.policy import SMTP, EmailPolicy
from functools import lru_cache
from typing import Any, Final


class _Headers(HeaderRegistry):
    """The standard library makes a new class for every header, and parses the same sender again and again."""

    __getitem__ = lru_cache(maxsize=64)(HeaderRegistry.__getitem__)
    _parsed = lru_cache(maxsize=256)(HeaderRegistry.__call__)

    def __call__(self, name: str, value: Any) -> BaseHeader:
        return self._parsed(name, value) if isinstance(value, str) else super().__call__(name, value)


@lru_cache(maxsize=256)
def _encoded(subject: str, linesep: str) -> str:
    """Many get the same subject, and it is measured letter by letter."""
    charset = "us-ascii" if subject.isascii() else "utf-8"
    return Header(subject, charset, maxlinelen=76, header_name="Subject").encode(linesep=linesep)


class _WholeSubjects(EmailPolicy):
    """`EmailPolicy`, with a subject that comes back letter by letter.

    The standard library encodes only the words of a subject that need it, and breaks the line beside them:
    the reader sees two spaces there, or one at the beginning. Here the whole subject is encoded (RFC 2047),
    or none of it.
    """

    def fold(self, name: str, value: Any) -> str:
        """The header *name* as it is sent, in lines of at most 76 characters where that can be."""
        if name.lower() != "subject":
            return str(super().fold(name, value))
        return f"{name}: {_encoded(str(value), self.linesep)}{self.linesep}"

    def fold_binary(self, name: str, value: Any) -> bytes:
        """`fold`, as bytes."""
        if name.lower() != "subject":
            return bytes(super().fold_binary(name, value))
        return self.fold(name, value).encode("ascii")


ASCII: Final = _WholeSubjects(header_factory=_Headers(), linesep=SMTP.linesep)
"""For addresses in ASCII."""
UTF8: Final = _WholeSubjects(header_factory=_Headers(), linesep=SMTP.linesep, utf8=True)
"""For addresses with other characters; the mail server must know SMTPUTF8."""
