"""The Microsoft Graph backend: one ``sendMail`` request for each message.

Messages are sent as JSON, because a MIME message is always kept in Sent Items, with its links and codes.

A message must fit into one request, because upload sessions need ``Mail.ReadWrite``. Graph has no envelope
and may replace the Message-ID, so one email carries a letter to all its To addresses.
"""

import json
import time
from base64 import b64encode
from collections.abc import Callable
from dataclasses import dataclass, field
from email.message import EmailMessage, MIMEPart
from email.utils import getaddresses
from http.client import HTTPException
from threading import Event
from typing import Any, ClassVar, Final, cast

from portal.config.settings import Settings
from portal.lib import http_client
from portal.notifications.content.mime import is_letter
from portal.notifications.graph import sign_in
from portal.notifications.mailer import (
    LETTER_REPLY_SECONDS,
    MailFailure,
    MailServerError,
    PermanentMailError,
    UnknownOutcomeError,
)

_MAX_REQUEST_BYTES: Final = 4 * 1024 * 1024
_TOO_LARGE: Final = "the email is too large for Microsoft 365, which accepts 4 MB including encoding"
_TIMEOUT: Final = 60.0
"""Seconds for one request. An attempt makes at most two, and two for tokens, which fits in `leases.LEASE`."""
_EXPIRY_MARGIN: Final = 300
"""An access token is replaced this many seconds before it expires."""

_access_tokens: dict[tuple[str, sign_in.Application, str], tuple[str, float]] = {}
"""Each mailbox's access token, and when to replace it on the monotonic clock.

The refresh token is not part of the key, or each worker's rotation would make the others refresh too.
"""


@dataclass(frozen=True)
class GraphMailer:
    """A backend that sends as the mailbox that signed in, to every address in To and Cc."""

    app: sign_in.Application
    mailbox: str
    refresh_token: str = field(repr=False)
    on_rotation: Callable[[str, str], None] | None = field(default=None, repr=False)
    """Called with the old and the new refresh token."""
    is_graph: ClassVar[bool] = True
    """See `Mailer.uses_graph`."""

    def send(self, name: str, message: EmailMessage) -> None:  # noqa: ARG002 - the message has its id
        """Send *message*. Raises `PermanentMailError`, `UnknownOutcomeError` or `MailServerError`."""
        # Only the letter to its recipient is kept. It has no secrets, and shows staff whether it went out.
        options = {} if is_letter(message) else {"saveToSentItems": False}
        request = {"message": _convert_message(message), **options}
        body = json.dumps(request, ensure_ascii=False).encode()
        if len(body) > _MAX_REQUEST_BYTES:
            raise PermanentMailError(_TOO_LARGE)
        token, replace_at = _access_tokens.get(self._cache_key, ("", float("-inf")))
        seconds = LETTER_REPLY_SECONDS if is_letter(message) else _TIMEOUT
        response = _post(body, token if time.monotonic() < replace_at else self.refresh(), seconds)
        if response.status == 401:  # An access token can be revoked before it expires.
            response = _post(body, self.refresh(), seconds)
        if response.status != 202:
            raise _classify_response(response)

    def refresh(self) -> str:
        """Return a new access token, and pass on the new refresh token. Raises `MailServerError`."""
        _access_tokens.pop(self._cache_key, None)
        tokens = sign_in.refresh_tokens(self.app, self.refresh_token)
        replace_at = time.monotonic() + tokens.lifetime - _EXPIRY_MARGIN
        _access_tokens[self._cache_key] = tokens.access_token, replace_at
        if tokens.refresh_token and self.on_rotation:
            self.on_rotation(self.refresh_token, tokens.refresh_token)
        return tokens.access_token

    @property
    def _cache_key(self) -> tuple[str, sign_in.Application, str]:
        return sign_in.GRAPH_URL, self.app, self.mailbox


def create_graph_mailer(settings: Settings) -> GraphMailer:
    """Build the Graph backend for *settings*."""
    app = sign_in.Application(
        settings.mail_oauth_tenant, settings.mail_oauth_client_id, settings.mail_oauth_client_secret
    )
    return GraphMailer(app, settings.mail, settings.mail_oauth_refresh_token, settings.on_mail_token_rotation)


def _post(body: bytes, access_token: str, seconds: float) -> http_client.OutboundResponse:
    transmitted = Event()
    try:
        return http_client.send_request(
            "POST",
            f"{sign_in.GRAPH_URL}/v1.0/me/sendMail",
            headers={"Authorization": f"Bearer {access_token}", "Content-Type": "application/json"},
            body=body,
            egress_policy=sign_in.EGRESS_POLICY,
            seconds=seconds,
            most_bytes=100_000,
            on_sent=transmitted.set,
        )
    except (OSError, HTTPException, ValueError) as error:
        cause = error if isinstance(error, OSError) else type(error).__name__  # Others may quote a header.
        if transmitted.is_set():
            raise UnknownOutcomeError(f"Microsoft 365 did not confirm the email: {cause}") from None
        raise MailServerError(f"cannot reach Microsoft 365: {cause}") from None


def _classify_response(response: http_client.OutboundResponse) -> Exception:
    """Return the error for a response other than 202."""
    status, reason = response.status, f"Microsoft 365 replied: {sign_in.summarize_response(response)}"
    if status == 413 or "ErrorMessageSizeExceeded" in reason:
        return PermanentMailError(_TOO_LARGE)
    if status in {429, 509} or (status == 503 and response.retry_after is not None):
        return MailServerError(reason, MailFailure.throttled, response.retry_after)
    if status in {401, 403, 404, 507} or sign_in.describe_failure(reason):
        return MailServerError(reason, MailFailure.sign_in if status == 401 else MailFailure.sender)
    if status in {400, 422}:
        return PermanentMailError(reason)
    if status == 503 or 300 <= status < 500:
        return MailServerError(reason)
    return UnknownOutcomeError(reason)


def _convert_message(message: EmailMessage) -> dict[str, Any]:
    """Return Graph's ``message`` resource, which has one body and only custom headers that start with X-.

    It names no sender, so Exchange uses the mailbox's own address and display name.
    """
    body = cast("MIMEPart", message.get_body(("html", "plain")))
    resource = {
        "subject": str(message["Subject"]),
        "body": {
            "contentType": "HTML" if body.get_content_subtype() == "html" else "Text",
            "content": body.get_content(),
        },
        "toRecipients": _convert_addresses(message, "To"),
        "ccRecipients": _convert_addresses(message, "Cc"),
        "replyTo": _convert_addresses(message, "Reply-To"),
        "internetMessageId": str(message["Message-ID"]),
        "internetMessageHeaders": [
            {"name": name, "value": str(value)} for name, value in message.items() if name.startswith("X-")
        ],
        "attachments": [_convert_file(part) for part in message.walk() if part.get_content_disposition()],
    }
    return {name: value for name, value in resource.items() if value}  # Graph rejects an empty header list.


def _convert_addresses(message: EmailMessage, header: str) -> list[dict[str, Any]]:
    addresses = getaddresses([str(value) for value in message.get_all(header, [])])
    return [{"emailAddress": {"address": address}} for _, address in addresses]


def _convert_file(part: MIMEPart) -> dict[str, Any]:
    content_id = str(part.get("Content-ID", "")).strip("<>")
    return {
        "@odata.type": "#microsoft.graph.fileAttachment",
        "name": part.get_filename() or f"image.{part.get_content_subtype()}",
        "contentType": part.get_content_type(),
        "contentBytes": b64encode(cast("bytes", part.get_payload(decode=True))).decode(),
        **({"isInline": True, "contentId": content_id} if content_id else {}),
    }
