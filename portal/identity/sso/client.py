"""OpenID Connect as its client: what is asked of a provider, and what of its answers is believed.

Authorization code flow of OpenID Connect Core 1.0 with PKCE S256 (RFC 7636), the issuer in the response
(RFC 9207) and the advice of RFC 9700. Requests and most checks of claims are Authlib's; what it leaves
open is closed here, with the section that asks for it beside. No database: `portal.identity.sso.login`
keeps state and decides who somebody is. This is the only file that imports authlib and joserfc.
"""

from __future__ import annotations

import base64
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from hmac import compare_digest
from typing import Any, Final
from urllib.parse import quote_plus

from authlib.oauth2.rfc6749.parameters import prepare_grant_uri
from authlib.oauth2.rfc7636 import create_s256_code_challenge
from authlib.oidc.core import CodeIDToken
from authlib.oidc.core.util import create_half_hash
from joserfc import jws, jwt
from joserfc.errors import ExpiredTokenError, JoseError
from joserfc.jwk import import_key

from portal.identity.sso.discovery import ALGORITHMS, Client, Keys, Metadata, fetch, printable, usable_keys
from portal.identity.sso.errors import OidcError
from portal.lib.http_client import EgressPolicy

LEEWAY: Final = 60
"""Seconds by which the provider's clock may differ from ours."""
SCOPES: Final = "openid email profile"


@dataclass(frozen=True)
class Claims:
    """Of an ID token that is believed: who it is about, and what it says of the e-mail address.

    ``email_verified`` only where the provider says so by the JSON value true. ``auth_time`` in UTC.
    """

    issuer: str
    subject: str
    email: str | None
    email_verified: bool
    name: str | None
    auth_time: datetime | None = None


# --- the two requests -----------------------------------------------------------------------------


def authorization_address(
    metadata: Metadata, client: Client, *, state: str, nonce: str, verifier: str, anew: bool = False
) -> str:
    """Where the browser is sent to sign in (Core §3.1.2.1, RFC 7636 §4.3).

    *anew*: the person is to prove it there once more, whatever sign-in is remembered.
    """
    max_age = None if client.max_age is None else str(int(client.max_age.total_seconds()))
    return str(
        prepare_grant_uri(
            metadata.authorization_endpoint,
            client.client_id,
            "code",
            client.redirect_uri,
            SCOPES,
            state,
            nonce=nonce,
            code_challenge=create_s256_code_challenge(verifier),
            code_challenge_method="S256",
            max_age=max_age,
            prompt="login" if anew else None,
        )
    )


def check_response(metadata: Metadata, iss: str | None) -> None:
    """The response is of the provider that was asked (RFC 9207 §2.4): a guard against mix-up."""
    if iss is None and not metadata.names_itself:
        return
    if iss != metadata.issuer:
        raise OidcError("response-iss")


def redeem(
    metadata: Metadata, client: Client, reach: EgressPolicy, *, code: str, verifier: str
) -> tuple[str, str]:
    """ID token and access token for a code (Core §3.1.3). Neither is kept, logged or shown anywhere."""
    form = {
        "grant_type": "authorization_code",
        "code": code,
        "redirect_uri": client.redirect_uri,
        "code_verifier": verifier,
    }
    authorization = ""
    if metadata.secret_by_post:
        form |= {"client_id": client.client_id, "client_secret": client.secret}
    else:  # RFC 6749 §2.3.1: each is form-encoded first, which Authlib does not do
        pair = f"{quote_plus(client.client_id)}:{quote_plus(client.secret)}"
        authorization = "Basic " + base64.b64encode(pair.encode()).decode()
    status, answer = fetch(metadata.token_endpoint, reach, form=form, authorization=authorization)
    if status != 200:
        raise OidcError("token-refused", told=printable(answer.get("error")))
    kind, access_token, id_token = (answer.get(one) for one in ("token_type", "access_token", "id_token"))
    if not isinstance(kind, str) or kind.lower() != "bearer" or not isinstance(access_token, str):
        raise OidcError("token-type")
    if not isinstance(id_token, str) or not id_token:  # Core §3.1.3.3; Authlib lets it pass
        raise OidcError("no-id-token")
    return id_token, access_token


# --- the ID token ---------------------------------------------------------------------------------


class _AnyAllowed(jws.JWSRegistry):
    """Headers that nobody knows are ignored (RFC 7515 §4); `_header` has checked the algorithm before."""

    def __init__(self) -> None:
        super().__init__(algorithms=ALGORITHMS, strict_check_header=False)
        self.max_header_length = 4_096

    def get_alg(self, name: str) -> Any:
        return self.algorithms[name]  # without the library's warning about EdDSA's new name


def _header(id_token: str, algorithms: Sequence[str]) -> Mapping[str, Any]:
    """The token's header, unless it asks for something that no ID token may ask for."""
    try:
        header = jws.extract_compact(id_token.encode(), registry=_AnyAllowed()).headers()
    except (JoseError, ValueError, TypeError, AttributeError, RecursionError) as error:
        raise OidcError("malformed") from error
    if header.get("alg") not in algorithms:  # RFC 8725 §3.1: the verifier says which, never the token
        raise OidcError("algorithm")
    if any(name in header for name in ("jwk", "jku", "x5u")):  # RFC 8725 §3.10
        raise OidcError("header-key")
    if str(header.get("typ", "JWT")).lower() != "jwt":  # RFC 8725 §3.11: a logout token is no sign-in
        raise OidcError("token-kind")
    return header


