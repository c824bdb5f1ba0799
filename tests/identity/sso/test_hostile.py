"""Single sign-on rejects hostile providers, browsers and email addresses.

Each test asserts the rejection reason and that nothing was created. A case that is rejected by a different
check would prove nothing about the intended one.
"""

import time
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from portal.core.errors import Conflict, NotFound, PortalError, StepUpRequiredError
from portal.identity import sessions
from portal.identity.sso import discovery
from portal.identity.sso.errors import REASONS, OidcError
from portal.identity.sso.login import start_sso_link
from portal.members.invitations.answers import SsoRegistryAdapter
from tests.support.actors import make_anonymous_actor
from tests.support.sso.mock_provider import (
    CLIENT,
    SECRET,
    ProviderFaults,
    get_test_key,
    make_hs256_jwt,
    make_signed_jwt,
    make_unsigned_jwt,
    run_mock_provider,
    to_public_jwk,
    with_callback,
    with_claims,
    with_token_response,
)
from tests.support.sso.world import BROWSER, SsoWorld, count_sign_in_rows
from tests.support.tiers import PATIENCE

NOW = lambda: int(time.time())  # noqa: E731 - read at each use


def with_metadata(**changes: Any) -> ProviderFaults:
    return ProviderFaults(
        metadata=lambda default: {k: v for k, v in {**default, **changes}.items() if v is not None}
    )


def with_header(**changes: Any) -> ProviderFaults:
    return ProviderFaults(header=lambda default: {**default, **changes})


def with_keys(*keys: dict[str, Any]) -> ProviderFaults:
    return ProviderFaults(jwks=lambda _default: {"keys": list(keys)})


DISCOVERY, TOKEN_PATH, JWKS = "/.well-known/openid-configuration", "/token", "/jwks"

