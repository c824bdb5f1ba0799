"""What is kept so that only this installation can read it: encrypted under a key of its secret.

While the secret is being changed there are two: what is written goes under the first, what is read may be
under either (docs/security/keys-and-data.md). Everything that takes a secret takes one text or several.
"""

from __future__ import annotations

import base64
from hashlib import sha256

from cryptography.fernet import Fernet, MultiFernet

Secrets = str | tuple[str, ...]
"""The installation's secret; several while it is being changed, that of today first."""


def first(secrets: Secrets) -> str:
    """The secret of today."""
    return secrets if isinstance(secrets, str) else secrets[0]


def box(secrets: Secrets, purpose: str) -> MultiFernet:
    """Encrypts and decrypts for one *purpose* (AES-128-CBC and HMAC-SHA-256, Fernet); ``rotate`` renews."""
    return MultiFernet([_key(one, purpose) for one in ((secrets,) if isinstance(secrets, str) else secrets)])


def _key(secret: str, purpose: str) -> Fernet:
    # Derived, so that the same setting never serves two purposes with the same key.
    return Fernet(base64.urlsafe_b64encode(sha256(f"rensho/{purpose}/1\n{secret}".encode()).digest()))
