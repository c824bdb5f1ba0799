"""The seal's key in a PKCS#11 token (a smart card, an HSM): it signs there, and never leaves it.

A session is opened for each signature and closed after it, so that a token which was taken out and put
back, or a network HSM that was away, needs no new start. After a PIN was refused it is not given again by
this process: a token locks itself after a few wrong ones.
"""

from __future__ import annotations

import asyncio
import os
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Final

import pkcs11
from asn1crypto import x509 as asn1_x509
from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding
from pkcs11 import Attribute, Mechanism, ObjectClass
from pyhanko.sign.pkcs11 import PKCS11Signer
from pyhanko.sign.signers import Signer
from pyhanko_certvalidator.registry import SimpleCertificateStore

from portal.core.i18n.messages import LazyMessage, msg
from portal.letters.seal.signer import BadSealKey, Sealer

MAX_CHAIN: Final = 5
"""Certificates above the seal's own."""
_one_session = threading.Lock()  # whoever is signed in to a token is so for the whole process
_refused: set[Token] = set()


@dataclass(frozen=True)
class Token:
    """Where the key is: the maker's library, the user's PIN, the names of token and key.

    Without a name, there must be just one.
    """

    module: Path
    pin: str = field(repr=False)
    token: str = ""
    key: str = ""


def load_token_sealer(token: Token, certificates: Path | None = None) -> Sealer:
    """The sealer whose key is in *token*. Raises `BadSealKey`.

    The certificates are those in the token and in the PEM file *certificates*: the seal's own is the one
    with which a signature made now can be checked (of several, the one that is valid longest).
    """
    with _opened(token) as (session, key):
        key_id = key[Attribute.ID]
        found = [
            x509.load_der_x509_certificate(one[Attribute.VALUE])
            for one in session.get_objects({Attribute.CLASS: ObjectClass.CERTIFICATE})
        ]
    found += _in_file(certificates)
    own = _own(token, key_id, found)
    chain = _above(own, found)
    signer = _TokenSigner(token, key_id, own, chain)
    return Sealer(_der(own), tuple(map(_der, chain)), signer, partial(_look, token))


class _TokenSigner(Signer):
    """Signs with the key in the token, which is opened for just that."""

    def __init__(
        self, token: Token, key_id: bytes, own: x509.Certificate, chain: Sequence[x509.Certificate]
    ) -> None:
        store: Any = SimpleCertificateStore()  # type: ignore[no-untyped-call]  # pyHanko is half typed
        store.register_multiple(asn1_x509.Certificate.load(_der(one)) for one in chain)
        super().__init__(signing_cert=asn1_x509.Certificate.load(_der(own)), cert_registry=store)
        self._token, self._key_id = token, key_id

    async def async_sign_raw(self, data: bytes, digest_algorithm: str, dry_run: bool = False) -> bytes:
        if dry_run:
            return bytes(512)  # of a key of 4096 bits; a shorter signature is padded
        with _opened(self._token) as (session, key):
            # A token that cannot hash gets the digest to sign.
            whole = Mechanism.SHA256_RSA_PKCS, Mechanism.ECDSA_SHA256
            can = whole[key[Attribute.KEY_TYPE] != pkcs11.KeyType.RSA] in session.token.slot.get_mechanisms()
            inner = PKCS11Signer(
                session,
                signing_cert=self.signing_cert,
                key_id=self._key_id,
                key_label=key[Attribute.LABEL],
                use_raw_mechanism=not can,
            )
            return bytes(await inner.async_sign_raw(data, digest_algorithm))


# --- the token ------------------------------------------------------------------------------------


def _look(token: Token) -> None:
    """Raise `BadSealKey` if the key is not there."""
    with _opened(token):
        pass


@contextmanager
def _opened(token: Token) -> Iterator[tuple[Any, Any]]:
    """A session and the private key in it. Raises `BadSealKey`."""
    if token in _refused:
        raise BadSealKey(_WRONG_PIN)
    with _one_session:
        try:
            with _chosen(token).open(user_pin=token.pin) as session:
                yield session, _key(session, token)
        except (pkcs11.PinIncorrect, pkcs11.PinInvalid, pkcs11.PinLenRange) as error:
            _refused.add(token)
            raise BadSealKey(_WRONG_PIN) from error
        except pkcs11.PinLocked as error:
            raise BadSealKey(
                msg("The seal’s token is locked after wrong PINs; its maker’s tools can unlock it.")
            ) from error
        except pkcs11.PKCS11Error as error:
            raise BadSealKey(
                msg("The seal’s token cannot be used (%(reason)s).", reason=_reason(error))
            ) from error


_WRONG_PIN: Final = msg(
    "The seal’s token refuses the PIN in RENSHO_SEAL_PASSPHRASE. Set the right one before you start the "
    "portal again: the token locks itself after a few wrong ones."
)


