"""The keys in a backup: sealed with a passphrase (scrypt, RFC 7914; ChaCha20-Poly1305, RFC 8439)."""

from __future__ import annotations

import json
import os
from base64 import b64decode, b64encode
from collections.abc import Mapping
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.scrypt import Scrypt

from portal.core.errors import PortalError
from portal.core.i18n.messages import msg

LEAST: Final = 12
"""Characters of a passphrase."""
COST = 1 << 17
"""Scrypt's N: opening takes a third of a second and 128 MB."""
_SALT: Final = 16
_NONCE: Final = 12
_ABOUT: Final = b"rensho/backup/1 keys"


def seal(files: Mapping[str, bytes], passphrase: str) -> bytes:
    """*files* by name, as they can be opened with *passphrase* alone: salt, nonce, what is sealed."""
    if len(passphrase) < LEAST:
        raise PortalError(msg("The passphrase for the keys needs at least %(n)s characters.", n=LEAST))
    salt, nonce = os.urandom(_SALT), os.urandom(_NONCE)
    plain = json.dumps({name: b64encode(data).decode() for name, data in files.items()}).encode()
    return salt + nonce + ChaCha20Poly1305(_key(passphrase, salt)).encrypt(nonce, plain, _ABOUT)


def unseal(data: bytes, passphrase: str) -> dict[str, bytes]:
    """What `seal` was given. Raises `PortalError` for another passphrase."""
    salt, nonce, rest = data[:_SALT], data[_SALT : _SALT + _NONCE], data[_SALT + _NONCE :]
    try:
        plain = ChaCha20Poly1305(_key(passphrase, salt)).decrypt(nonce, rest, _ABOUT)
    except InvalidTag as error:
        raise PortalError(msg("This is not the passphrase with which the keys were sealed.")) from error
    return {name: b64decode(value) for name, value in json.loads(plain).items()}


def fingerprint(secret: str, salt: bytes) -> str:
    """By which two secrets can be compared, and nothing be found out about a long one."""
    return Scrypt(salt=salt, length=16, n=1 << 14, r=8, p=1).derive(secret.encode()).hex()


def _key(passphrase: str, salt: bytes) -> bytes:
    return Scrypt(salt=salt, length=32, n=COST, r=8, p=1).derive(passphrase.encode())
