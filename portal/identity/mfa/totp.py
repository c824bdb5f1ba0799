"""One-time codes: those of an authenticator app (RFC 6238), and the recovery codes for when it is lost. Pure.

The only file that knows the library for one-time passwords.
"""

from __future__ import annotations

import base64
import hmac
import json
import re
import secrets
import unicodedata
from collections.abc import Mapping
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Final

import pyotp
import segno
from cryptography.fernet import InvalidToken

from portal.core.encryption import Secrets, box

STEP: Final = 30
"""Seconds for which one code is shown (RFC 6238 §5.2)."""
DIGITS: Final = 6
DRIFT: Final = 1
"""Steps by which a clock may be off, before and after (RFC 6238 §5.2 recommends at most one)."""
RECOVERY_CODES: Final = 10
_RECOVERY_BYTES: Final = 15
_GROUPS: Final = re.compile(r".{4}")
_CONFUSED: Final = str.maketrans({"0": "O", "1": "I", "8": "B", "9": "G"})
"""Digits that base32 (RFC 4648 §6) has not, as what they are misread for."""


# --- the authenticator app --------------------------------------------------------------------------


def new_secret() -> str:
    """160 random bits in base32: as long as the digest they are used with (RFC 4226 §4, R6)."""
    return pyotp.random_base32(length=32)


def step_of(at: datetime) -> int:
    """The number of the time step at *at* (aware)."""
    return int(at.timestamp()) // STEP


def code_of_step(secret: str, step: int) -> str:
    """The code that an app with *secret* shows in *step*."""
    return pyotp.TOTP(secret, digits=DIGITS, interval=STEP).generate_otp(step)


def digits_of(text: str) -> str:
    """*text* as somebody typed it, without spaces and hyphens, its digits as ASCII (１２３ is 123)."""
    return re.sub(r"[\s-]", "", unicodedata.normalize("NFKC", text))


def accepted_step(secret: str, text: str, at: datetime, last_step: int) -> int | None:
    """The step whose code *text* is, if it is one of now and newer than *last_step*; else None.

    The caller stores it as the last: so a code works once (RFC 6238 §5.2).
    """
    given, found = digits_of(text).encode(), None
    for step in range(step_of(at) - DRIFT, step_of(at) + DRIFT + 1):
        if hmac.compare_digest(code_of_step(secret, step).encode(), given) and step > last_step:
            found = step
    return found


def address(secret: str, account: str, issuer: str) -> str:
    """What the square says to the app (otpauth URI)."""
    return pyotp.TOTP(secret, digits=DIGITS, interval=STEP).provisioning_uri(
        name=account, issuer_name=issuer.replace(":", " ")
    )


def square(text: str) -> str:
    """*text* as a QR code: an SVG drawn with attributes only, dark on light in every colour scheme."""
    made = segno.make(text, error="m", micro=False)
    return str(made.svg_inline(scale=4, border=4, light="#ffffff", svgclass=None, lineclass=None))


def grouped(secret: str) -> str:
    """A secret or code in groups of four, for reading and typing."""
    return "-".join(_GROUPS.findall(secret))


# --- sealing ------------------------------------------------------------------------------------------


def sealed(installation_secret: Secrets, purpose: str, values: Mapping[str, object]) -> bytes:
    """*values* so that only this installation reads them back (AES-128-CBC and HMAC, Fernet)."""
    return box(installation_secret, purpose).encrypt(json.dumps(dict(values)).encode())


def unsealed(
    installation_secret: Secrets, purpose: str, token: bytes, *, valid_for: timedelta | None = None
) -> Mapping[str, object] | None:
    """What was sealed for this *purpose*, at most *valid_for* ago; None for anything else."""
    try:
        text = box(installation_secret, purpose).decrypt(
            token, ttl=None if valid_for is None else int(valid_for.total_seconds())
        )
    except InvalidToken:
        return None
    found: Mapping[str, object] = json.loads(text)
    return found


# --- recovery codes -----------------------------------------------------------------------------------


def new_recovery_codes() -> tuple[str, ...]:
    """Ten codes of 120 random bits each, as 24 letters in groups of four."""
    made = (base64.b32encode(secrets.token_bytes(_RECOVERY_BYTES)).decode() for _ in range(RECOVERY_CODES))
    return tuple(grouped(code) for code in made)


def recovery_key(text: str) -> str | None:
    """What is kept of a recovery code: its SHA-256; None where *text* cannot be one.

    No slow hash and no salt: from 112 random bits on, whoever has the table cannot try them all
    (NIST SP 800-63B-4 §3.1.2.2, OWASP ASVS 5.0 V6.5.2).
    """
    plain = re.sub(r"[^A-Z2-7]", "", digits_of(text).upper().translate(_CONFUSED))
    if len(plain) != _RECOVERY_BYTES * 8 // 5:
        return None
    return sha256(f"rensho/recovery/1\n{plain}".encode()).hexdigest()
