"""A loopback mock of the Microsoft identity platform (v2.0) and of Microsoft Graph's ``sendMail``.

It follows these documents, and not the portal's code:

- https://learn.microsoft.com/entra/identity-platform/v2-oauth2-auth-code-flow
- https://learn.microsoft.com/entra/identity-platform/id-token-claims-reference
- https://learn.microsoft.com/entra/identity-platform/reference-error-codes
- https://learn.microsoft.com/graph/api/user-sendmail
- https://learn.microsoft.com/graph/api/resources/message
- https://learn.microsoft.com/graph/api/resources/fileattachment
- https://learn.microsoft.com/graph/errors
- https://learn.microsoft.com/graph/throttling

Error descriptions are our own words, and ID tokens carry no valid signature. As at Microsoft, a refresh token
stays valid after it has been exchanged for a new one.
"""

import base64
import hashlib
import json
import runpy
import secrets
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime
from email.message import EmailMessage
from html import escape
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, quote, unquote_plus, urlencode, urlsplit

import lxml.html
import pytest
from werkzeug import Request, Response
from werkzeug.exceptions import HTTPException
from werkzeug.serving import WSGIRequestHandler, make_server
from werkzeug.utils import redirect

from portal.core.ids import new_id
from portal.lib.http_client import EgressPolicy
from tests.support.loopback import serving

MAX_REQUEST_BYTES = 4 * 1024 * 1024
_OPENID_SCOPES = {"openid", "profile", "email", "offline_access"}
_GRAPH_SCOPES = {"mail.send", "user.read"}
_RECIPIENT = {"emailAddress": {"address": str, "name": str}}
_SEND_MAIL_SCHEMA = {
    "saveToSentItems": bool,
    "message": {
        "subject": str,
        "body": {"contentType": str, "content": str},
        "from": _RECIPIENT,
        "sender": _RECIPIENT,
        "toRecipients": [_RECIPIENT],
        "ccRecipients": [_RECIPIENT],
        "bccRecipients": [_RECIPIENT],
        "replyTo": [_RECIPIENT],
        "importance": str,
        "internetMessageId": str,
        "internetMessageHeaders": [{"name": str, "value": str}],
        "isDeliveryReceiptRequested": bool,
        "isReadReceiptRequested": bool,
        "singleValueExtendedProperties": [{"id": str, "value": str}],
        "attachments": [
            {
                "@odata.type": str,
                "name": str,
                "contentType": str,
                "contentBytes": str,
                "contentId": str,
                "isInline": bool,
            }
        ],
    },
}


@dataclass(frozen=True)
class Attachment:
    name: str
    content_type: str
    content: bytes


@dataclass(frozen=True)
class Mail:
    """A message that Graph accepted. *json* is the request's ``message`` object."""

    subject: str
    body: str
    body_type: str
    to: list[str]
    cc: list[str]
    bcc: list[str]
    reply_to: list[str]
    headers: dict[str, str]
    attachments: list[Attachment]
    json: dict[str, Any]


@dataclass(frozen=True)
class Delivery:
    recipient: str
    mail: Mail


@dataclass
class _Grant:
    """What a token allows. *refusal* is the error, AADSTS code and description if it no longer works."""

    scopes: set[str]
    refusal: tuple[str, int, str] | None = None