def _key(header: Mapping[str, Any], keys: Keys) -> dict[str, Any]:
    """The one key that the token is signed with; the set is asked for once more if it has none."""
    kid = header.get("kid")
    for afresh in (False, True):
        found = usable_keys(keys(afresh), header["alg"], kid)
        if len(found) > 1:
            raise OidcError("two-keys")
        if found:
            return found[0]
    raise OidcError("no-key")


def _signed_claims(id_token: str, header: Mapping[str, Any], key: dict[str, Any]) -> dict[str, Any]:
    try:
        imported = import_key({**key, "alg": header["alg"]})
        return jwt.decode(id_token, imported, registry=_AnyAllowed()).claims
    except (JoseError, ValueError, TypeError, KeyError, RecursionError) as error:
        raise OidcError("signature") from error


_TEXTS: Final = ("iss", "nonce", "azp", "at_hash")
_NUMBERS: Final = ("exp", "iat", "nbf", "auth_time")


def _check_kinds(claims: Mapping[str, Any]) -> None:
    """Each claim is of its JSON type; comparisons with another type could go either way."""
    texts = all(isinstance(claims[one], str) for one in _TEXTS if one in claims)
    numbers = all(
        isinstance(claims[one], int | float)
        and not isinstance(claims[one], bool)
        and math.isfinite(claims[one])
        and abs(claims[one]) < 1e11
        for one in _NUMBERS
        if one in claims
    )
    if not texts or not numbers:
        raise OidcError("malformed")


def _check_claims(
    claims: Mapping[str, Any], header: Mapping[str, Any], client: Client, nonce: str, at: int
) -> None:
    """What Authlib checks: Core §3.1.3.7 steps 2, 4, 5, 9, 10 and 11, and RFC 7519 §4.1.5."""
    token = CodeIDToken(
        dict(claims),
        dict(header),
        options={
            "iss": {"essential": True, "value": client.issuer},
            "aud": {"essential": True, "value": client.client_id},
        },
        params={"client_id": client.client_id, "nonce": nonce},
    )
    try:
        token.validate(now=at, leeway=LEEWAY)
    except ExpiredTokenError as error:
        raise OidcError("exp") from error
    except JoseError as error:
        claim = str(getattr(error, "claim", None) or "").split(",")[0]
        known = claim in {"iss", "sub", "aud", "azp", "exp", "iat", "nbf", "nonce"}
        raise OidcError(claim if known else "malformed") from error


def verified(
    id_token: str,
    access_token: str,
    metadata: Metadata,
    client: Client,
    keys: Keys,
    *,
    nonce: str,
    at: datetime,
) -> dict[str, Any]:
    """The claims of an ID token that answers this very sign-in (Core §3.1.3.7). Raises `OidcError`."""
    header = _header(id_token, metadata.algorithms)
    claims = _signed_claims(id_token, header, _key(header, keys))
    _check_kinds(claims)
    now = int(at.timestamp())
    _check_claims(claims, header, client, nonce, now)
    _check_subject(claims.get("sub"))
    _check_auth_time(claims, client.max_age, now)
    given = claims.get("at_hash")
    if given is not None:
        half = create_half_hash(access_token, header["alg"])
        if not compare_digest(half, given.encode()):
            raise OidcError("at-hash")
    return claims


def _check_subject(subject: object) -> None:
    """At most 255 ASCII characters (Core §2), and printable, so that it is kept as it was given."""
    whole = isinstance(subject, str) and 0 < len(subject) <= 255
    if not whole or not str(subject).isascii() or not str(subject).isprintable():
        raise OidcError("sub")


def _check_auth_time(claims: Mapping[str, Any], max_age: timedelta | None, now: int) -> None:
    """The person signed in there recently enough, if that was asked (step 13); Authlib asks for it only."""
    if max_age is None:
        return
    given = claims.get("auth_time")
    if given is None or given < now - max_age.total_seconds() - LEEWAY or given > now + LEEWAY:
        raise OidcError("auth-time")


def about_person(
    claims: Mapping[str, Any],
    access_token: str,
    metadata: Metadata,
    reach: EgressPolicy,
    *,
    needs_email: bool,
) -> Claims:
    """Who the claims are about. The userinfo endpoint is asked only for an address that is lacking.

    Its answer counts only if it is about the same subject (Core §5.3.2).
    """
    found: Mapping[str, Any] = claims
    if needs_email and "email" not in claims and metadata.userinfo_endpoint:
        status, found = fetch(metadata.userinfo_endpoint, reach, bearer=access_token)
        if status != 200 or found.get("sub") != claims["sub"]:
            raise OidcError("userinfo-sub")
    email, name = found.get("email"), claims.get("name", found.get("name"))
    auth_time = claims.get("auth_time")
    return Claims(
        issuer=claims["iss"],
        subject=claims["sub"],
        email=email if isinstance(email, str) else None,
        email_verified=found.get("email_verified") is True,
        name=printable(name, 200).strip() or None if isinstance(name, str) else None,
        auth_time=None if auth_time is None else datetime.fromtimestamp(auth_time, tz=UTC),
    )
