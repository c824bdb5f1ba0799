"""The client credentials grant of OAuth 2 (RFC 6749 §4.4), by Authlib. There is no other grant."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import Any, Final, cast

from authlib.integrations.flask_oauth2 import AuthorizationServer
from authlib.oauth2 import OAuth2Error
from authlib.oauth2.rfc6749 import ClientCredentialsGrant, InvalidRequestError
from authlib.oauth2.rfc6750 import BearerTokenGenerator
from flask import Response

from portal import db
from portal.api.auth import tokens
from portal.api.auth.bearer import enter
from portal.api.models import TokenKind
from portal.web.context import current_actor

_METHODS: Final = ("client_secret_basic", "client_secret_post")

# At the level below, Authlib writes each token that it issues into the log.
logging.getLogger(ClientCredentialsGrant.__module__).setLevel(logging.INFO)


class _Grant(ClientCredentialsGrant):  # type: ignore[misc]  # authlib ships no types
    TOKEN_ENDPOINT_AUTH_METHODS = _METHODS


class _Client:
    """What Authlib asks of a client. It is looked up by its secret: an id alone tells nothing."""

    def __init__(self, client_id: str) -> None:
        self.id, self.scopes = client_id, frozenset[str]()

    def check_client_secret(self, secret: str) -> bool:
        try:
            caller = enter(current_actor(), secret, TokenKind.client)
        except tokens.TokenNeeded:
            return False
        self.scopes = caller.scopes
        return caller.token_id == self.id

    def check_endpoint_auth_method(self, method: str, _endpoint: str) -> bool:
        return method in _METHODS

    def check_grant_type(self, grant_type: str) -> bool:
        return grant_type == "client_credentials"

    def get_allowed_scope(self, scope: str | None) -> str | None:
        """What is asked for, without that all that the client has; None refuses (§3.3)."""
        wanted = frozenset((scope or "").split()) or self.scopes
        return " ".join(sorted(wanted)) if wanted <= self.scopes else None


def _keep(token: Mapping[str, Any], request: Any) -> None:
    secret, scopes = token["access_token"], token["scope"].split()
    db.run(tokens.keep_access, current_actor(), token_id=request.client.id, secret=secret, scopes=scopes)


def token_response() -> Response:
    """The answer to the present request: an access token (§5.1) or an error (§5.2). Raises `TooMany`."""
    server = AuthorizationServer(query_client=_Client, save_token=_keep)
    server.register_grant(_Grant)
    seconds = int(tokens.ACCESS.total_seconds())
    server.register_token_generator(
        "default", BearerTokenGenerator(lambda **_: tokens.new_secret(), None, seconds)
    )
    try:
        answer = server.create_token_response()
    except OAuth2Error as error:  # plain HTTP
        answer = server.handle_error_response(None, error)
    except ValueError:  # Authlib lets it out for credentials that are no UTF-8, and odd names of grants
        answer = server.handle_error_response(None, InvalidRequestError())
    return cast("Response", answer)
