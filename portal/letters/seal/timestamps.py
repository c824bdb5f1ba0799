"""Time-stamp authorities (RFC 3161): asked in order, none of them for long, and none believed blindly.

A time stamp is the word of a third party that the seal was there at a time. What stands in for one that
cannot be had is nothing: the letter then says that nobody certified its time.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Any, Final

from asn1crypto import cms, tsp
from cryptography import x509
from cryptography.x509.oid import ExtendedKeyUsageOID
from pyhanko.sign.timestamps.api import TimeStamper
from pyhanko.sign.validation.generic_cms import validate_sig_integrity

from portal.core.errors import PortalError
from portal.core.i18n.messages import msg
from portal.letters.seal import asn1_preload
from portal.lib import http_client

asn1_preload.ready()

SECONDS: Final = 10.0
"""How long an authority may take for one answer, from the connection to the last byte."""
MAX_BYTES: Final = 64 * 1024
"""No time stamp with its certificates is larger."""
_REACH: Final = http_client.EgressPolicy(loopback=True, private=True, plain=True)
"""Addresses are the operator's own setting, and what is answered is signed: plain http is usual here."""

log = logging.getLogger(__name__)


class NoTimestamp(Exception):  # noqa: N818 - it reads as what happened
    """The authority did not answer in time, or with something else than a time stamp of what was sent."""


class Authority(TimeStamper):
    """One authority, for pyHanko to ask."""

    def __init__(self, url: str, seconds: float = SECONDS) -> None:
        super().__init__()  # type: ignore[no-untyped-call]  # pyHanko is half typed
        self.url, self.seconds = url, seconds

    async def async_request_tsa_response(self, req: tsp.TimeStampReq) -> tsp.TimeStampResp:
        """The answer to a request (RFC 3161 §3.4)."""
        answer = http_client.call(
            "POST",
            self.url,
            headers={"Content-Type": "application/timestamp-query", "Accept": "application/timestamp-reply"},
            body=req.dump(),
            reach=_REACH,
            seconds=self.seconds,
            most_bytes=MAX_BYTES,
        )
        if answer.status != 200:
            raise OSError(f"HTTP status {answer.status}")
        return tsp.TimeStampResp.load(answer.body, strict=True)

    async def async_timestamp(self, message_digest: bytes, md_algorithm: str) -> cms.ContentInfo:
        """The time stamp of a digest. Raises `NoTimestamp`."""
        try:
            token = await super().async_timestamp(message_digest, md_algorithm)
            _check(token, message_digest)
        except Exception as error:  # what a server answers may break a parser in any way
            raise NoTimestamp(f"{self.url}: {type(error).__name__}: {error}") from error
        return token


def _check(token: Any, digest: bytes) -> None:
    """Raise `ValueError` unless the token is of this digest and signed by the certificate it names.

    pyHanko compares the nonce only. Whether the certificate is to be trusted is for whoever reads the
    letter; but one that is not for time stamps (RFC 3161 §2.3) is refused by every reader.
    """
    data = token["content"]
    content = data["encap_content_info"]["content"]
    if content.parsed["message_imprint"]["hashed_message"].native != digest:
        raise ValueError("the time stamp is of something else")
    (signer,) = data["signer_infos"]
    serial = signer["sid"].chosen["serial_number"].native
    own = next(one.chosen for one in data["certificates"] if one.chosen.serial_number == serial)
    usages = x509.load_der_x509_certificate(own.dump()).extensions.get_extension_for_class(
        x509.ExtendedKeyUsage
    )
    if ExtendedKeyUsageOID.TIME_STAMPING not in usages.value:
        raise ValueError("the certificate is not one for time stamps")
    actual = hashlib.new(signer["digest_algorithm"]["algorithm"].native, bytes(content)).digest()
    if not all(validate_sig_integrity(signer, own, expected_content_type="tst_info", actual_digest=actual)):
        raise ValueError("the signature of the time stamp is not right")


def those_that_answer(urls: Sequence[str], seconds: float = SECONDS) -> Iterator[Authority]:
    """The authorities among *urls*, in their order, each tried when its turn comes.

    The trial is no extra request: pyHanko sizes the place for the time stamp by it.
    """
    for url in urls:
        authority = Authority(url, seconds)
        try:
            asyncio.run(authority.async_dummy_response("sha256"))
        except NoTimestamp as error:
            log.warning("passed over a time-stamp authority: %s", error)
            continue
        yield authority


def stamp(url: str, data: bytes) -> tuple[bytes, datetime]:
    """The token (DER) of the authority at *url* over *data*, and the time in it. Raises `PortalError`."""
    try:
        token = asyncio.run(Authority(url).async_timestamp(hashlib.sha256(data).digest(), "sha256"))
    except NoTimestamp as error:
        raise PortalError(msg("No usable answer came (%(reason)s).", reason=error.__cause__)) from error
    return token.dump(), token["content"]["encap_content_info"]["content"].parsed["gen_time"].native