INVALID_TOKENS = {
    "alg none": ("algorithm", ProviderFaults(token=make_unsigned_jwt)),
    "alg none in another case": (
        "algorithm",
        ProviderFaults(token=lambda claims: make_unsigned_jwt(claims, "NoNe")),
    ),
    "alg empty": ("algorithm", ProviderFaults(token=lambda claims: make_unsigned_jwt(claims, ""))),
    "alg HS256 with the public key": (
        "algorithm",
        ProviderFaults(token=lambda claims: make_hs256_jwt(claims, get_test_key().as_pem(private=False))),
    ),
    "alg HS256 with the client secret": (
        "algorithm",
        ProviderFaults(token=lambda claims: make_hs256_jwt(claims, SECRET.encode())),
    ),
    "alg RS512": ("algorithm", with_header(alg="RS512")),
    "alg that the provider did not name": (
        "algorithm",
        ProviderFaults(
            metadata=lambda default: {**default, "id_token_signing_alg_values_supported": ["ES256"]}
        ),
    ),
    "signature by another key": ("signature", ProviderFaults(by=get_test_key("two"))),
    "signature taken off": (
        "signature",
        ProviderFaults(
            token=lambda claims: (
                make_signed_jwt({"alg": "RS256", "kid": "one"}, claims).rpartition(".")[0] + "."
            )
        ),
    ),
    "claims changed after signing": (
        "signature",
        ProviderFaults(
            token=lambda claims: ".".join(
                [
                    (parts := make_signed_jwt({"alg": "RS256", "kid": "one"}, claims).split("."))[0],
                    make_unsigned_jwt({**claims, "sub": "u-1"}).split(".")[1],
                    parts[2],
                ]
            )
        ),
    ),
    "unknown kid": ("no-key", with_header(kid="seven")),
    "kid as a path": ("no-key", with_header(kid="../../../../dev/null")),
    "kid as SQL": ("no-key", with_header(kid="' OR 1=1 --")),
    "kid that is a number": ("no-key", with_header(kid=1)),
    "embedded jwk": (
        "header-key",
        ProviderFaults(
            header=lambda default: {**default, "jwk": to_public_jwk(get_test_key("two"))},
            by=get_test_key("two"),
        ),
    ),
    "embedded jku": (
        "header-key",
        ProviderFaults(
            header=lambda default: {**default, "jku": "https://evil.example/jwks"}, by=get_test_key("two")
        ),
    ),
    "embedded x5u": (
        "header-key",
        ProviderFaults(
            header=lambda default: {**default, "x5u": "https://evil.example/x"}, by=get_test_key("two")
        ),
    ),
    "critical extension": ("signature", with_header(crit=["exp"], exp=1)),
    "a logout token": ("token-kind", with_header(typ="logout+jwt")),
    "an access token": ("token-kind", with_header(typ="at+jwt")),
    "two keys of one kid": (
        "two-keys",
        with_keys(to_public_jwk(get_test_key()), to_public_jwk(get_test_key("two"), kid="one")),
    ),
    "no kid and two keys": (
        "two-keys",
        ProviderFaults(
            header=lambda _default: {"alg": "RS256"},
            jwks=lambda _default: {
                "keys": [to_public_jwk(get_test_key()), to_public_jwk(get_test_key("two"))]
            },
        ),
    ),
    "key for encryption": ("no-key", with_keys(to_public_jwk(get_test_key(), use="enc"))),
    "key of another algorithm": ("no-key", with_keys(to_public_jwk(get_test_key(), alg="PS256"))),
    "key for other operations": (
        "no-key",
        with_keys(
            {k: v for k, v in to_public_jwk(get_test_key(), key_ops=["encrypt"]).items() if k != "use"}
        ),
    ),
    "key that is a secret": ("no-key", with_keys({"kty": "oct", "k": "c2VjcmV0", "kid": "one"})),
    "key with its private half": ("no-key", with_keys(get_test_key().as_dict(private=True))),
    "key of another kind": ("no-key", with_keys(to_public_jwk(get_test_key("one", "EC")))),
    "key too short": ("no-key", with_keys({"kty": "RSA", "kid": "one", "e": "AQAB", "n": "u" * 171})),
    "keys that are no list": ("no-key", ProviderFaults(jwks=lambda _default: {"keys": {"one": 1}})),
    "no keys": ("no-key", with_keys()),
    "wrong aud": ("aud", with_claims(aud="another client")),
    "aud in another case": ("aud", with_claims(aud=CLIENT.upper())),
    "no aud": ("aud", with_claims(aud=None)),
    "aud empty list": ("aud", with_claims(aud=[])),
    "aud list without azp": ("azp", with_claims(aud=[CLIENT, "another client"])),
    "aud list with another azp": ("azp", with_claims(aud=[CLIENT, "another client"], azp="another client")),
    "another azp": ("azp", with_claims(azp="another client")),
    "another aud with our azp": ("aud", with_claims(aud="another client", azp=CLIENT)),
    "wrong iss": ("iss", with_claims(iss="https://evil.example")),
    "iss with a slash more": (
        "iss",
        ProviderFaults(claims=lambda default: {**default, "iss": default["iss"] + "/"}),
    ),
    "iss in another case": (
        "iss",
        ProviderFaults(claims=lambda default: {**default, "iss": default["iss"].upper()}),
    ),
    "no iss": ("iss", with_claims(iss=None)),
    "iss that is a list": (
        "malformed",
        ProviderFaults(claims=lambda default: {**default, "iss": [default["iss"]]}),
    ),
    "wrong nonce": ("nonce", with_claims(nonce="n" * 43)),
    "no nonce": ("nonce", with_claims(nonce=None)),
    "empty nonce": ("nonce", with_claims(nonce="")),
    "nonce that is a list": (
        "malformed",
        ProviderFaults(claims=lambda default: {**default, "nonce": [default["nonce"]]}),
    ),
    "expired": ("exp", ProviderFaults(claims=lambda default: {**default, "exp": NOW() - 70})),
    "no exp": ("exp", with_claims(exp=None)),
    "exp as text": ("malformed", with_claims(exp="9999999999")),
    "exp for ever": ("malformed", with_claims(exp=1e300)),
    "exp true": ("malformed", with_claims(exp=True)),
    "iat in the future": ("iat", ProviderFaults(claims=lambda default: {**default, "iat": NOW() + 300})),
    "no iat": ("iat", with_claims(iat=None)),
    "nbf in the future": ("nbf", ProviderFaults(claims=lambda default: {**default, "nbf": NOW() + 300})),
    "no auth_time though asked": ("auth-time", with_claims(auth_time=None)),
    "stale auth_time": (
        "auth-time",
        ProviderFaults(claims=lambda default: {**default, "auth_time": NOW() - 13 * 3600}),
    ),
    "auth_time in the future": (
        "auth-time",
        ProviderFaults(claims=lambda default: {**default, "auth_time": NOW() + 300}),
    ),
    "wrong at_hash": ("at-hash", with_claims(at_hash="x" * 22)),
    "at_hash that is a number": ("malformed", with_claims(at_hash=1)),
    "no sub": ("sub", with_claims(sub=None)),
    "empty sub": ("sub", with_claims(sub="")),
    "sub of 256 characters": ("sub", with_claims(sub="u" * 256)),
    "sub that is a number": ("sub", with_claims(sub=4711)),
    "sub outside ASCII": ("sub", with_claims(sub="u-４711")),
    "sub with a control character": ("sub", with_claims(sub="u-4711\x00")),
    "claims that are no object": (
        "signature",
        ProviderFaults(token=lambda _claims: make_signed_jwt({"alg": "RS256", "kid": "one"}, [1])),
    ),
    "an encrypted token": ("malformed", ProviderFaults(token=lambda _claims: "a.b.c.d.e")),
    "no token at all": ("malformed", ProviderFaults(token=lambda _claims: "hello")),
    "a very long header": ("malformed", with_header(x="y" * 5_000)),
}
"""Invalid ID tokens by attack name: the expected rejection reason and the fault to inject."""