@dataclass
class MicrosoftMock:
    """One tenant with one registered application and one mailbox.

    Add the portal's callback to `redirect_uris` before signing in. `email` is the ID token's optional
    ``email`` claim: None means `address`, and an empty string leaves the claim out. `username` is the
    sign-in name, if it differs from `address`. Set `has_licence` to False for an account without a mailbox.
    """

    tenant: str = "0a1b2c3d-1111-4222-8333-444455556666"
    domain: str = "association.example"
    client_id: str = "9f8e7d6c-aaaa-4bbb-8ccc-ddddeeeeffff"
    client_secret: str = "mock~Secret.value_of-the+application"
    address: str = "letters@association.example"
    name: str = "Letters Desk"
    email: str | None = None
    username: str | None = None
    has_licence: bool = True
    url: str = ""
    redirect_uris: list[str] = field(default_factory=list)
    delivered: list[Delivery] = field(default_factory=list)
    on_delivery: Callable[[Delivery], None] = lambda _delivery: None
    sent_items: list[Mail] = field(default_factory=list)
    token_requests: list[dict[str, str]] = field(default_factory=list)
    send_requests: list[bytes] = field(default_factory=list)
    refresh_tokens: dict[str, _Grant] = field(default_factory=dict)
    _access_tokens: dict[str, _Grant] = field(default_factory=dict)
    _codes: dict[str, dict[str, str] | None] = field(default_factory=dict)
    _expired_secrets: set[str] = field(default_factory=set)
    _next_answers: list[Response] = field(default_factory=list)
    _lost_replies: list[float] = field(default_factory=list)
    _stopped: threading.Event = field(default_factory=threading.Event)

    @contextmanager
    def running(self) -> Iterator[MicrosoftMock]:
        server = make_server("127.0.0.1", 0, self._serve, threaded=True, request_handler=_QuietHandler)
        self.url = f"http://127.0.0.1:{server.server_port}"
        with serving(server):
            try:
                yield self
            finally:
                self._stopped.set()

    def sign_in(self, sign_in_url: str, *, accept: bool = True) -> str:
        """Press Accept or Cancel without a browser, and return the URL that the user is sent back to."""
        parts = urlsplit(sign_in_url)
        form = {"answer": "accept" if accept else "cancel"}
        request = Request.from_values(parts.path, query_string=parts.query, method="POST", data=form)
        response = self._answer(request)
        assert response.location, response.get_data(as_text=True)
        return response.location

    def issue_refresh_token(self, scope: str = "openid profile email offline_access Mail.Send") -> str:
        """Return a refresh token, as if the user had signed in and consented to *scope*."""
        token = f"refresh-{secrets.token_urlsafe()}"
        self.refresh_tokens[token] = _Grant(_parse_scopes(scope))
        return token

    def connected_settings(self) -> dict[str, str]:
        """Return the values that the portal stores once this mailbox is connected."""
        return {
            "RENSHO_MAIL": f"graph://{quote(self.address, safe='')}@graph.microsoft.com",
            "RENSHO_MAIL_FROM": self.address,
            "RENSHO_MAIL_OAUTH_TENANT": self.tenant,
            "RENSHO_MAIL_OAUTH_CLIENT_ID": self.client_id,
            "RENSHO_MAIL_OAUTH_CLIENT_SECRET": self.client_secret,
            "RENSHO_MAIL_OAUTH_REFRESH_TOKEN": self.issue_refresh_token(),
        }

    def mail_to(self, address: str) -> list[Mail]:
        return [each.mail for each in self.delivered if each.recipient.lower() == address.lower()]

    def expire_secret(self) -> None:
        """Expire the client secret and the access tokens. Assign `client_secret` to create a new secret."""
        self._expired_secrets.add(self.client_secret)
        self.expire_access_tokens()

    def withdraw_consent(self) -> None:
        self._invalidate_tokens(65001, "Nobody has consented to this application.")

    def revoke_tokens(self) -> None:
        self._invalidate_tokens(50173, "The grant was revoked, so the user must sign in again.")

    def refuse_tokens(self, error: str, code: int) -> None:
        """Answer each existing refresh token with the OAuth *error* and the AADSTS *code*."""
        self._invalidate_tokens(code, "No token was issued.", error)

    def expire_access_tokens(self) -> None:
        self._access_tokens.clear()

    def answer_next_send(
        self, status: int, headers: Mapping[str, str] | None = None, *, code: str = ""
    ) -> None:
        """Refuse one ``sendMail`` request, delivering nothing. Repeated calls queue up."""
        code = code or {429: "ApplicationThrottled", 503: "ServiceUnavailable"}.get(status, "UnknownError")
        response = _graph_error(status, code, "The request was not processed.").get_response()
        response.headers.update(headers or {})
        self._next_answers.append(response)

    def lose_next_reply(self, *, hang: float = 0) -> None:
        """Deliver the next message, stay silent for *hang* seconds, and drop the connection."""
        self._lost_replies.append(hang)

    def _invalidate_tokens(self, code: int, description: str, error: str = "invalid_grant") -> None:
        for grant in self.refresh_tokens.values():
            grant.refusal = (error, code, description)
        self.expire_access_tokens()

    def _serve(self, environ: dict[str, Any], start_response: Any) -> Any:
        request = Request(environ)
        request.get_data()
        response = self._answer(request)
        if response.status_code == 202 and self._lost_replies:
            self._stopped.wait(self._lost_replies.pop(0))
            environ["werkzeug.socket"].shutdown(socket.SHUT_RDWR)  # Werkzeug would keep it open.
            raise ConnectionAbortedError
        return response(environ, start_response)

    def _answer(self, request: Request) -> Response:
        tenant, _, endpoint = request.path[1:].partition("/")
        try:
            if endpoint == "oauth2/v2.0/authorize":
                return self._authorize(tenant, request)
            if (request.method, endpoint) == ("POST", "oauth2/v2.0/token"):
                return self._token(tenant, request)
            if (request.method, request.path) == ("POST", "/v1.0/me/sendMail"):
                return self._send_mail(request)
            raise _graph_error(404, "ResourceNotFound", f"The mock does not serve {request.path}.")
        except HTTPException as refusal:
            return refusal.get_response()

    def _check_application(self, tenant: str, client_id: str) -> None:
        if tenant in {"common", "organizations"}:
            raise _login_error("invalid_request", 50194, "The application has a single tenant.")
        if tenant.lower() not in {self.tenant, self.domain}:
            raise _login_error("invalid_request", 90002, f"There is no tenant '{tenant}'.")
        if client_id.lower() != self.client_id:
            raise _login_error("unauthorized_client", 700016, f"There is no application '{client_id}'.")

    def _authorize(self, tenant: str, request: Request) -> Response:
        query = request.args.to_dict()
        self._check_application(tenant, query.get("client_id", ""))
        if (callback := query.get("redirect_uri")) not in self.redirect_uris:
            raise _login_error("invalid_request", 50011, f"The redirect URI '{callback}' is not registered.")
        scopes = _parse_scopes(query.get("scope", ""))
        if query.get("response_type") != "code" or query.get("response_mode", "query") != "query":
            result = {"error": "unsupported_response_type", "error_description": "Ask for a code in a query."}
        elif not scopes or scopes - _OPENID_SCOPES - _GRAPH_SCOPES:
            result = {"error": "invalid_scope", "error_description": "AADSTS70011: The scope is invalid."}
        elif request.method == "GET":
            return self._consent_page(query["scope"])
        elif request.form["answer"] == "cancel":
            result = {"error": "access_denied", "error_description": "AADSTS65004: The user declined."}
        else:
            result = {"code": secrets.token_urlsafe()}
            self._codes[result["code"]] = query
        if "state" in query:
            result["state"] = query["state"]
        return redirect(f"{callback}?{urlencode(result)}")

    def _consent_page(self, scope: str) -> Response:
        return Response(
            '<!doctype html><html lang="en"><title>Sign in</title><link rel="icon" href="data:,">'
            f'<h1>Pick an account</h1><form method="post"><label><input type="radio" name="account" checked>'
            f"{escape(self.username or self.address)}</label><p>Permissions: {escape(scope)}</p>"
            '<button name="answer" value="accept">Accept</button>'
            '<button name="answer" value="cancel">Cancel</button></form></html>',
            mimetype="text/html",
        )

    def _token(self, tenant: str, request: Request) -> Response:
        form = dict(parse_qsl(request.get_data(as_text=True)))
        if basic := request.authorization:
            form["client_id"], form["client_secret"] = map(unquote_plus, (basic.username, basic.password))
        self.token_requests.append(form)
        if request.mimetype != "application/x-www-form-urlencoded" or "grant_type" not in form:
            raise _login_error("invalid_request", 900144, "The form has no grant_type.")
        self._check_application(tenant, form.get("client_id", ""))
        if "client_secret" not in form:
            raise _login_error("invalid_client", 7000218, "The client secret is missing.")
        if form["client_secret"] in self._expired_secrets:
            raise _login_error("invalid_client", 7000222, "The client secret has expired.")
        if form["client_secret"] != self.client_secret:
            raise _login_error("invalid_client", 7000215, "The client secret is wrong.")
        if form["grant_type"] == "authorization_code":
            query = self._redeem_code(form)
            return self._issue_tokens(form, _parse_scopes(query["scope"]), query.get("nonce"))
        if form["grant_type"] != "refresh_token":
            raise _login_error("unsupported_grant_type", 70003, "The grant type is not supported.")
        grant = self.refresh_tokens.get(form.get("refresh_token", ""))
        if grant is None:
            raise _login_error("invalid_grant", 9002313, "The refresh token is malformed.")
        if grant.refusal:
            raise _login_error(*grant.refusal)
        return self._issue_tokens(form, grant.scopes)

    def _redeem_code(self, form: dict[str, str]) -> dict[str, str]:
        """Use up an authorization code, and return the query that it was issued for."""
        if form.get("code") not in self._codes:
            raise _login_error("invalid_grant", 70000, "The code is invalid.")
        query, self._codes[form["code"]] = self._codes[form["code"]], None
        if query is None:
            raise _login_error("invalid_grant", 54005, "The code has been redeemed already.")
        if form.get("redirect_uri") != query["redirect_uri"]:
            raise _login_error("invalid_grant", 500112, "The code was issued for another redirect URI.")
        proof = verifier = form.get("code_verifier", "")
        if query.get("code_challenge_method") == "S256":
            proof = _base64url(hashlib.sha256(verifier.encode()).digest())
        if "code_challenge" in query and (proof != query["code_challenge"] or not 43 <= len(verifier) <= 128):
            raise _login_error("invalid_grant", 501481, "The code verifier does not fit the challenge.")
        return query

    def _issue_tokens(self, form: dict[str, str], consented: set[str], nonce: str | None = None) -> Response:
        if _parse_scopes(form.get("scope", "")) - _OPENID_SCOPES - consented:
            raise _login_error("invalid_grant", 65001, "Nobody has consented to this scope.")
        access_token = f"access-{secrets.token_urlsafe()}"
        self._access_tokens[access_token] = _Grant(consented)
        scope = " ".join(
            name.title() if "." in name else name for name in sorted(consented - {"offline_access"})
        )
        tokens = {"token_type": "Bearer", "scope": scope, "expires_in": 3599, "access_token": access_token}
        if "offline_access" in consented:
            tokens["refresh_token"] = self.issue_refresh_token(" ".join(consented))
        if "openid" in consented:
            tokens["id_token"] = self._id_token(consented, nonce)
        return _json_response(200, tokens)

    def _id_token(self, scopes: set[str], nonce: str | None) -> str:
        now = int(time.time())
        claims = {"ver": "2.0", "iss": f"{self.url}/{self.tenant}/v2.0", "aud": self.client_id}
        claims |= {"tid": self.tenant, "sub": "mock-subject", "iat": now, "nbf": now, "exp": now + 3600}
        if "profile" in scopes:
            claims |= {"name": self.name, "preferred_username": self.username or self.address}
        if "email" in scopes and self.email != "":
            claims["email"] = self.email or self.address
        if nonce:
            claims["nonce"] = nonce
        header = {"typ": "JWT", "alg": "RS256", "kid": "mock"}
        return ".".join(_base64url(json.dumps(part).encode()) for part in (header, claims, "unsigned"))

    def _send_mail(self, request: Request) -> Response:
        self.send_requests.append(request.get_data())
        scheme, _, token = request.headers.get("Authorization", "").partition(" ")
        if scheme.lower() != "bearer" or token not in self._access_tokens:
            raise _graph_error(401, "InvalidAuthenticationToken", "The access token is invalid or expired.")
        if "mail.send" not in self._access_tokens[token].scopes:
            raise _graph_error(403, "ErrorAccessDenied", "The token does not allow sending.")
        if not self.has_licence:
            raise _graph_error(404, "MailboxNotEnabledForRESTAPI", "The account has no active mailbox.")
        if self._next_answers:
            return self._next_answers.pop(0)
        if len(request.get_data()) > MAX_REQUEST_BYTES:
            raise _graph_error(413, "RequestEntityTooLarge", "The request exceeds 4 MB.")
        payload = request.get_json(silent=True)
        _check_shape(payload, _SEND_MAIL_SCHEMA, "request")
        if "message" not in payload:
            raise _graph_error(400, "ErrorInvalidParameter", "The message is missing.")
        message = payload["message"]
        senders = _addresses([message[key] for key in ("from", "sender") if key in message])
        if any(sender.lower() != self.address.lower() for sender in senders):
            raise _graph_error(403, "ErrorSendAsDenied", "The account may not send as that address.")
        mail = _read_message(message)
        recipients = {address.lower(): address for address in mail.to + mail.cc + mail.bcc}
        if not 1 <= len(recipients) <= 500:
            raise _graph_error(400, "ErrorInvalidRecipients", "A message needs 1 to 500 recipients.")
        if payload.get("saveToSentItems", True):
            self.sent_items.append(mail)
        for address in recipients.values():
            self.delivered.append(delivery := Delivery(address, mail))
            self.on_delivery(delivery)
        return Response(status=202)


