"""Fetch, validate and cache an OpenID provider's metadata and signing keys.

Implements OpenID Connect Discovery 1.0, RFC 8414 and RFC 7517. Uses neither the database nor a JWT library.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from http.client import HTTPException
from threading import Lock
from typing import Any, Final
from urllib.parse import urlencode, urlsplit

from portal.core.errors import ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.parsing import json_of
from portal.identity.sso.errors import OidcError
from portal.lib import http_client
from portal.lib.http_client import EgressPolicy

ALGORITHMS: Final = ("RS256", "PS256", "ES256", "EdDSA")
"""Accepted ID token signature algorithms. ``none`` and symmetric algorithms are never allowed."""
SECONDS: Final = 10.0
"""Total timeout of one request to a provider, in seconds."""
MOST_BYTES: Final = 256 * 1024
"""Maximum number of bytes read from a provider's response."""
KEPT: Final = 600.0
"""How long each process caches metadata and key sets, in seconds."""
AGAIN: Final = 10.0
"""Minimum interval between fetches of a key set, in seconds, even if tokens name unknown keys."""
_KINDS_OF_KEY: Final = {"RS256": "RSA", "PS256": "RSA", "ES256": "EC", "EdDSA": "OKP"}
_CURVES: Final = {"ES256": "P-256", "EdDSA": "Ed25519"}


@dataclass(frozen=True)
class Client:
    """The portal's client registration at a provider. ``max_age`` limits the age of the user's sign-in."""

    issuer: str
    client_id: str
    secret: str = field(repr=False)
    redirect_uri: str
    max_age: timedelta | None = None


@dataclass(frozen=True)
class Metadata:
    """The provider metadata fields that the portal uses (OpenID Connect Discovery 1.0 §3)."""

    issuer: str
    authorization_endpoint: str
    token_endpoint: str
    jwks_uri: str
    userinfo_endpoint: str
    algorithms: tuple[str, ...]
    secret_by_post: bool
    names_itself: bool
    """Whether authorization responses include ``iss`` (RFC 9207 §3)."""


# --- Metadata ---


def issuer_problem(issuer: str, *, loopback: bool) -> LazyMessage | None:
    """Return an error message, or None if the issuer is HTTPS with no query or fragment (Discovery §3)."""
    try:
        parts = http_client.checked_url(issuer, loopback=loopback)
    except ValidationError:
        return msg("Give an address that begins with https:// and has no user name.")
    if parts.query or parts.fragment or issuer != issuer.strip():
        return msg("The issuer is an address without “?” and “#”.")
    return None


def discovery_address(issuer: str) -> str:
    """Return the URL of the provider's metadata (Discovery §4)."""
    return issuer.rstrip("/") + "/.well-known/openid-configuration"


def _texts(document: Mapping[str, Any], name: str, default: Sequence[str]) -> list[str]:
    values = document.get(name, default)
    return [value for value in values if isinstance(value, str)] if isinstance(values, list | tuple) else []


def _addresses(document: Mapping[str, Any], loopback: bool) -> tuple[dict[str, str], list[LazyMessage]]:
    """Return the endpoint URLs and their validation errors."""
    endpoints: dict[str, str] = {}
    problems: list[LazyMessage] = []
    for name in ("authorization_endpoint", "token_endpoint", "jwks_uri", "userinfo_endpoint"):
        url = document.get(name)
        if url is None and name == "userinfo_endpoint":
            endpoints[name] = ""
            continue
        try:
            http_client.checked_url(url if isinstance(url, str) else "", loopback=loopback)
        except ValidationError:
            problems.append(msg("%(name)s is missing or is no https:// address.", name=name))
        else:
            endpoints[name] = str(url)
    return endpoints, problems


def read_metadata(
    document: Mapping[str, Any], issuer: str, *, loopback: bool = False
) -> tuple[Metadata | None, tuple[LazyMessage, ...]]:
    """Parse provider metadata and return it with all errors. The metadata is None if there are any."""
    addresses, problems = _addresses(document, loopback)
    if document.get("issuer") != issuer:  # Discovery §4.3: an exact match prevents impersonation.
        problems.append(
            msg(
                "It says it is “%(said)s”, but the issuer given here is “%(given)s”; they must be the same, "
                "letter by letter.",
                said=str(document.get("issuer"))[:200],
                given=issuer,
            )
        )
    if "code" not in _texts(document, "response_types_supported", ()):
        problems.append(msg("It does not offer the code flow (response_types_supported: code)."))
    offered = _texts(document, "id_token_signing_alg_values_supported", ())
    algorithms = tuple(algorithm for algorithm in ALGORITHMS if algorithm in offered)
    if not algorithms:
        problems.append(msg("It signs ID tokens with none of %(list)s.", list=", ".join(ALGORITHMS)))
    # A provider that lists methods without S256 would ignore the PKCE challenge. A missing list is
    # inconclusive, because OpenID Connect does not define the field, so S256 is sent anyway.
    if "S256" not in _texts(document, "code_challenge_methods_supported", ("S256",)):
        problems.append(msg("It does not offer PKCE with S256 (code_challenge_methods_supported)."))
    methods = _texts(document, "token_endpoint_auth_methods_supported", ("client_secret_basic",))
    if not {"client_secret_basic", "client_secret_post"} & set(methods):
        problems.append(msg("It takes the secret neither by client_secret_basic nor by client_secret_post."))
    if problems:
        return None, tuple(problems)
    return Metadata(
        issuer=issuer,
        algorithms=algorithms,
        secret_by_post="client_secret_basic" not in methods,
        names_itself=document.get("authorization_response_iss_parameter_supported") is True,
        **addresses,
    ), ()