FAULTY_PROVIDERS = {
    "no id_token": ("no-id-token", with_token_response(id_token=None)),
    "id_token empty": ("no-id-token", with_token_response(id_token="")),
    "token_type MAC": ("token-type", with_token_response(token_type="mac")),
    "no token_type": ("token-type", with_token_response(token_type=None)),
    "no access_token": ("token-type", with_token_response(access_token=None)),
    "token answer a list": ("not-json", ProviderFaults(answer=lambda default: [default])),
    "token answer HTML": ("not-json", ProviderFaults(answer=lambda _default: b"<html>hello</html>")),
    "token answer nested too deep": ("not-json", ProviderFaults(answer=lambda _default: b"[" * 100_000)),
    "token answer huge": (
        "unreachable",
        ProviderFaults(answer=lambda default: {**default, "x": "y" * 300_000}),
    ),
    "token answer slow": ("unreachable", ProviderFaults(slow=TOKEN_PATH)),
    "token endpoint refuses": (
        "token-refused",
        ProviderFaults(answer=lambda _default: {"error": "invalid_client"}),
    ),
    "redirect at the token endpoint": ("redirect", ProviderFaults(status={TOKEN_PATH: 307})),
    "redirect at the keys": ("redirect", ProviderFaults(status={JWKS: 302})),
    "redirect at discovery": ("redirect", ProviderFaults(status={DISCOVERY: 301})),
    "discovery not found": ("unreachable", ProviderFaults(status={DISCOVERY: 404})),
    "keys huge": ("unreachable", ProviderFaults(jwks=lambda default: {**default, "x": "y" * 300_000})),
    "keys slow": ("unreachable", ProviderFaults(slow=JWKS)),
    "keys a list": ("not-json", ProviderFaults(jwks=lambda default: default["keys"])),
    "discovery slow": ("unreachable", ProviderFaults(slow=DISCOVERY)),
    "discovery of another issuer": ("discovery", with_metadata(issuer="https://login.evil.example")),
    "discovery with a slash more": (
        "discovery",
        ProviderFaults(metadata=lambda default: {**default, "issuer": default["issuer"] + "/"}),
    ),
    "token endpoint by http": (
        "discovery",
        with_metadata(token_endpoint="http://login.mizuki.example/token"),
    ),
    "authorization endpoint by http": (
        "discovery",
        with_metadata(authorization_endpoint="http://login.mizuki.example/a"),
    ),
    "authorization endpoint a script": (
        "discovery",
        with_metadata(authorization_endpoint="javascript:alert(1)"),
    ),
    "keys from a file": ("discovery", with_metadata(jwks_uri="file:///etc/passwd")),
    "userinfo with a user name": (
        "discovery",
        with_metadata(userinfo_endpoint="https://u:p@login.mizuki.example/"),
    ),
    "no token endpoint": ("discovery", with_metadata(token_endpoint=None)),
    "token endpoint in a private network": (
        "unreachable",
        with_metadata(token_endpoint="https://10.0.0.1/token"),
    ),
    "keys at the cloud metadata address": (
        "unreachable",
        with_metadata(jwks_uri="https://169.254.169.254/latest"),
    ),
    "keys at an IPv4-mapped metadata address": (
        "unreachable",
        with_metadata(jwks_uri="https://[::ffff:169.254.169.254]/latest"),
    ),
    "PKCE without S256": ("discovery", with_metadata(code_challenge_methods_supported=["plain"])),
    "PKCE with nothing": ("discovery", with_metadata(code_challenge_methods_supported=[])),
    "only shared secrets for signing": (
        "discovery",
        with_metadata(id_token_signing_alg_values_supported=["HS256", "none"]),
    ),
    "no code flow": ("discovery", with_metadata(response_types_supported=["id_token"])),
    "secret by a signed assertion only": (
        "discovery",
        with_metadata(token_endpoint_auth_methods_supported=["private_key_jwt"]),
    ),
}
"""Faults in discovery, the key set and the token endpoint."""

INVALID_CALLBACKS = {
    "iss missing though promised": ("response-iss", with_callback(iss=None)),
    "iss of another": ("response-iss", with_callback(iss="https://login.evil.example")),
    "iss of another, not promised": (
        "response-iss",
        ProviderFaults(
            metadata=lambda default: {**default, "authorization_response_iss_parameter_supported": False},
            response=lambda default: {**default, "iss": "https://login.evil.example"},
        ),
    ),
    "iss empty": ("response-iss", with_callback(iss="")),
    "no code": ("parameters", with_callback(code=None)),
    "empty code": ("parameters", with_callback(code="")),
    "no state": ("state", with_callback(state="")),
    "another state": ("state", with_callback(state="s" * 43)),
    "refused by the person": ("cancelled", with_callback(error="access_denied")),
    "an error with a code": ("provider-error", with_callback(error="server_error")),
}
"""Faults in the callback parameters."""


def assert_rejected(world: SsoWorld, reason: str, call: Any) -> OidcError:
    """Assert that *call* is rejected for *reason* and creates no rows."""
    assert reason in REASONS
    with pytest.raises(OidcError) as caught:
        call()
    assert caught.value.reason == reason
    assert count_sign_in_rows() == world.before
    return caught.value


def cases(table: dict[str, tuple[str, ProviderFaults]]):
    """Parametrize a test with ``case``, over the keys of *table*."""
    return pytest.mark.parametrize("case", table)


def _cases_by_reason(table: dict[str, tuple[str, Any]]):
    """Like `cases`, but mark all except the first case of each reason as variations."""
    first = {reason: case for case, (reason, _fault) in reversed(table.items())}.values()
    return pytest.mark.parametrize(
        "case", [case if case in first else pytest.param(case, marks=pytest.mark.variation) for case in table]
    )


# --- valid providers -----------------------------------------------------------------------------


@pytest.mark.variation
@pytest.mark.asvs("V10.5.2")
def test_valid_provider_response_signs_user_in(world: SsoWorld) -> None:
    """The baseline for all other cases: without an injected fault, sign-in succeeds."""
    result = world.sign_in(next_page="/campaigns")
    assert result.entered is not None
    assert (result.entered.person_id, result.next) == (world.mina, "/campaigns")
    view = load_session(result.entered.token)
    (factor,) = view.factors
    assert factor.kind == "oidc"
    assert factor.detail == {"issuer": world.server.issuer, "subject": "u-4711", "provider": world.provider}


def load_session(token: str):
    from portal import db

    return db.read(
        lambda session, actor: sessions.load_session(session, token, actor.at), make_anonymous_actor()
    )


