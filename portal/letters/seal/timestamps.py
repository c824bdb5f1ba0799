"""Client for RFC 3161 timestamp authorities (TSAs), with failover, timeouts and response validation.

A timestamp is a third party's statement that the seal existed at a given time. If none can be obtained there
is no substitute: the letter then states that its time is not certified.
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

asn1_preload.preload_asn1_tables()

TSA_TIMEOUT_SECONDS: Final = 10.0
"""Timeout for one request, from connecting to the last byte of the response."""
MAX_BYTES: Final = 64 * 1024
"""Maximum response size. No timestamp is larger, including its certificates."""
_EGRESS_POLICY: Final = http_client.EgressPolicy(loopback=True, private=True, plain=True)
"""The operator configures the URLs and the responses are signed, so plain HTTP is usual and allowed."""

log = logging.getLogger(__name__)


class TimestampError(Exception):
    """The authority timed out, or did not return a valid timestamp for the request."""


class TimestampAuthority(TimeStamper):
    """A timestamp authority, implementing pyHanko's `TimeStamper` interface."""

    def __init__(self, url: str, seconds: float = TSA_TIMEOUT_SECONDS) -> None:
        super().__init__()  # type: ignore[no-untyped-call]  # partly untyped
        self.url, self.seconds = url, seconds

    async def async_request_tsa_response(self, req: tsp.TimeStampReq) -> tsp.TimeStampResp:
        """Send a timestamp request over HTTP and return the response (RFC 3161 §3.4)."""
        answer = http_client.send_request(
            "POST",
            self.url,
            headers={"Content-Type": "application/timestamp-query", "Accept": "application/timestamp-reply"},
            body=req.dump(),
            reach=_EGRESS_POLICY,
            seconds=self.seconds,
            most_bytes=MAX_BYTES,
        )
        if answer.status != 200:
            raise OSError(f"HTTP status {answer.status}")
        return tsp.TimeStampResp.load(answer.body, strict=True)

    async def async_timestamp(self, message_digest: bytes, md_algorithm: str) -> cms.ContentInfo:
        """Return a timestamp token for a digest. Raise `TimestampError` on failure."""
        try:
            token = await super().async_timestamp(message_digest, md_algorithm)
            _validate_token(token, message_digest)
        except Exception as error:  # An untrusted response can break the parser in any way.
            raise TimestampError(f"{self.url}: {type(error).__name__}: {error}") from error
        return token


def _validate_token(token: Any, digest: bytes) -> None:
    """Raise `ValueError` unless the token covers this digest and is signed by the certificate it names.

    pyHanko checks only the nonce. Trust in the certificate is left to the letter's reader, but every reader
    rejects one that is not issued for timestamping (RFC 3161 §2.3).
    """
    data = token["content"]
    content = data["encap_content_info"]["content"]
    if content.parsed["message_imprint"]["hashed_message"].native != digest:
        raise ValueError("the time stamp is of something else")
    (signer,) = data["signer_infos"]
    serial = signer["sid"].chosen["serial_number"].native
    certificate = next(
        choice.chosen for choice in data["certificates"] if choice.chosen.serial_number == serial
    )
    usages = x509.load_der_x509_certificate(certificate.dump()).extensions.get_extension_for_class(
        x509.ExtendedKeyUsage
    )
    if ExtendedKeyUsageOID.TIME_STAMPING not in usages.value:
        raise ValueError("the certificate is not one for time stamps")
    actual = hashlib.new(signer["digest_algorithm"]["algorithm"].native, bytes(content)).digest()
    if not all(
        validate_sig_integrity(signer, certificate, expected_content_type="tst_info", actual_digest=actual)
    ):
        raise ValueError("the signature of the time stamp is not right")


def iter_available_authorities(
    urls: Sequence[str], seconds: float = TSA_TIMEOUT_SECONDS
) -> Iterator[TimestampAuthority]:
    """Yield the authorities at *urls* that respond, probing each lazily and in order.

    The probe costs no extra request: pyHanko needs it to size the placeholder for the timestamp.
    """
    for url in urls:
        authority = TimestampAuthority(url, seconds)
        try:
            asyncio.run(authority.async_dummy_response("sha256"))
        except TimestampError as error:
            log.warning("passed over a time-stamp authority: %s", error)
            continue
        yield authority


def request_timestamp(url: str, data: bytes) -> tuple[bytes, datetime]:
    """Return a timestamp token (DER) for *data* from *url*, and its time. Raise `PortalError` on failure."""
    try:
        token = asyncio.run(TimestampAuthority(url).async_timestamp(hashlib.sha256(data).digest(), "sha256"))
    except TimestampError as error:
        raise PortalError(
            msg("No valid response was received (%(reason)s).", reason=error.__cause__)
        ) from error
    return token.dump(), token["content"]["encap_content_info"]["content"].parsed["gen_time"].native
