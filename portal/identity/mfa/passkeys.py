"""Passkeys (WebAuthn level 3): what a browser is asked, and whether its answer is right. Pure.

The only file that knows the library for WebAuthn, and loads it when it is first needed: that takes as long as
a tenth of all the rest. A passkey is made so that it can be found without a name
(resident key) and only used after its holder was verified on the device: it is two factors by itself.
"""

from __future__ import annotations

import secrets
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from hashlib import sha256
from ipaddress import ip_address
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import urlsplit

from portal.core.parsing import json_of

if TYPE_CHECKING:
    from webauthn.helpers.structs import PublicKeyCredentialDescriptor

LONGEST_ANSWER: Final = 16_384
"""Characters of a browser's answer; real ones have about 1,000."""
_TIMEOUT: Final = 300_000
"""Milliseconds that a browser gives its user; as long as the challenge lives."""
_RANDOM: Final = 32


class NotAccepted(Exception):  # noqa: N818 - reads as what happened
    """The answer is none to what was asked; the message says why, for whoever looks into it."""


class CounterWentBack(NotAccepted):
    """The signature is right, but its counter is not newer: somebody may have a copy of the key."""


@dataclass(frozen=True)
class Place:
    """Where passkeys are good for: ``id`` is the host name, ``origin`` what the browser signs."""

    id: str
    origin: str
    name: str


@dataclass(frozen=True)
class Descriptor:
    """A passkey as a browser is told of it: its id (base64url), and how it is reached (``usb``)."""

    credential_id: str
    transports: tuple[str, ...] = ()


@dataclass(frozen=True)
class Made:
    """A new passkey: what is kept of it."""

    credential_id: str
    public_key: bytes
    sign_count: int
    transports: tuple[str, ...]
    backed_up: bool


@dataclass(frozen=True)
class Used:
    """A passkey that was just used."""

    sign_count: int
    backed_up: bool


@dataclass(frozen=True)
class Claim:
    """What an answer says of itself, before anything is believed."""

    credential_id: str
    challenge: bytes
    user_handle: str | None


def place(base_url: str, name: str) -> Place | None:
    """The place of an installation at *base_url*; None where browsers allow no passkeys there.

    An address in numbers is no host name (WebAuthn §5.1.3), and only HTTPS and ``localhost`` are secure.
    """
    parts = urlsplit(base_url)
    host = parts.hostname or ""
    try:
        ip_address(host)
    except ValueError:
        local = host == "localhost" or host.endswith(".localhost")
        secure = parts.scheme == "https" or local
        origin = f"{parts.scheme}://{parts.netloc}".lower()
        return Place(host, origin, name) if host and secure else None
    return None


def new_handle() -> str:
    """By what a passkey names its person: 256 random bits that say nothing of anybody (WebAuthn §14.6.1)."""
    return _text(secrets.token_bytes(_RANDOM))


def new_challenge(permission: str, about: str) -> bytes:
    """32 random bytes, then the SHA-256 of what is proved for: so the signature covers the very act."""
    return secrets.token_bytes(_RANDOM) + purpose_digest(permission, about)


def challenge_text(challenge: bytes) -> str:
    """*challenge* in base64url, as browsers and the table of challenges know it."""
    return _text(challenge)


def purpose_digest(permission: str, about: str) -> bytes:
    """The SHA-256 of what a proof is for; the two cannot run into each other."""
    return sha256(f"{len(permission)}:{permission}\n{about}".encode()).digest()


def is_for(challenge: bytes, permission: str, about: str) -> bool:
    """Whether *challenge* was made for just this."""
    return challenge[_RANDOM:] == purpose_digest(permission, about)


# --- making one -----------------------------------------------------------------------------------------


def options_for_making(
    at: Place, challenge: bytes, *, handle: str, account: str, name: str, known: Iterable[Descriptor] = ()
) -> str:
    """What ``navigator.credentials.create`` is given, as JSON. *known* are not made a second time."""
    import webauthn
    from webauthn.helpers.structs import (
        AttestationConveyancePreference,
        AuthenticatorSelectionCriteria,
        ResidentKeyRequirement,
        UserVerificationRequirement,
    )

    return webauthn.options_to_json(
        webauthn.generate_registration_options(
            rp_id=at.id,
            rp_name=at.name,
            user_id=_bytes(handle),
            user_name=account,
            user_display_name=name,
            challenge=challenge,
            timeout=_TIMEOUT,
            attestation=AttestationConveyancePreference.NONE,
            authenticator_selection=AuthenticatorSelectionCriteria(
                resident_key=ResidentKeyRequirement.REQUIRED,
                user_verification=UserVerificationRequirement.REQUIRED,
            ),
            exclude_credentials=_descriptors(known),
        )
    )