@pytest.mark.variation
@pytest.mark.parametrize(
    ("algorithm", "kind"), [("RS256", "RSA"), ("PS256", "RSA"), ("ES256", "EC"), ("EdDSA", "OKP")]
)
def test_id_token_signed_with_supported_algorithm_is_accepted(
    world: SsoWorld, algorithm: str, kind: str
) -> None:
    from authlib.oidc.core.util import create_half_hash

    key = get_test_key(algorithm, kind)
    world.server.faults = ProviderFaults(
        header=lambda _default: {"alg": algorithm, "kid": algorithm},
        by=key,
        jwks=lambda default: {"keys": [*default["keys"], to_public_jwk(key)]},
        claims=lambda default: {**default, "at_hash": create_half_hash("at-1", algorithm).decode()},
    )
    assert world.sign_in().entered is not None


VALID_VARIANTS = {
    "aud as a list of one": with_claims(aud=[CLIENT]),
    "aud of several, made for us": with_claims(aud=[CLIENT, "another client"], azp=CLIENT),
    "clocks that differ": ProviderFaults(
        claims=lambda default: {**default, "iat": NOW() + 50, "exp": NOW() - 50, "nbf": NOW() + 50}
    ),
    "unknown header fields": with_header(unknown="x", x5t="abc"),
    "typ JWT": with_header(typ="JWT"),
    "no kid and one key": ProviderFaults(header=lambda _default: {"alg": "RS256"}),
    "keys of other kinds beside": ProviderFaults(
        jwks=lambda default: {"keys": [{"kty": "oct", "k": "eA", "kid": "one"}, "x", *default["keys"]]}
    ),
    "token_type in small letters": with_token_response(token_type="bearer"),
    "no iss, not promised": ProviderFaults(
        metadata=lambda default: {k: v for k, v in default.items() if "iss_parameter" not in k},
        response=lambda default: {k: v for k, v in default.items() if k != "iss"},
    ),
    "PKCE not advertised": with_metadata(code_challenge_methods_supported=None),
    "secret by post": with_metadata(token_endpoint_auth_methods_supported=["client_secret_post"]),
    "no userinfo": with_metadata(userinfo_endpoint=None),
}


@pytest.mark.integration
@cases(VALID_VARIANTS)
def test_standard_compliant_provider_variations_are_accepted(world: SsoWorld, case: str) -> None:
    world.server.faults = VALID_VARIANTS[case]
    assert world.sign_in().entered is not None


# --- tokens, providers, responses -----------------------------------------------------------------


@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V6.8.2", "V9.1.1", "V9.1.2", "V9.1.3", "V9.2.1", "V9.2.2", "V9.2.3", "V10.5.1", "V10.5.4")
@_cases_by_reason(INVALID_TOKENS)
def test_invalid_id_token_is_rejected(world: SsoWorld, case: str) -> None:
    reason, world.server.faults = INVALID_TOKENS[case]
    assert_rejected(world, reason, world.sign_in)


@pytest.mark.integration
@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V10.5.3")
@cases(FAULTY_PROVIDERS)
def test_faulty_provider_is_rejected_without_following_redirects(
    world: SsoWorld, case: str, monkeypatch
) -> None:
    reason, world.server.faults = FAULTY_PROVIDERS[case]
    if world.server.faults.slow:
        monkeypatch.setattr(discovery, "REQUEST_TIMEOUT", 0.5)
    assert_rejected(world, reason, world.sign_in)
    assert not [path for path in world.server.requested_paths if "/elsewhere" in path]


@pytest.mark.integration
@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V10.1.2", "V10.2.1", "V10.2.2")
@cases(INVALID_CALLBACKS)
def test_invalid_sso_callback_parameters_are_rejected(world: SsoWorld, case: str) -> None:
    reason, world.server.faults = INVALID_CALLBACKS[case]
    assert_rejected(world, reason, world.sign_in)


@pytest.mark.hostile("oidc")
def test_unknown_key_id_triggers_rate_limited_jwks_refetch(world: SsoWorld, monkeypatch) -> None:
    """Providers rotate keys without notice, but invented key IDs must not cause a flood of requests."""
    monkeypatch.setattr(discovery, "MIN_REFETCH_SECONDS", 0.0)
    assert world.sign_in().entered is not None
    world.server.faults = ProviderFaults(
        header=lambda _default: {"alg": "RS256", "kid": "two"},
        by=get_test_key("two"),
        jwks=lambda _default: {"keys": [to_public_jwk(get_test_key("two"))]},
    )
    assert world.sign_in().entered is not None
    monkeypatch.setattr(discovery, "MIN_REFETCH_SECONDS", PATIENCE)
    world.before = count_sign_in_rows()
    world.server.requested_paths.clear()
    world.server.faults.header = lambda _default: {"alg": "RS256", "kid": "three"}
    for _ in range(3):
        assert_rejected(world, "no-key", world.sign_in)
    assert world.server.requested_paths.count(JWKS) == 0


@pytest.mark.variation
def test_replaced_key_without_an_id_is_refetched(world: SsoWorld, monkeypatch) -> None:
    monkeypatch.setattr(discovery, "MIN_REFETCH_SECONDS", 0.0)
    assert world.sign_in().entered is not None
    world.server.faults = ProviderFaults(
        header=lambda _default: {"alg": "RS256"},
        by=get_test_key("two"),
        jwks=lambda _default: {"keys": [to_public_jwk(get_test_key("two"))]},
    )
    assert world.sign_in().entered is not None


# --- codes and states -----------------------------------------------------------------------------


@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V10.1.2")
def test_sso_state_cannot_be_reused(world: SsoWorld) -> None:
    response = world.server.authorize(world.begin())
    assert world.back(response).entered
    world.before = count_sign_in_rows()
    assert_rejected(world, "state", lambda: world.back(response))


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_rejected_callback_consumes_sso_state(world: SsoWorld) -> None:
    response = world.server.authorize(world.begin())
    assert_rejected(world, "response-iss", lambda: world.back({**response, "iss": "https://evil.example"}))
    assert_rejected(world, "state", lambda: world.back(response))


