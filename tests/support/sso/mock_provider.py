"""A mock OpenID provider with configurable faults. Its keys are generated on each run."""

import base64
import hmac
import json
import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from functools import lru_cache
from hashlib import sha256
from http.server import ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qs, parse_qsl, urlsplit

from joserfc.jwk import ECKey, OKPKey, RSAKey
from joserfc.jws import JWSRegistry

from tests.support.loopback import QuietHandler, serving

CLIENT, SECRET = "portal of the association", "s:ecret/with+signs=& of 40 characters or so"
SUBJECT = "u-4711"
Doc = dict[str, Any]


@lru_cache
def get_test_key(kid: str = "one", kind: str = "RSA", use: str = "sig"):
    """Return the key pair with this ID, cached for the test run."""
    parameters = {"kid": kid, "use": use}
    if kind == "RSA":
        return RSAKey.generate_key(2048, parameters)
    return (
        ECKey.generate_key("P-256", parameters)
        if kind == "EC"
        else OKPKey.generate_key("Ed25519", parameters)
    )


def to_public_jwk(key, **changes: Any) -> Doc:
    return {**key.as_dict(private=False), **changes}


def b64(data: Any) -> str:
    raw = data if isinstance(data, bytes) else json.dumps(data).encode()
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


def make_signed_jwt(header: Doc, claims: Any, by=None) -> str:
    """Return a JWT signed with the header's algorithm, without validating its content."""
    body = f"{b64(header)}.{b64(claims)}"
    signature = JWSRegistry.algorithms[header["alg"]].sign(body.encode(), by or get_test_key())
    return f"{body}.{b64(signature)}"


def make_unsigned_jwt(claims: Doc, alg: str = "none") -> str:
    return f"{b64({'alg': alg})}.{b64(claims)}."


def make_hs256_jwt(claims: Doc, secret: bytes) -> str:
    """Return an HS256 JWT signed with a secret an attacker could know: the client secret or a public key."""
    body = f"{b64({'alg': 'HS256', 'kid': 'one'})}.{b64(claims)}"
    return f"{body}.{b64(hmac.digest(secret, body.encode(), 'sha256'))}"


def leave_unchanged(value):
    return value


@dataclass
class ProviderFaults:
    """Faults to inject. Most are functions that transform the correct response."""

    metadata: Callable[[Doc], Any] = leave_unchanged
    jwks: Callable[[Doc], Any] = leave_unchanged
    claims: Callable[[Doc], Doc] = leave_unchanged
    header: Callable[[Doc], Doc] = leave_unchanged
    token: Callable[[Doc], str] | None = None
    by: Any = None
    answer: Callable[[Doc], Any] = leave_unchanged
    response: Callable[[Doc], Doc] = leave_unchanged
    userinfo: Callable[[Doc], Any] = leave_unchanged
    status: dict[str, int] = field(default_factory=dict)
    slow: str = ""
    skips_pkce: bool = False


class MockProvider(ThreadingHTTPServer):
    """A mock provider on loopback that behaves correctly except for the faults in `faults`."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.faults = ProviderFaults()
        self.codes: dict[str, Doc] = {}
        self.requested_paths: list[str] = []
        self.issuer = f"http://127.0.0.1:{self.server_port}"

    def metadata(self) -> Doc:
        base_url = self.issuer
        return {
            "issuer": base_url,
            "authorization_endpoint": f"{base_url}/authorize",
            "token_endpoint": f"{base_url}/token",
            "jwks_uri": f"{base_url}/jwks",
            "userinfo_endpoint": f"{base_url}/userinfo",
            "response_types_supported": ["code"],
            "subject_types_supported": ["public"],
            "code_challenge_methods_supported": ["S256"],
            "id_token_signing_alg_values_supported": ["RS256", "PS256", "ES256", "EdDSA"],
            "authorization_response_iss_parameter_supported": True,
        }

    def authorize(self, address: str) -> Doc:
        """Return the callback parameters for a browser that was sent to the authorization URL *address*."""
        params = dict(parse_qsl(urlsplit(address).query))
        code = f"code-{len(self.codes)}"
        self.codes[code] = params
        return self.faults.response({"code": code, "state": params["state"], "iss": self.issuer})

    def token(self, form: Doc) -> Any:
        params = self.codes.get(form["code"])
        if params is None:
            return {"error": "invalid_grant"}
        challenge = b64(sha256(form.get("code_verifier", "").encode()).digest())
        if challenge != params["code_challenge"] and not self.faults.skips_pkce:
            return {"error": "invalid_grant"}
        now = int(time.time())
        claims = {
            "iss": self.issuer,
            "aud": CLIENT,
            "sub": SUBJECT,
            "iat": now,
            "exp": now + 300,
            "nonce": params["nonce"],
            "auth_time": now,
            "email": "mina@mizuki.example",
            "email_verified": True,
            "name": "水城 美奈",
        }
        claims = self.faults.claims(claims)
        header = self.faults.header({"alg": "RS256", "kid": "one"})
        id_token = (
            self.faults.token(claims)
            if self.faults.token
            else make_signed_jwt(header, claims, self.faults.by)
        )
        return self.faults.answer(
            {"access_token": "at-1", "token_type": "Bearer", "expires_in": 60, "id_token": id_token}
        )


class _Handler(QuietHandler):
    server: MockProvider

    def _send(self, path: str, body: Any, status: int = 200) -> None:
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.server.requested_paths.append(self.path if "/elsewhere" in self.path else path)
        status = self.server.faults.status.get(path, status)
        self.send_response(status)
        if 300 <= status < 400:
            self.send_header("Location", f"{self.server.issuer}/elsewhere{path}")
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        try:
            if self.server.faults.slow == path:
                for number in range(len(data)):
                    self.wfile.write(data[number : number + 1])
                    time.sleep(0.02)
            else:
                self.wfile.write(data)
        except OSError:
            pass

    def do_GET(self) -> None:
        server, faults = self.server, self.server.faults
        path = urlsplit(self.path).path.removeprefix("/elsewhere").removeprefix(urlsplit(server.issuer).path)
        if path == "/.well-known/openid-configuration":
            self._send(path, faults.metadata(server.metadata()))
        elif path == "/jwks":
            self._send(path, faults.jwks({"keys": [to_public_jwk(get_test_key())]}))
        elif path == "/userinfo":
            assert self.headers["Authorization"] == "Bearer at-1"
            userinfo = {"sub": SUBJECT, "email": "mina@mizuki.example", "email_verified": True}
            self._send(path, faults.userinfo(userinfo))

    def do_POST(self) -> None:
        form = {
            name: values[0]
            for name, values in parse_qs(
                self.rfile.read(int(self.headers["Content-Length"])).decode()
            ).items()
        }
        answer = self.server.token({**form, "authorization": self.headers["Authorization"] or ""})
        is_error = isinstance(answer, dict) and "error" in answer
        self._send("/token", answer, 400 if is_error else 200)


def run_mock_provider() -> AbstractContextManager[MockProvider]:
    return serving(MockProvider())


def with_claims(**changes: Any) -> ProviderFaults:
    """Override ID token claims. None removes a claim."""
    return ProviderFaults(claims=_override(changes))


def with_token_response(**changes: Any) -> ProviderFaults:
    return ProviderFaults(answer=_override(changes))


def with_callback(**changes: Any) -> ProviderFaults:
    return ProviderFaults(response=_override(changes))


def _override(changes: dict[str, Any]) -> Callable[[dict], dict]:
    return lambda default: {key: value for key, value in (default | changes).items() if value is not None}
