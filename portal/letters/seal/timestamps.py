"""Client for RFC 3161 timestamp authorities (TSAs), with credentials, rate limits and response validation.

A timestamp is a third party's statement that the seal existed at a given time. If none can be obtained there
is no substitute: the letter then states that its time is not certified.

An authority's URL may contain a secret in any part, so logs and errors name only its host.

This module loads `portal.letters.seal.signing_library`, so import it inside functions only.

If an authority limits requests (HTTP 429, or 503 with ``Retry-After``), the worker waits up to a minute
before trying the next.
"""

import asyncio
import base64
import hashlib
import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime, timedelta
from time import sleep
from typing import Any, Final
from urllib.parse import quote, unquote_to_bytes, urlsplit

from asn1crypto import cms, core, tsp
from cryptography import x509
from cryptography.x509.oid import ExtendedKeyUsageOID

from portal.config.settings import Settings
from portal.config.timestamps import TsaAccount, get_origin
from portal.core.errors import PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.letters.seal.revocation import CertificateStatus, fetch_status
from portal.letters.seal.signing_library import TimeStamper, extract_certificate_info, validate_sig_integrity
from portal.lib import http_client

TSA_TIMEOUT_SECONDS: Final = 10.0
"""Timeout for one request, from connecting to the last byte of the response."""
MAX_BYTES: Final = 64 * 1024
"""Maximum response size."""
MAX_TOKEN_BYTES: Final = 20 * 1024
"""The space that a seal reserves for its timestamp, so that it needs no trial request to measure one."""
DEFAULT_RETRY_AFTER: Final = timedelta(seconds=15)
"""The wait if a busy authority specifies none. Sectigo asks for this interval between requests."""
MAX_WAIT: Final = timedelta(seconds=60)
"""The total time that one job waits for a busy authority. The worker's heartbeat extends the job's lease."""
_EGRESS_POLICY: Final = http_client.EgressPolicy(loopback=True, private=True, plain=True)
"""The operator configures the URLs and the responses are signed, so plain HTTP is usual and allowed."""


log = logging.getLogger(__name__)


class TimestampError(Exception):
    """The authority timed out, or did not return a valid timestamp for the request."""


class AuthorityBusyError(TimestampError):
    """The authority is limiting requests, and asks for another attempt after ``retry_after``."""

    def __init__(self, message: str, retry_after: timedelta) -> None:
        super().__init__(message)
        self.retry_after = retry_after


class _CredentialsRejectedError(OSError):
    """The authority responded with HTTP status 401 or 403."""


class _RequestRejectedError(OSError):
    """The authority responded with an RFC 3161 status that comes without a token."""


class _HttpStatusError(OSError):
    """The server responded with an unexpected HTTP status."""