@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V10.1.2", "V10.2.1")
def test_sso_state_from_another_browser_is_rejected(world: SsoWorld) -> None:
    """Login CSRF: the victim receives a link that completes a sign-in started by the attacker."""
    response = world.server.authorize(world.begin(browser="a" * 43))
    assert_rejected(world, "state", lambda: world.back(response))
    response = world.server.authorize(world.begin())
    assert_rejected(world, "state", lambda: world.back(response, browser=""))


@pytest.mark.hostile("oidc")
def test_expired_sso_state_is_rejected(world: SsoWorld) -> None:
    response = world.server.authorize(world.begin())
    late = make_anonymous_actor(datetime.now(UTC) + timedelta(minutes=10, seconds=1))
    assert_rejected(world, "state", lambda: world.back(response, actor=late))


@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V10.2.2")
def test_sso_state_from_another_provider_is_rejected(world: SsoWorld) -> None:
    """Mix-up attack: a sign-in started at one provider ends at the callback URL of another."""
    with run_mock_provider() as evil:
        other_id = world.add_provider(world.other, evil.issuer, domains=["hoshi.example"])
        world.before = count_sign_in_rows()
        response = world.server.authorize(world.begin())
        assert_rejected(world, "state", lambda: world.back(response, provider=other_id))
        assert TOKEN_PATH not in evil.requested_paths  # It would have received the code.


@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V10.1.2", "V10.5.1")
def test_stolen_authorization_code_is_rejected_by_pkce_and_nonce(world: SsoWorld) -> None:
    """The attacker injects the code into their own sign-in. The nonce stops it if the provider skips PKCE."""
    stolen = world.server.authorize(world.begin(browser="v" * 43))["code"]
    callback = world.server.authorize(world.begin())
    assert_rejected(world, "token-refused", lambda: world.back({**callback, "code": stolen}))
    world.server.faults = ProviderFaults(skips_pkce=True)
    callback = world.server.authorize(world.begin())
    assert_rejected(world, "nonce", lambda: world.back({**callback, "code": stolen}))


@pytest.mark.variation
@pytest.mark.asvs("V10.1.2")
def test_authorization_request_has_random_values_and_omits_pkce_verifier(world: SsoWorld) -> None:
    from urllib.parse import parse_qs, urlsplit

    queries = [parse_qs(urlsplit(world.begin()).query) for _ in range(2)]
    for name in ("state", "nonce", "code_challenge"):
        assert queries[0][name] != queries[1][name]
        assert len(queries[0][name][0]) >= 43
    assert queries[0]["code_challenge_method"] == ["S256"]
    assert queries[0]["response_type"] == ["code"]
    assert queries[0]["redirect_uri"] == [f"http://localhost:8000/oidc/{world.provider}/callback"]
    assert queries[0]["max_age"] == ["43200"]
    assert set(queries[0]) == {
        "response_type",
        "client_id",
        "redirect_uri",
        "scope",
        "state",
        "nonce",
        "code_challenge",
        "code_challenge_method",
        "max_age",
    }


@pytest.mark.variation
def test_oidc_client_authenticates_by_basic_or_post_per_rfc_6749(world: SsoWorld) -> None:
    """RFC 6749 §2.3.1: id and secret are form-encoded before they are joined."""
    import base64

    forms: list[dict[str, str]] = []
    token = world.server.token
    world.server.token = lambda form: (forms.append(form), token(form))[1]  # type: ignore[method-assign]
    try:
        world.sign_in()
        world.server.faults = with_metadata(token_endpoint_auth_methods_supported=["client_secret_post"])
        discovery._cache.clear()
        world.sign_in()
    finally:
        del world.server.token  # type: ignore[misc]
    by_basic, by_post = forms
    pair = base64.b64decode(by_basic["authorization"].removeprefix("Basic ")).decode()
    assert pair == "portal+of+the+association:s%3Aecret%2Fwith%2Bsigns%3D%26+of+40+characters+or+so"
    assert "client_secret" not in by_basic
    assert (by_post["client_id"], by_post["client_secret"], by_post["authorization"]) == (CLIENT, SECRET, "")


# --- user identity --------------------------------------------------------------------------------


@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V10.5.2", "V6.8.1")
@pytest.mark.parametrize(
    "email",
    [
        "aya@mizuki.example",
        pytest.param("AYA@MIZUKI.EXAMPLE", marks=pytest.mark.variation),
        pytest.param("boss@association.example", marks=pytest.mark.variation),
        pytest.param("mina@mizuki.example", marks=pytest.mark.variation),
    ],
)
def test_unlinked_subject_cannot_sign_in_by_matching_email_address(world: SsoWorld, email: str) -> None:
    """This also applies to the email address of a staff user."""
    from portal import db

    db.run(
        lambda session, actor: world.person(session, actor, "boss@association.example", None),
        make_anonymous_actor(),
    )
    world.before = count_sign_in_rows()
    world.server.faults = with_claims(sub="u-9", email=email)
    assert_rejected(world, "unknown", world.sign_in)


