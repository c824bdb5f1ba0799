"""An OpenID provider as the portal meets it: its description of itself, its keys, and calls to it.

OpenID Connect Discovery 1.0, RFC 8414, RFC 7517. No database, no library of tokens.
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
"""What an ID token may be signed with: never ``none``, never a shared secret."""
SECONDS: Final = 10.0
"""How long one call of a provider may take in all."""
MOST_BYTES: Final = 256 * 1024
"""How much of a provider's answer is read."""
KEPT: Final = 600.0
"""Seconds for which a description or a set of keys is kept by a process."""
AGAIN: Final = 10.0
"""Seconds within which a set of keys is not asked for again, whatever keys tokens name."""
_KINDS_OF_KEY: Final = {"RS256": "RSA", "PS256": "RSA", "ES256": "EC", "EdDSA": "OKP"}
_CURVES: Final = {"ES256": "P-256", "EdDSA": "Ed25519"}


@dataclass(frozen=True)
class Client:
    """What the portal is to one provider. *max_age*: how long ago the person may have signed in there."""

    issuer: str
    client_id: str
    secret: str = field(repr=False)
    redirect_uri: str
    max_age: timedelta | None = None


@dataclass(frozen=True)
class Metadata:
    """What a provider says of itself (OpenID Connect Discovery 1.0 §3), as far as it is used."""

    issuer: str
    authorization_endpoint: str
    token_endpoint: str
    jwks_uri: str
    userinfo_endpoint: str
    algorithms: tuple[str, ...]
    secret_by_post: bool
    names_itself: bool
    """Whether its responses carry ``iss`` (RFC 9207 §3)."""


# --- what the provider says of itself -------------------------------------------------------------


def issuer_problem(issuer: str, *, loopback: bool) -> LazyMessage | None:
    """What is wrong with an issuer as typed, or None: https, no query, no fragment (Discovery §3)."""
    try:
        parts = http_client.checked_url(issuer, loopback=loopback)
    except ValidationError:
        return msg("Give an address that begins with https:// and has no user name.")
    if parts.query or parts.fragment or issuer != issuer.strip():
        return msg("The issuer is an address without “?” and “#”.")
    return None


def discovery_address(issuer: str) -> str:
    """Where the provider's description is (Discovery §4)."""
    return issuer.rstrip("/") + "/.well-known/openid-configuration"


def _texts(document: Mapping[str, Any], name: str, default: Sequence[str]) -> list[str]:
    given = document.get(name, default)
    return [one for one in given if isinstance(one, str)] if isinstance(given, list | tuple) else []


def _addresses(document: Mapping[str, Any], loopback: bool) -> tuple[dict[str, str], list[LazyMessage]]:
    """The endpoints, and what is wrong with them."""
    found: dict[str, str] = {}
    problems: list[LazyMessage] = []
    for name in ("authorization_endpoint", "token_endpoint", "jwks_uri", "userinfo_endpoint"):
        given = document.get(name)
        if given is None and name == "userinfo_endpoint":
            found[name] = ""
            continue
        try:
            http_client.checked_url(given if isinstance(given, str) else "", loopback=loopback)
        except ValidationError:
            problems.append(msg("%(name)s is missing or is no https:// address.", name=name))
        else:
            found[name] = str(given)
    return found, problems


def read_metadata(
    document: Mapping[str, Any], issuer: str, *, loopback: bool = False
) -> tuple[Metadata | None, tuple[LazyMessage, ...]]:
    """A provider's description, and every problem that it has; None as long as there is one."""
    addresses, problems = _addresses(document, loopback)
    if document.get("issuer") != issuer:  # Discovery §4.3: exactly, so that nobody speaks for another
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
    algorithms = tuple(one for one in ALGORITHMS if one in offered)
    if not algorithms:
        problems.append(msg("It signs ID tokens with none of %(list)s.", list=", ".join(ALGORITHMS)))
    # Named without S256 is a provider that would drop the proof; named not at all says nothing either way
    # (OpenID Connect has no such field), and S256 is sent all the same.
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
    """The keys of a JWK set (RFC 7517) that may have signed with *algorithm*; with *kid*, of that name."""
    keys = document.get("keys")
    found = []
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
            found.append(key)
    return found


def _is_short(key: Mapping[str, Any]) -> bool:
    """Whether an RSA key has fewer than 2,048 bits (RFC 7518 §3.3)."""
    modulus = key.get("n", "")
    return key["kty"] == "RSA" and (not isinstance(modulus, str) or len(modulus) * 6 < 2_048)


# --- calls ----------------------------------------------------------------------------------------


def fetch(
    url: str,
    reach: EgressPolicy,
    *,
    bearer: str = "",
    form: Mapping[str, str] | None = None,
    authorization: str = "",
) -> tuple[int, dict[str, Any]]:
    """Status and JSON object that *url* answers, by GET or, with *form*, by POST. Raises `OidcError`."""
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
        answer = http_client.call(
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
    if 300 <= answer.status < 400:
        raise OidcError("redirect")
    try:
        found = json_of(answer.body)
    except ValueError as error:
        raise OidcError("not-json") from error
    if not isinstance(found, dict):
        raise OidcError("not-json")
    return answer.status, found


def printable(text: object, most: int = 200) -> str:
    """What a provider said, cut and without control characters, to be shown as text."""
    return "".join(one for one in text if one.isprintable())[:most] if isinstance(text, str) else ""


def host_of(issuer: str) -> str:
    """The host of an issuer, for people."""
    return urlsplit(issuer).hostname or issuer


# --- what is kept of it ---------------------------------------------------------------------------

_kept: dict[str, tuple[float, dict[str, Any]]] = {}
_lock = Lock()


def forget() -> None:
    """Ask every provider afresh, because one was changed or is being tested."""
    with _lock:
        _kept.clear()


def _document(url: str, reach: EgressPolicy, most_seconds: float) -> dict[str, Any]:
    """The JSON object at *url*, at most *most_seconds* old. What is no answer is not kept."""
    with _lock:
        at, found = _kept.get(url, (-KEPT, {}))
    if time.monotonic() - at < most_seconds:
        return found
    status, found = fetch(url, reach)
    if status != 200:
        raise OidcError("unreachable")
    with _lock:
        _kept[url] = (time.monotonic(), found)
    return found


def ask(
    issuer: str, reach: EgressPolicy, *, afresh: bool = False
) -> tuple[Metadata | None, tuple[LazyMessage, ...]]:
    """What a provider says of itself, and every problem with it. Raises `OidcError` if it says nothing."""
    document = _document(discovery_address(issuer), reach, 0 if afresh else KEPT)
    return read_metadata(document, issuer, loopback=reach.loopback)


def metadata_of(issuer: str, reach: EgressPolicy) -> Metadata:
    """The description of a provider that has no mistakes. Raises `OidcError`."""
    metadata, problems = ask(issuer, reach)
    if metadata is None:
        raise OidcError("discovery", told=str(problems[0]))
    return metadata


Keys = Callable[[bool], Mapping[str, Any]]
"""A provider's JWK set; with True as it is now, not as it was kept."""


def keys_of(metadata: Metadata, reach: EgressPolicy) -> Keys:
    """The provider's keys, kept, and asked for once more where a token names one that is not among them."""

    def keys(afresh: bool) -> Mapping[str, Any]:
        return _document(metadata.jwks_uri, reach, AGAIN if afresh else KEPT)

    return keys