class _QuietHandler(WSGIRequestHandler):
    def log(self, *_arguments: Any) -> None:
        """Keep requests, whose URLs hold codes, out of the logs that tests inspect."""


def _parse_scopes(scope: str) -> set[str]:
    return {name.removeprefix("https://graph.microsoft.com/") for name in scope.lower().split()}


def _base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def _json_response(status: int, body: object) -> Response:
    return Response(json.dumps(body), status, content_type="application/json; charset=utf-8")


def _login_error(error: str, code: int, description: str) -> HTTPException:
    description = f"AADSTS{code}: {description}\r\nTrace ID: mock\r\nCorrelation ID: mock"
    body = {"error": error, "error_description": description, "error_codes": [code]}
    return HTTPException(response=_json_response(401 if error == "invalid_client" else 400, body))


def _graph_error(status: int, code: str, message: str) -> HTTPException:
    return HTTPException(response=_json_response(status, {"error": {"code": code, "message": message}}))


def _check_shape(value: Any, schema: Any, name: str) -> None:
    """Refuse unknown properties and values of the wrong type."""
    if not isinstance(value, schema if isinstance(schema, type) else type(schema)):
        raise _graph_error(400, "RequestBodyRead", f"'{name}' has the wrong type.")
    if isinstance(schema, list):
        for item in value:
            _check_shape(item, schema[0], name)
    elif isinstance(schema, dict):
        for key, item in value.items():
            if key not in schema:
                raise _graph_error(400, "RequestBodyRead", f"'{name}' has no property '{key}'.")
            _check_shape(item, schema[key], key)