class TimestampAuthority(TimeStamper):
    """A timestamp authority, implementing pyHanko's `TimeStamper` interface.

    Credentials come from the URL, or from *account* if that is for the URL's origin. ``url`` omits them.
    *max_wait* limits the total wait for a busy authority over all of this object's requests.
    """

    def __init__(
        self,
        url: str,
        seconds: float = TSA_TIMEOUT_SECONDS,
        *,
        account: TsaAccount | None = None,
        egress_policy: http_client.EgressPolicy = _EGRESS_POLICY,
        max_wait: timedelta = MAX_WAIT,
    ) -> None:
        super().__init__()  # type: ignore[no-untyped-call]  # partly untyped
        parts = urlsplit(url)
        self.url = parts._replace(
            netloc=parts.netloc.rpartition("@")[2],
            # http.client would reject other characters with an error that quotes the path.
            path=quote(parts.path, safe="%/:@!$&'()*+,;="),
            query=quote(parts.query, safe="%/:@!$&'()*+,;=?[]"),
        ).geturl()
        self.host, self.seconds = parts.hostname or "", seconds
        self._account = account if account and account.origin == get_origin(url) else None
        self.egress_policy = egress_policy
        self._wait_left = max_wait
        self._headers = {
            "Content-Type": "application/timestamp-query",
            "Accept": "application/timestamp-reply",
        }
        credentials = b""
        if parts.username is not None:
            credentials = unquote_to_bytes(f"{parts.username}:{parts.password or ''}")
        elif self._account and self._account.user:
            credentials = f"{self._account.user}:{self._account.password}".encode()
        if credentials:
            self._headers["Authorization"] = f"Basic {base64.b64encode(credentials).decode()}"

    async def async_request_tsa_response(self, req: tsp.TimeStampReq) -> tsp.TimeStampResp:
        """Send a timestamp request over HTTP and return the response (RFC 3161 §3.4)."""
        http_response = self._post(req.dump())
        if http_response.status in {401, 403}:
            raise _CredentialsRejectedError(f"HTTP status {http_response.status}")
        if http_response.status != 200:
            raise _HttpStatusError(f"HTTP status {http_response.status}")
        # asn1crypto cannot parse a response without a token, so read the status first (RFC 3161 §2.4.2).
        status = tsp.PKIStatusInfo.load(core.Sequence.load(http_response.body).contents)
        if status["status"].native not in {"granted", "granted_with_mods"}:
            reasons = status["fail_info"].native or {status["status"].native}
            raise _RequestRejectedError(", ".join(sorted(map(str, reasons)))[:200])
        response = tsp.TimeStampResp.load(http_response.body, strict=True)
        response["status"]["status"] = "granted"  # pyHanko accepts no other status.
        return response

    def _post(self, body: bytes) -> http_client.OutboundResponse:
        """Send *body*, and again while the authority is busy. Raise `AuthorityBusyError` after *max_wait*."""
        while True:
            response = http_client.send_request(
                "POST",
                self.url,
                headers=self._headers,
                body=body,
                egress_policy=self.egress_policy,
                seconds=self.seconds,
                most_bytes=MAX_BYTES,
                tls_context=self._account.create_tls_context() if self._account else None,
            )
            if response.status not in {429, 503}:
                return response
            wait = DEFAULT_RETRY_AFTER if response.retry_after is None else response.retry_after
            wait = max(wait, timedelta(seconds=1))
            # A 503 without Retry-After is an outage: another authority or a later attempt is more promising.
            if wait > self._wait_left or (response.status == 503 and response.retry_after is None):
                raise AuthorityBusyError(f"{self.host}: HTTP status {response.status}", wait)
            self._wait_left -= wait
            sleep(wait.total_seconds())

    async def async_timestamp(self, message_digest: bytes, md_algorithm: str) -> cms.ContentInfo:
        """Return a timestamp token for a digest. Raise `TimestampError` on failure."""
        with self._convert_errors():
            token = await super().async_timestamp(message_digest, md_algorithm)
            _validate_token(token, message_digest)
        return token

    def fetch_certificate_status(self, known: Sequence[bytes] = ()) -> CertificateStatus:
        """Return the status of the certificate in a trial timestamp, given candidate issuers (DER).

        Raise `TimestampError` if there is no valid timestamp or the certificate is revoked.
        """
        with self._convert_errors():
            info = extract_certificate_info(asyncio.run(self.async_dummy_response("sha256"))["content"])
            issuers = [*(certificate.dump() for certificate in info.other_certs), *known]
            status = fetch_status(info.signer_cert.dump(), issuers, self.egress_policy)
            if status.is_revoked:
                raise ValueError("the authority's certificate is revoked")
        return status

    @contextmanager
    def _convert_errors(self) -> Iterator[None]:
        """Raise every failure as `TimestampError`, which leads to the next authority or the fallback."""
        try:
            yield
        except TimestampError:
            raise
        except Exception as error:  # An untrusted response can break the parser in any way.
            raise TimestampError(f"{self.host}: {type(error).__name__}: {error}") from error

    def _register_dummy(self, md_algorithm: str, dummy: Any) -> None:
        """Cache a trial token. The base class fails on key identifiers and attribute certificates."""
        with self._convert_errors():
            info = extract_certificate_info(dummy["content"])
            self.cert_registry.register_multiple([info.signer_cert, *info.other_certs])
            self._certs[info.signer_cert.issuer_serial] = info.signer_cert
        self._dummy_response_cache[md_algorithm] = dummy


