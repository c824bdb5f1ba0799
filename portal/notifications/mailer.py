"""What this installation sends mail with: sender, addresses of links, the key of secrets, the way out.

`configure` is called once by the one place that knows the settings (and by a rehearsal for its own).
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from email.message import EmailMessage
from typing import Any, Protocol

from cryptography.fernet import InvalidToken

from portal.core.encryption import Secrets, box


class Backend(Protocol):
    """A way out for one message."""

    def send(self, name: str, message: EmailMessage) -> None:
        """Hand *message* over; *name* is its id.

        Raises `Rejected`, `NotNow`, or `OSError` (no message can be handed over now).
        """


class Rejected(Exception):  # noqa: N818 - reads as what happened
    """The mail server will never take this message; trying again is pointless."""


class NotNow(Exception):  # noqa: N818 - reads as what happened
    """The mail server does not take this message at the moment; others it may."""


@dataclass(frozen=True)
class Reader:
    """How the reader of a message reads dates: an IANA zone (None: the association's), and eras or not."""

    zone: str | None = None
    era: bool = False


def _anybody(_email: str) -> Reader:
    return Reader()


@dataclass(frozen=True)
class Mailer:
    """``sender`` is the From address, ``base_url`` begins every link, ``timezone`` is for times.

    ``reader`` tells how whoever has an address reads dates; who that is, this room does not know.
    """

    backend: Backend
    sender: str
    base_url: str
    secret_key: Secrets = field(repr=False)
    timezone: str = "Asia/Tokyo"
    reader: Callable[[str], Reader] = _anybody
    later: Mapping[str, Callable[[Mapping[str, Any]], Mapping[str, Any]]] = field(default_factory=dict)
    """By template, what adds values to a message's own that exist only after its act was committed."""

    @property
    def domain(self) -> str:
        """The domain of Message-IDs."""
        return self.sender.rpartition("@")[2] or "localhost"

    def encrypt(self, secret: Mapping[str, str]) -> bytes:
        """*secret* so that only this installation can read it back (AES-128-CBC and HMAC, Fernet)."""
        return box(self.secret_key, "outbox").encrypt(json.dumps(dict(secret)).encode())

    def decrypt(self, token: bytes) -> Mapping[str, str]:
        """What was encrypted. Raises `Rejected` if the settings' secret key has changed since."""
        try:
            secret: Mapping[str, str] = json.loads(box(self.secret_key, "outbox").decrypt(token))
        except InvalidToken as error:
            raise Rejected(
                "the secret of this message was encrypted with another RENSHO_SECRET_KEY"
            ) from error
        return secret


_mailer: Mailer | None = None


def configure(mailer: Mailer | None) -> None:
    """Make *mailer* the one that `outbox.add` and `delivery.deliver_due` use."""
    global _mailer  # noqa: PLW0603 - one process, one installation
    _mailer = mailer


def current() -> Mailer:
    """The mailer in use; a `RuntimeError` before `configure`."""
    if _mailer is None:
        raise RuntimeError("no mailer is configured")
    return _mailer