def usable_keys(document: Mapping[str, Any], algorithm: str, kid: str | None = None) -> list[dict[str, Any]]:
    """Return the keys of a JWK set (RFC 7517) that can verify *algorithm* and match *kid*, if given."""
    keys = document.get("keys")
    matches = []
    for key in keys if isinstance(keys, list) else []:
        if not isinstance(key, dict) or key.get("kty") != _KINDS_OF_KEY[algorithm]:
            continue
        if key.get("use", "sig") != "sig" or key.get("alg", algorithm) != algorithm:
            continue
        if "verify" not in _texts(key, "key_ops", ("verify",)) or "d" in key:
            continue
        if key.get("crv") != _CURVES.get(algorithm) or _is_short(key):
            continue
        if kid is None or key.get("kid") == kid:
            matches.append(key)
    return matches


def _is_short(key: Mapping[str, Any]) -> bool:
    """Return whether *key* is an RSA key of fewer than 2,048 bits (RFC 7518 §3.3)."""
    modulus = key.get("n", "")
    return key["kty"] == "RSA" and (not isinstance(modulus, str) or len(modulus) * 6 < 2_048)


# --- HTTP requests ---


def fetch(
    url: str,
    reach: EgressPolicy,
    *,
    bearer: str = "",
    form: Mapping[str, str] | None = None,
    authorization: str = "",
) -> tuple[int, dict[str, Any]]:
    """GET *url*, or POST *form* to it, and return the status and JSON object. Raises `OidcError`."""
    headers = {"accept": "application/json", "user-agent": "Rensho"}
    if bearer:
        headers["authorization"] = f"Bearer {bearer}"
    if authorization:
        headers["authorization"] = authorization
    body = None
    if form is not None:
        headers["content-type"] = "application/x-www-form-urlencoded"
        body = urlencode(form).encode()
    try:
        response = http_client.call(
            "GET" if body is None else "POST",
            url,
            headers=headers,
            body=body,
            reach=reach,
            seconds=SECONDS,
            most_bytes=MOST_BYTES,
        )
    except (OSError, HTTPException, ValueError, ValidationError) as error:
        raise OidcError("unreachable") from error
    if 300 <= response.status < 400:
        raise OidcError("redirect")
    try:
        document = json_of(response.body)
    except ValueError as error:
        raise OidcError("not-json") from error
    if not isinstance(document, dict):
        raise OidcError("not-json")
    return response.status, document


def printable(text: object, most: int = 200) -> str:
    """Truncate a provider's text and remove control characters, for display."""
    return "".join(char for char in text if char.isprintable())[:most] if isinstance(text, str) else ""


def host_of(issuer: str) -> str:
    """Return the issuer's host name, for display."""
    return urlsplit(issuer).hostname or issuer


# --- Cache ---

_kept: dict[str, tuple[float, dict[str, Any]]] = {}
_lock = Lock()


def forget() -> None:
    """Clear the cache of metadata and keys, after a provider is changed or to test one."""
    with _lock:
        _kept.clear()


def _document(url: str, reach: EgressPolicy, most_seconds: float) -> dict[str, Any]:
    """Return the JSON object at *url*, cached for up to *most_seconds*. Failures are not cached."""
    with _lock:
        fetched_at, document = _kept.get(url, (-KEPT, {}))
    if time.monotonic() - fetched_at < most_seconds:
        return document
    status, document = fetch(url, reach)
    if status != 200:
        raise OidcError("unreachable")
    with _lock:
        _kept[url] = (time.monotonic(), document)
    return document


def ask(
    issuer: str, reach: EgressPolicy, *, afresh: bool = False
) -> tuple[Metadata | None, tuple[LazyMessage, ...]]:
    """Return a provider's metadata and its validation errors. Raises `OidcError` if the fetch fails."""
    document = _document(discovery_address(issuer), reach, 0 if afresh else KEPT)
    return read_metadata(document, issuer, loopback=reach.loopback)


def metadata_of(issuer: str, reach: EgressPolicy) -> Metadata:
    """Return a provider's metadata. Raises `OidcError` if it is unavailable or invalid."""
    metadata, problems = ask(issuer, reach)
    if metadata is None:
        raise OidcError("discovery", told=str(problems[0]))
    return metadata


Keys = Callable[[bool], Mapping[str, Any]]
"""A callable that returns a provider's JWK set. Passing True requests a refresh."""


def keys_of(metadata: Metadata, reach: EgressPolicy) -> Keys:
    """Return a cached loader for the provider's keys, which can refetch them if a token's key is unknown."""

    def keys(refresh: bool) -> Mapping[str, Any]:
        return _document(metadata.jwks_uri, reach, AGAIN if refresh else KEPT)

    return keys