def made(at: Place, challenge: bytes, answer: str) -> Made:
    """The passkey that *answer* tells of. Raises `NotAccepted`."""
    import webauthn
    from webauthn.helpers.exceptions import WebAuthnException
    from webauthn.helpers.structs import AuthenticatorTransport

    given = _parsed(answer)
    try:
        verified = webauthn.verify_registration_response(
            credential=given,
            expected_challenge=challenge,
            expected_rp_id=at.id,
            expected_origin=at.origin,
            require_user_verification=True,
        )
    except (WebAuthnException, ValueError, KeyError, TypeError, AttributeError) as error:
        raise NotAccepted(str(error)) from error
    response = given["response"]
    said = response.get("transports") if isinstance(response, dict) else None
    known = [one.value for one in AuthenticatorTransport]
    transports = tuple(one for one in said if one in known) if isinstance(said, list) else ()
    return Made(
        _text(verified.credential_id),
        verified.credential_public_key,
        verified.sign_count,
        transports,
        verified.credential_backed_up,
    )


# --- using one ------------------------------------------------------------------------------------------


def options_for_using(at: Place, challenge: bytes, known: Sequence[Descriptor] = ()) -> str:
    """What ``navigator.credentials.get`` is given, as JSON; without *known* the browser finds them itself."""
    import webauthn
    from webauthn.helpers.structs import UserVerificationRequirement

    return webauthn.options_to_json(
        webauthn.generate_authentication_options(
            rp_id=at.id,
            challenge=challenge,
            timeout=_TIMEOUT,
            allow_credentials=_descriptors(known) or None,
            user_verification=UserVerificationRequirement.REQUIRED,
        )
    )


def claim(answer: str) -> Claim:
    """Which passkey and which challenge *answer* is about. Raises `NotAccepted` where it cannot be read."""
    given = _parsed(answer)
    try:
        response = given["response"]
        client = json_of(_bytes(response["clientDataJSON"]))
        challenge = _bytes(client["challenge"])
        handle = response.get("userHandle")
        return Claim(str(given["id"]), challenge, str(handle) if handle else None)
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise NotAccepted("it cannot be read") from error


def used(at: Place, challenge: bytes, answer: str, *, public_key: bytes, sign_count: int) -> Used:
    """That *answer* was signed by the passkey of *public_key* for *challenge*, its holder verified.

    Raises `NotAccepted`; `CounterWentBack` where all is right but the counter (WebAuthn §7.2, step 22).
    The counter is looked at last: otherwise anybody could make the portal cry wolf.
    """
    import webauthn
    from webauthn.helpers.exceptions import WebAuthnException

    try:
        verified = webauthn.verify_authentication_response(
            credential=_parsed(answer),
            expected_challenge=challenge,
            expected_rp_id=at.id,
            expected_origin=at.origin,
            credential_public_key=public_key,
            credential_current_sign_count=0,
            require_user_verification=True,
        )
    except (WebAuthnException, ValueError, KeyError, TypeError, AttributeError) as error:
        raise NotAccepted(str(error)) from error
    if (verified.new_sign_count or sign_count) and verified.new_sign_count <= sign_count:
        raise CounterWentBack(f"the counter is {verified.new_sign_count}, it was {sign_count}")
    return Used(verified.new_sign_count, verified.credential_backed_up)


def _parsed(answer: str) -> dict[str, Any]:
    if len(answer) > LONGEST_ANSWER:
        raise NotAccepted("it is too long")
    try:
        given = json_of(answer)
    except ValueError as error:
        raise NotAccepted("it is no JSON") from error
    if not isinstance(given, dict):
        raise NotAccepted("it is no object")
    return given


def _descriptors(known: Iterable[Descriptor]) -> list[PublicKeyCredentialDescriptor]:
    from webauthn.helpers.structs import AuthenticatorTransport, PublicKeyCredentialDescriptor

    return [
        PublicKeyCredentialDescriptor(
            id=_bytes(one.credential_id),
            transports=[way for way in AuthenticatorTransport if way.value in one.transports] or None,
        )
        for one in known
    ]


def _text(data: bytes) -> str:
    """*data* in base64url without padding (RFC 7515 §2), as WebAuthn writes bytes."""
    return urlsafe_b64encode(data).rstrip(b"=").decode()


def _bytes(text: str) -> bytes:
    return urlsafe_b64decode(f"{text}===")  # more padding than is due does no harm