def _addresses(recipients: list[dict[str, Any]]) -> list[str]:
    addresses = [recipient.get("emailAddress", {}).get("address", "") for recipient in recipients]
    if any("@" not in address or set(address) & set("<>, ") for address in addresses):
        raise _graph_error(400, "ErrorInvalidRecipients", "A recipient is not an email address.")
    return addresses


def _read_attachment(item: dict[str, Any]) -> Attachment:
    if item.get("@odata.type") != "#microsoft.graph.fileAttachment":
        raise _graph_error(400, "RequestBodyRead", "An attachment must be a fileAttachment.")
    try:
        content = base64.b64decode(item["contentBytes"], validate=True)
        return Attachment(item["name"], item.get("contentType", "application/octet-stream"), content)
    except KeyError, ValueError:
        raise _graph_error(400, "RequestBodyRead", "An attachment needs a name and Base64 content.") from None


def _read_message(message: dict[str, Any]) -> Mail:
    headers = message.get("internetMessageHeaders", [])
    # An empty list is refused too: https://github.com/microsoftgraph/msgraph-sdk-dotnet/issues/2208
    if "internetMessageHeaders" in message and not 1 <= len(headers) <= 5:
        raise _graph_error(400, "InvalidInternetMessageHeaderCollection", "Give one to five headers.")
    if any(not header.get("name", "").lower().startswith("x-") for header in headers):
        raise _graph_error(400, "InvalidInternetMessageHeader", "A header's name must start with x-.")
    body = message.get("body", {})
    if (body_type := body.get("contentType", "text").lower()) not in {"text", "html"}:
        raise _graph_error(400, "RequestBodyRead", "The body must be text or HTML.")
    return Mail(
        subject=message.get("subject", ""),
        body=body.get("content", ""),
        body_type=body_type,
        to=_addresses(message.get("toRecipients", [])),
        cc=_addresses(message.get("ccRecipients", [])),
        bcc=_addresses(message.get("bccRecipients", [])),
        reply_to=_addresses(message.get("replyTo", [])),
        headers={header["name"]: header.get("value", "") for header in headers},
        attachments=[_read_attachment(item) for item in message.get("attachments", [])],
        json=message,
    )