@pytest.mark.variation
@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V6.8.1")
def test_same_subject_from_another_issuer_is_rejected(world: SsoWorld) -> None:
    with run_mock_provider() as evil:
        other = world.add_provider(world.member, evil.issuer)
        world.before = count_sign_in_rows()
        assert_rejected(
            world, "unknown", lambda: world.back(evil.authorize(world.begin(provider=other)), provider=other)
        )


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_linked_subject_signing_in_through_another_client_is_rejected(world: SsoWorld) -> None:
    other = world.add_provider(world.other, client_id="another client")
    world.server.faults = with_claims(aud="another client")
    world.before = count_sign_in_rows()
    assert_rejected(
        world,
        "other-provider",
        lambda: world.back(world.server.authorize(world.begin(provider=other)), provider=other),
    )


@pytest.mark.hostile("oidc")
def test_disabled_provider_rejects_new_and_pending_sign_ins(world: SsoWorld) -> None:
    response = world.server.authorize(world.begin())
    world.update("UPDATE oidc_provider SET disabled_at = :at", at="2026-11-01T00:00:00.000000Z")
    assert_rejected(world, "provider-disabled", lambda: world.back(response))
    assert_rejected(world, "provider-disabled", world.begin)


def test_client_secret_from_a_lost_key_is_reported(world: SsoWorld) -> None:
    world.update("UPDATE oidc_provider SET secret = :secret", secret=b"encrypted with another key")
    assert_rejected(world, "secret-unreadable", world.begin)


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_sign_in_fails_if_provider_is_disabled_during_token_request(world: SsoWorld) -> None:
    """The final check runs under the row lock."""

    def disable_provider(answer):
        world.update("UPDATE oidc_provider SET disabled_at = :at", at="2026-11-01T00:00:00.000000Z")
        return answer

    world.server.faults = ProviderFaults(answer=disable_provider)
    assert_rejected(world, "provider-disabled", world.sign_in)


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_sign_in_with_unknown_provider_raises_not_found(world: SsoWorld) -> None:
    with pytest.raises(NotFound):
        world.begin(provider="f" * 32)


@pytest.mark.hostile("oidc")
def test_disabled_user_cannot_sign_in_with_sso(world: SsoWorld) -> None:
    world.update(
        "UPDATE person SET disabled_at = :at WHERE id = :id", at="2026-11-01T00:00:00.000000Z", id=world.mina
    )
    assert_rejected(world, "person-disabled", world.sign_in)


@pytest.mark.hostile("oidc")
def test_user_whose_seat_ended_cannot_sign_in_with_sso(world: SsoWorld) -> None:
    world.update(
        "UPDATE seat SET ended_at = :at WHERE person_id = :id",
        at="2026-11-01T00:00:00.000000Z",
        id=world.mina,
    )
    assert_rejected(world, "no-seat", world.sign_in)


@pytest.mark.hostile("oidc")
def test_user_with_seat_only_at_another_member_cannot_sign_in_with_sso(world: SsoWorld) -> None:
    world.update("UPDATE seat SET member_id = :m WHERE person_id = :id", m=world.other, id=world.mina)
    assert_rejected(world, "no-seat", world.sign_in)


@pytest.mark.hostile("oidc")
def test_sso_session_cannot_switch_to_seat_at_another_member(world: SsoWorld) -> None:
    """Otherwise a provider's operator could act for another company through users with seats at both."""
    from portal import db
    from portal.core.errors import Forbidden
    from portal.members.seats.service import choose_seat
    from tests.support.rows import insert

    db.run(
        lambda session, _actor: insert(
            session, "seat", id="5" * 32, person_id=world.mina, member_id=world.other, roles=["viewer"]
        ),
        make_anonymous_actor(),
    )
    grant = world.sign_in().entered
    assert grant is not None
    actor = make_anonymous_actor(person_id=world.mina)
    with pytest.raises(Forbidden):
        db.run(choose_seat, actor, session_id=grant.session_id, seat_id="5" * 32)
    assert load_session(grant.token).seat_id != "5" * 32


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_sso_callback_is_rejected_while_another_user_is_signed_in(world: SsoWorld) -> None:
    response = world.server.authorize(world.begin())
    assert_rejected(
        world, "signed-in-as-other", lambda: world.back(response, actor=world.signed_in(world.aya))
    )


# --- linking --------------------------------------------------------------------------------------


def test_linking_company_account_is_idempotent_and_enables_sso_sign_in(world: SsoWorld) -> None:
    world.server.faults = with_claims(sub="u-5", email=None, email_verified=None)
    result = world.link(world.aya)
    assert result.entered is None
    after = count_sign_in_rows()
    assert after["oidc_identity"] == world.before["oidc_identity"] + 1
    assert after["message"] == world.before["message"] + 1
    assert world.link(world.aya).entered is None  # Linking again changes nothing.
    assert count_sign_in_rows() == after
    grant = world.sign_in().entered
    assert grant is not None
    assert grant.person_id == world.aya


@pytest.mark.hostile("oidc")
def test_company_account_linked_to_another_user_cannot_be_linked(world: SsoWorld) -> None:
    assert_rejected(world, "other-person", lambda: world.link(world.aya))


@pytest.mark.hostile("oidc")
def test_company_account_from_foreign_domain_cannot_be_linked(world: SsoWorld) -> None:
    world.server.faults = with_claims(sub="u-6", email="guest@hoshi.example")
    assert_rejected(world, "email-domain", lambda: world.link(world.aya))


@pytest.mark.hostile("oidc")
def test_second_account_at_same_provider_cannot_be_linked(world: SsoWorld) -> None:
    world.server.faults = with_claims(sub="u-6")
    with pytest.raises(Conflict):
        world.link(world.mina)
    assert count_sign_in_rows() == world.before


