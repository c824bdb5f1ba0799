"""Loopback mocks of Entra ID, Google, Okta and Keycloak, written from what each provider documents."""

import base64
import json
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import unquote_plus

from tests.support.sso.mock_provider import SECRET, Doc, MockProvider, ProviderFaults

TENANT = "5d1c7a52-0000-4000-8000-00000000beef"


@dataclass
class Vendor:
    """Make *server* behave like a provider. ``overrides`` changes ID token claims; None removes one."""

    server: MockProvider
    subject: str = "new-user"
    email: str = "ken@mizuki.example"
    overrides: Doc = field(default_factory=dict)
    request: Doc = field(default_factory=dict)

    path = ""
    client_error = "invalid_client"

    def install(self, monkeypatch) -> None:
        self.root = f"http://127.0.0.1:{self.server.server_port}"
        monkeypatch.setattr(self.server, "issuer", self.root + self.path)
        monkeypatch.setattr(self.server, "token", self._token)
        self.server.faults = ProviderFaults(
            metadata=lambda document: {**document, **self.metadata()},
            claims=self._build_claims,
            userinfo=lambda _default: self.userinfo(),
        )

    def _token(self, form: Doc) -> Any:
        credentials = base64.b64decode(form["authorization"].removeprefix("Basic ")).decode()
        if unquote_plus(credentials.partition(":")[2]) != SECRET:
            return {"error": self.client_error}
        self.request = self.server.codes.get(form["code"], {})
        return MockProvider.token(self.server, form)

    def _build_claims(self, default: Doc) -> Doc:
        required = {name: default[name] for name in ("iss", "aud", "iat", "exp", "nonce")}
        claims = {**required, "sub": self.subject, "email": self.email, **self.claims(default["iat"])}
        return {name: value for name, value in {**claims, **self.overrides}.items() if value is not None}

    def metadata(self) -> Doc:
        return {}

    def claims(self, now: int) -> Doc:
        return {}

    def userinfo(self) -> Doc:
        return {"sub": self.subject, "email": self.email, "email_verified": True}


class Entra(Vendor):
    """Never sends email_verified. xms_edov and auth_time are optional claims, enabled here."""

    path = f"/{TENANT}/v2.0"

    def metadata(self) -> Doc:
        return {
            "cloud_instance_name": "microsoftonline.com",
            "scopes_supported": ["openid", "profile", "email", "offline_access"],
            "claims_supported": ["sub", "iss", "auth_time", "preferred_username", "tid", "email"],
        }

    def claims(self, now: int) -> Doc:
        return {"tid": TENANT, "ver": "2.0", "xms_edov": True, "auth_time": now}

    def userinfo(self) -> Doc:
        return {"sub": self.subject, "email": self.email}


class Google(Vendor):
    """Ignores max_age and prompt=login. Sends the time of an old sign-in, and only in response to claims."""

    def install(self, monkeypatch) -> None:
        super().install(monkeypatch)
        monkeypatch.setattr("portal.identity.sso.presets.GOOGLE_ISSUER", self.server.issuer)

    def metadata(self) -> Doc:
        return {"claims_supported": ["aud", "email", "email_verified", "exp", "iat", "iss", "name", "sub"]}

    def claims(self, now: int) -> Doc:
        is_requested = "auth_time" in json.loads(self.request.get("claims", "{}")).get("id_token", {})
        return {
            "email_verified": True,
            "hd": "mizuki.example",
            "azp": self.request["client_id"],
            "auth_time": now - 3_600 if is_requested else None,
        }


class Okta(Vendor):
    """Issues a thin ID token: email_verified is available only at the userinfo endpoint."""

    def metadata(self) -> Doc:
        return {"authorization_endpoint": f"{self.root}/oauth2/v1/authorize"}

    def claims(self, now: int) -> Doc:
        return {"ver": 1, "amr": ["pwd"], "auth_time": now}


class Keycloak(Vendor):
    """Sends email_verified without listing it in claims_supported."""

    path = "/realms/mizuki"
    client_error = "unauthorized_client"

    def metadata(self) -> Doc:
        return {
            "authorization_endpoint": f"{self.server.issuer}/protocol/openid-connect/auth",
            "claims_supported": ["aud", "sub", "iss", "auth_time", "name", "email", "acr"],
        }

    def claims(self, now: int) -> Doc:
        return {"typ": "ID", "azp": self.request["client_id"], "email_verified": True, "auth_time": now}