def _validate_token(token: Any, digest: bytes) -> None:
    """Raise `ValueError` unless the token covers this digest and is signed by the certificate it names.

    pyHanko checks only the nonce. Trust in the certificate is left to the letter's reader, but every reader
    rejects one that is not issued for timestamping (RFC 3161 §2.3).
    """
    if len(token.dump()) > MAX_TOKEN_BYTES:
        raise ValueError("the time stamp is too large")
    data = token["content"]
    content = data["encap_content_info"]["content"]
    if content.parsed["message_imprint"]["hashed_message"].native != digest:
        raise ValueError("the time stamp is of something else")
    (signer,) = data["signer_infos"]
    certificate = extract_certificate_info(data).signer_cert
    if not certificate.not_valid_before <= content.parsed["gen_time"].native <= certificate.not_valid_after:
        raise ValueError("the authority's certificate is expired or not yet valid")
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


def list_authorities(settings: Settings, *, max_wait: timedelta = MAX_WAIT) -> list[TimestampAuthority]:
    """Return the authorities for seals, in order, without contacting them."""
    policy = http_client.EgressPolicy(plain=True) if settings.is_tsa_public_only else _EGRESS_POLICY
    return [
        TimestampAuthority(url, account=settings.tsa_account, egress_policy=policy, max_wait=max_wait)
        for url in settings.tsa_urls
    ]


def call_with_failover[T](settings: Settings, action: Callable[[TimestampAuthority], T]) -> T:
    """Call *action* with each authority in turn, and return its first result.

    If all fail, raise `TimestampError` with every cause, or `AuthorityBusyError` if any of them was busy.
    """
    errors: list[TimestampError] = []
    for authority in list_authorities(settings):
        try:
            return action(authority)
        except TimestampError as error:
            log.warning("Skipped a time-stamp authority: %s", error)
            errors.append(error)
    causes = "; ".join(map(str, errors))
    if delays := [error.retry_after for error in errors if isinstance(error, AuthorityBusyError)]:
        raise AuthorityBusyError(causes, min(delays))
    raise TimestampError(causes)


def check_authority(settings: Settings) -> None:
    """Request one trial timestamp from each authority in *settings*, without waiting for a busy one.

    Raise `PortalError`, naming the host and the cause, for the first that fails.
    """
    for authority in list_authorities(settings, max_wait=timedelta(0)):
        try:
            authority.fetch_certificate_status()
        except TimestampError as error:
            raise PortalError(_describe_failure(authority.host, error)) from error


def _describe_failure(host: str, error: TimestampError) -> LazyMessage:
    if isinstance(error, AuthorityBusyError):
        return msg("%(host)s is busy. Try again in a few minutes.", host=host)
    if isinstance(error.__cause__, _CredentialsRejectedError):
        return msg("%(host)s denied access. Check the username and password.", host=host)
    if isinstance(error.__cause__, http_client.AddressNotAllowedError):
        return msg("%(host)s is not on the public internet. Enter a public URL.", host=host)
    cause = error.__cause__
    if isinstance(cause, _RequestRejectedError):
        return msg(
            "%(host)s rejected the request (%(reason)s). Ask the authority whether your account can "
            "request SHA-256 time stamps.",
            host=host,
            reason=cause,
        )
    if isinstance(cause, OSError) and not isinstance(
        cause, _HttpStatusError | http_client.ResponseTooLargeError
    ):
        return msg(
            "Could not connect to %(host)s (%(reason)s). Check the URL, and that your hosting "
            "provider allows outgoing connections to it.",
            host=host,
            reason=cause,
        )
    return msg(
        "%(host)s did not return a valid time stamp (%(reason)s). Check that the URL is for its "
        "RFC 3161 service, or use another authority.",
        host=host,
        reason=cause,
    )


def request_timestamp(url: str, data: bytes, *, account: TsaAccount | None = None) -> tuple[bytes, datetime]:
    """Return a timestamp token (DER) for *data* from *url*, and its time. Raise `PortalError` on failure."""
    authority = TimestampAuthority(url, account=account)
    try:
        token = asyncio.run(authority.async_timestamp(hashlib.sha256(data).digest(), "sha256"))
    except TimestampError as error:
        raise PortalError(
            msg("No valid response was received (%(reason)s).", reason=error.__cause__ or error)
        ) from error
    return token.dump(), token["content"]["encap_content_info"]["content"].parsed["gen_time"].native