def _point_portal_at(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    module = "portal.notifications.graph.sign_in"
    monkeypatch.setattr(f"{module}.LOGIN_URL", url)
    monkeypatch.setattr(f"{module}.GRAPH_URL", url)
    monkeypatch.setattr(f"{module}.EGRESS_POLICY", EgressPolicy(loopback=True))


@contextmanager
def use_microsoft(monkeypatch: pytest.MonkeyPatch) -> Iterator[MicrosoftMock]:
    """Start a mock, and make the portal in this process use it instead of Microsoft."""
    with MicrosoftMock().running() as microsoft:
        _point_portal_at(microsoft.url, monkeypatch)
        yield microsoft


if __name__ == "__main__":  # python -m tests.support.microsoft URL MODULE ARGUMENT...
    _point_portal_at(sys.argv.pop(1), pytest.MonkeyPatch())
    runpy.run_module(sys.argv.pop(1), run_name="__main__")


def store_delivery(folder: Path, delivery: Delivery) -> None:
    """Graph takes only the HTML body, so the plain text is derived from that."""
    mail, message = delivery.mail, EmailMessage()
    message["To"], message["Subject"], message["Date"] = delivery.recipient, mail.subject, datetime.now(UTC)
    message.set_content(_convert_to_text(mail.body))
    message.add_alternative(mail.body, subtype="html")
    for file in mail.attachments:
        message.add_attachment(file.content, *file.content_type.split("/"), filename=file.name)
    folder.mkdir(exist_ok=True)
    (folder / f"graph-{new_id()}.eml").write_bytes(message.as_bytes())


def _convert_to_text(markup: str) -> str:
    """Put each piece of text on its own line, and each link's URL in place of its label."""
    body = lxml.html.document_fromstring(markup).body
    for link in body.xpath("//a[starts-with(@href, 'http')]"):
        link.text = link.get("href")
    return "\n".join(filter(None, map(str.strip, body.itertext())))