@pytest.mark.hostile("oidc")
def test_link_callback_is_rejected_unless_same_user_is_signed_in(world: SsoWorld) -> None:
    """The attacker's provider account must not be linked to the user who opens the callback URL."""
    world.server.faults = with_claims(sub="u-6")
    assert_rejected(
        world, "signed-in-as-other", lambda: world.link(world.aya, actor=world.signed_in(world.mina))
    )
    assert_rejected(world, "signed-in-as-other", lambda: world.link(world.aya, actor=make_anonymous_actor()))


@pytest.mark.hostile("oidc")
def test_linking_requires_fresh_step_up_for_that_provider(world: SsoWorld) -> None:
    from dataclasses import replace

    from portal.core.actor import StepUpProof, step_up_binding
    from portal.core.permissions import Permission

    now = datetime.now(UTC)
    for proof in (
        None,
        StepUpProof(Permission.link_change, step_up_binding("link", "0" * 32), now),
        StepUpProof(
            Permission.link_change, step_up_binding("link", world.provider), now - timedelta(minutes=6)
        ),
    ):
        actor = replace(world.signed_in(world.aya), proof=proof)
        with pytest.raises(StepUpRequiredError):
            start_sso_link(
                actor,
                provider_id=world.provider,
                browser=BROWSER,
                setup=world.setup,
                registry=SsoRegistryAdapter(),
            )
    assert count_sign_in_rows() == world.before


@pytest.mark.hostile("oidc")
def test_user_cannot_link_provider_of_another_member(world: SsoWorld) -> None:
    other = world.add_provider(world.other, domains=["hoshi.example"])
    with pytest.raises(NotFound):
        world.link(world.aya, provider=other)


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_linking_fails_if_seat_ends_during_token_request(world: SsoWorld) -> None:
    def end_seat(answer):
        world.update(
            "UPDATE seat SET ended_at = :at WHERE person_id = :id",
            at="2026-11-01T00:00:00.000000Z",
            id=world.aya,
        )
        return answer

    world.server.faults = ProviderFaults(claims=with_claims(sub="u-6").claims, answer=end_seat)
    assert_rejected(world, "no-seat", lambda: world.link(world.aya))


@pytest.mark.asvs("V6.8.4")
def test_linking_requires_recent_sign_in_at_provider(world: SsoWorld) -> None:
    """The maximum age is 12 hours for signing in and 10 minutes for linking."""
    world.server.faults = ProviderFaults(
        claims=lambda default: {**default, "sub": "u-6", "auth_time": NOW() - 700}
    )
    assert_rejected(world, "auth-time", lambda: world.link(world.aya))


@pytest.mark.variation
@pytest.mark.asvs("V6.8.4")
def test_auth_time_is_optional_for_provider_without_max_age(world: SsoWorld) -> None:
    world.update("UPDATE oidc_provider SET max_age = NULL")
    world.server.faults = with_claims(auth_time=None)
    assert "max_age" not in world.begin()
    assert world.sign_in().entered is not None


# --- invitations ----------------------------------------------------------------------------------

INVITED = "mina2@mizuki.example"
INVALID_EMAILS = {
    "unverified": ("email-unverified", {"email_verified": False}),
    "verified as text": ("email-unverified", {"email_verified": "true"}),
    "verified as a number": ("email-unverified", {"email_verified": 1}),
    "verified missing": ("email-unverified", {"email_verified": None}),
    "no address": ("email-unverified", {"email": None}),
    "an address that is a list": ("email-unverified", {"email": [INVITED]}),
    "a foreign domain": ("email-domain", {"email": "mina2@hoshi.example"}),
    "a prefix": ("email-domain", {"email": "mina2@evil-mizuki.example"}),
    "a suffix": ("email-domain", {"email": "mina2@mizuki.example.evil.example"}),
    "a subdomain": ("email-domain", {"email": "mina2@sub.mizuki.example"}),
    "a dot at the end": ("email-domain", {"email": "mina2@mizuki.example."}),
    "two at signs": ("email-domain", {"email": "mina2@mizuki.example@evil.example"}),
    "a quoted at sign": ("email-domain", {"email": '"mina2@mizuki.example"@evil.example'}),
    "a Cyrillic letter": ("email-domain", {"email": "mina2@mіzuki.example"}),
    "full-width letters": ("email-domain", {"email": "mina2@ｍｉｚｕｋｉ.example"}),
    "a full-width dot": ("email-domain", {"email": "mina2@mizuki．example"}),
    "a line break": ("email-domain", {"email": "mina2@mizuki.example\n"}),
    "a null": ("email-domain", {"email": "mina2@mizuki.example\x00@evil.example"}),
    "another mailbox": ("email-other", {"email": "mina3@mizuki.example"}),
    "a plus": ("email-other", {"email": "mina2+x@mizuki.example"}),
    "a dot within": ("email-other", {"email": "mi.na2@mizuki.example"}),
    "a full-width mailbox": ("email-other", {"email": "ｍina2@mizuki.example"}),
    "the Kelvin sign": ("email-other", {"email": "mina2\u212a@mizuki.example"}),
}


@pytest.mark.hostile("oidc")
@_cases_by_reason(INVALID_EMAILS)
def test_sso_invitation_rejects_unverified_or_mismatched_email_address(world: SsoWorld, case: str) -> None:
    reason, changes = INVALID_EMAILS[case]
    token_hash = world.invite("mina2k@mizuki.example" if "Kelvin" in case else INVITED)
    world.server.faults = ProviderFaults(
        claims=with_claims(sub="u-7", **{"email": INVITED, **changes}).claims,
        metadata=with_metadata(userinfo_endpoint=None).metadata,
    )
    assert_rejected(world, reason, lambda: world.sign_in(invitation=token_hash))