def _chosen(token: Token) -> Any:
    try:
        slots = pkcs11.lib(os.fspath(token.module)).get_slots(token_present=True)
    except pkcs11.PKCS11Error as error:
        raise BadSealKey(
            msg(
                "RENSHO_SEAL_MODULE, %(path)s, is no PKCS#11 module that can be loaded (%(reason)s).",
                path=token.module,
                reason=_reason(error),
            )
        ) from error
    tokens = [slot.get_token() for slot in slots]
    here = [one for one in tokens if pkcs11.TokenFlag.TOKEN_INITIALIZED in one.flags]
    return _one(here, token.token, lambda one: str(one.label).strip(), _TOKENS)


def _key(session: Any, token: Token) -> Any:
    keys = session.get_objects({Attribute.CLASS: ObjectClass.PRIVATE_KEY})
    return _one(list(keys), token.key, lambda one: str(one[Attribute.LABEL]), _KEYS)


_TOKENS: Final = (
    msg("There is no token with a key in RENSHO_SEAL_MODULE. Is it plugged in?"),
    msg("There is no token “%(name)s” (RENSHO_SEAL_TOKEN). There are: %(names)s."),
    msg("There are several tokens: %(names)s. Say in RENSHO_SEAL_TOKEN which one has the seal’s key."),
)
_KEYS: Final = (
    msg("The seal’s token holds no private key."),
    msg("The seal’s token holds no private key “%(name)s” (RENSHO_SEAL_KEY). It holds: %(names)s."),
    msg(
        "The seal’s token holds several private keys: %(names)s. Say in RENSHO_SEAL_KEY which one is the "
        "seal’s."
    ),
)
"""What is said where there is none at all, none of the name, and more than one."""


def _one(found: list[Any], name: str, name_of: Callable[[Any], str], said: tuple[LazyMessage, ...]) -> Any:
    """The one of *name*, or the only one. Raises `BadSealKey`."""
    fitting = [one for one in found if not name or name_of(one) == name]
    if len(fitting) == 1:
        return fitting[0]
    sentence = said[0] if not found else said[2] if fitting else said[1]
    names = ", ".join(f"“{name_of(one)}”" for one in (fitting or found))
    raise BadSealKey(LazyMessage(sentence.msgid, {"name": name, "names": names} if found else {}))


def _reason(error: Exception) -> str:
    return str(error) or type(error).__name__


# --- certificates ---------------------------------------------------------------------------------


def _in_file(path: Path | None) -> list[x509.Certificate]:
    if path is None:
        return []
    try:
        return x509.load_pem_x509_certificates(path.read_bytes())
    except (OSError, ValueError) as error:
        raise BadSealKey(
            msg("RENSHO_SEAL_CERTIFICATES, %(path)s, is no PEM file with certificates.", path=path)
        ) from error


def _own(token: Token, key_id: bytes, found: Iterable[x509.Certificate]) -> x509.Certificate:
    """The certificate of the key, found out by using it: tokens name things in every possible way."""
    said = b"Rensho looks for this key's certificate: " + os.urandom(16)
    for one in sorted(found, key=lambda one: one.not_valid_after_utc, reverse=True):
        if not isinstance(one.public_key(), rsa.RSAPublicKey | ec.EllipticCurvePublicKey):
            continue
        signer = _TokenSigner(token, key_id, one, ())
        if _is_signed(said, asyncio.run(signer.async_sign_raw(said, "sha256")), one):
            return one
    raise BadSealKey(
        msg(
            "There is no certificate for the key in the seal’s token, neither there nor in a file named by "
            "RENSHO_SEAL_CERTIFICATES."
        )
    )


def _is_signed(data: bytes, signature: bytes, certificate: x509.Certificate) -> bool:
    key = certificate.public_key()
    try:
        if isinstance(key, rsa.RSAPublicKey):
            key.verify(signature, data, padding.PKCS1v15(), hashes.SHA256())
        elif isinstance(key, ec.EllipticCurvePublicKey):
            key.verify(signature, data, ec.ECDSA(hashes.SHA256()))
    except InvalidSignature:
        return False
    return True


def _above(own: x509.Certificate, found: Sequence[x509.Certificate]) -> list[x509.Certificate]:
    """The certificates above the seal's own, from its issuer to the last that is known."""
    chain = [own]
    while len(chain) <= MAX_CHAIN and chain[-1].issuer != chain[-1].subject:
        issuer = next((one for one in found if _issued(chain[-1], one)), None)
        if issuer is None:
            break
        chain.append(issuer)
    return chain[1:]


def _issued(certificate: x509.Certificate, issuer: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(issuer)
    except (ValueError, TypeError, InvalidSignature):
        return False
    return True


def _der(certificate: x509.Certificate) -> bytes:
    return certificate.public_bytes(Encoding.DER)