@pytest.mark.variation
def test_accepting_invitation_by_sso_creates_linked_account_once(world: SsoWorld) -> None:
    token_hash = world.invite()
    world.server.faults = with_claims(sub="u-7", email="Mina2@Mizuki.example")
    result = world.sign_in(invitation=token_hash)
    assert result.accepted
    assert result.entered is not None
    after = count_sign_in_rows()
    assert {name: after[name] - world.before[name] for name in after} == {
        "session": 1,
        "oidc_identity": 1,
        "person": 1,
        "seat": 1,
        "message": 1,
        "accepted": 1,
    }
    assert load_session(result.entered.token).email == INVITED
    world.before = after
    assert_rejected(world, "invitation", lambda: world.sign_in(invitation=token_hash))
    next_grant = world.sign_in().entered
    assert next_grant is not None
    assert next_grant.person_id == result.entered.person_id


def test_sso_invitation_accepts_email_address_from_userinfo(world: SsoWorld) -> None:
    token_hash = world.invite()
    world.server.faults = ProviderFaults(
        claims=with_claims(sub="u-7", email=None, email_verified=None).claims,
        userinfo=lambda default: {**default, "sub": "u-7", "email": INVITED},
    )
    assert world.sign_in(invitation=token_hash).accepted


@pytest.mark.variation
@pytest.mark.hostile("oidc")
@pytest.mark.parametrize("userinfo_changes", [{"sub": "u-8"}, {"sub": None}, {"sub": "U-7"}])
def test_userinfo_for_different_subject_is_rejected(
    world: SsoWorld, userinfo_changes: dict[str, Any]
) -> None:
    token_hash = world.invite()
    world.server.faults = ProviderFaults(
        claims=with_claims(sub="u-7", email=None, email_verified=None).claims,
        userinfo=lambda default: {**default, "email": INVITED, **userinfo_changes},
    )
    assert_rejected(world, "userinfo-sub", lambda: world.sign_in(invitation=token_hash))


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_userinfo_is_not_requested_for_linked_user(world: SsoWorld) -> None:
    world.server.requested_paths.clear()
    world.server.faults = with_claims(email=None)
    assert world.sign_in().entered
    assert "/userinfo" not in world.server.requested_paths


@pytest.mark.hostile("oidc")
@pytest.mark.asvs("V6.8.1")
def test_sso_cannot_accept_invitation_for_existing_unlinked_account(world: SsoWorld) -> None:
    """Only the password gives access to an unlinked account."""
    token_hash = world.invite("aya@mizuki.example", member=world.member)
    world.server.faults = with_claims(sub="u-7", email="aya@mizuki.example")
    assert_rejected(world, "known-address", lambda: world.sign_in(invitation=token_hash))


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_subject_linked_to_another_user_cannot_accept_invitation(world: SsoWorld) -> None:
    token_hash = world.invite()
    world.server.faults = with_claims(email=INVITED)  # u-4711 is linked to mina@mizuki.example
    assert_rejected(world, "other-person", lambda: world.sign_in(invitation=token_hash))


UNUSABLE_INVITATIONS = {
    "of another company": {"member": "other"},
    "of the association": {"member": None},
    "withdrawn": {"state": "revoked"},
    "declined": {"state": "declined"},
    "accepted": {"state": "accepted"},
    "expired": {"expires_at": datetime(2026, 11, 1, tzinfo=UTC)},
}


@pytest.mark.hostile("oidc")
@cases(UNUSABLE_INVITATIONS)  # type: ignore[arg-type]
def test_sso_rejects_closed_expired_or_other_members_invitation(world: SsoWorld, case: str) -> None:
    changes = dict(UNUSABLE_INVITATIONS[case])
    if changes.get("member") == "other":
        changes["member"] = world.other
    token_hash = world.invite(**changes)
    world.server.faults = with_claims(sub="u-7", email=INVITED)
    assert_rejected(world, "invitation", lambda: world.sign_in(invitation=token_hash))


@pytest.mark.hostile("oidc")
def test_sso_rejects_unknown_invitation(world: SsoWorld) -> None:
    world.server.faults = with_claims(sub="u-7", email=INVITED)
    assert_rejected(world, "invitation", lambda: world.sign_in(invitation="0" * 64))


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_sso_rejects_invitation_revoked_during_sign_in(world: SsoWorld) -> None:
    token_hash = world.invite()
    response = world.server.authorize(world.begin(invitation=token_hash))
    world.update("UPDATE invitation SET state = 'revoked'")
    world.server.faults = with_claims(sub="u-7", email=INVITED)
    assert_rejected(world, "invitation", lambda: world.back(response))


def test_hostile_cases_cover_every_oidc_rejection_reason() -> None:
    all_cases = [
        *INVALID_TOKENS.values(),
        *FAULTY_PROVIDERS.values(),
        *INVALID_CALLBACKS.values(),
        *INVALID_EMAILS.values(),
    ]
    assert len(all_cases) >= 40
    covered = {reason for reason, _ in all_cases} | {
        "unknown", "known-address", "other-person", "other-provider", "no-seat", "person-disabled", "provider-disabled",
        "invitation", "signed-in-as-other", "userinfo-sub", "secret-unreadable",
        "hosted-domain", "no-reauthentication",  # In test_presets.py.
    }  # fmt: skip
    assert covered == set(REASONS)


def test_every_oidc_error_has_status_403_and_next_step() -> None:
    for reason in REASONS:
        error = OidcError(reason)
        assert isinstance(error, PortalError)
        assert error.next.render("ja")
        assert error.status == 403
