"""A client of the API over HTTP, for the command line. It reaches no database."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import Any, Final
from urllib.parse import urlencode

from portal.api.rest.operations import PREFIX, TOKEN_PATH
from portal.api.rest.schemas import MOST
from portal.core.errors import PortalError
from portal.core.i18n.messages import msg
from portal.lib.http_client import checked_url

SECONDS: Final = 120
PAUSES: Final = (0.5, 2.0)
"""Seconds before each further try of a request that got no answer."""


class Declined(Exception):  # noqa: N818 - it reads as what happened
    """The portal has refused; the text is its own, a line for each problem."""


@dataclass(frozen=True)
class Answer:
    """What the portal gave."""

    body: bytes
    etag: str

    def json(self) -> Any:
        try:
            return json.loads(self.body)
        except ValueError:
            raise PortalError(msg("What answers at this address is not the portal.")) from None


class Client:
    """Asks the portal at *url*: https, or http on this machine. No redirect takes the token elsewhere.

    With *client_id*, *secret* is an OAuth client's and gets an access token first. Everything raises
    `Declined`, or `PortalError` where there is no answer.
    """

    def __init__(self, url: str, secret: str, client_id: str, language: str) -> None:
        self._url, self._headers = checked_url(url, loopback=True), {"Accept-Language": language}
        if client_id:
            form = urlencode(
                {"grant_type": "client_credentials", "client_id": client_id, "client_secret": secret}
            )
            kind = {"Content-Type": "application/x-www-form-urlencoded"}
            secret = self._send("POST", TOKEN_PATH, form, kind).json()["access_token"]
        self._headers["Authorization"] = f"Bearer {secret}"

    def ask(
        self, method: str, path: str, body: object = None, headers: Mapping[str, str] | None = None
    ) -> Answer:
        """One operation. It may be sent again: give an ``Idempotency-Key`` with what changes something."""
        text = None if body is None else json.dumps(body)
        return self._send(
            method, PREFIX + path, text, {"Content-Type": "application/json", **(headers or {})}
        )

    def items(self, path: str, cursor: str | None = "") -> Iterator[Any]:
        """A list from *cursor* to its end."""
        while cursor is not None:
            page = self.ask("GET", f"{path}?{urlencode({'limit': MOST, 'cursor': cursor})}").json()
            yield from page["items"]
            cursor = page["next_cursor"]

    def _send(self, method: str, path: str, body: str | None, headers: Mapping[str, str]) -> Answer:
        try:
            for pause in PAUSES:
                with suppress(OSError, HTTPException):
                    return self._once(method, path, body, headers)
                time.sleep(pause)
            return self._once(method, path, body, headers)
        except (OSError, HTTPException, ValueError) as error:
            # Its kind only: the text of a header that cannot be sent would show the token.
            said = msg(
                "%(address)s could not be asked (%(reason)s).",
                address=self._url.netloc,
                reason=type(error).__name__,
            )
            raise PortalError(said) from error

    def _once(self, method: str, path: str, body: str | None, headers: Mapping[str, str]) -> Answer:
        connect = HTTPSConnection if self._url.scheme == "https" else HTTPConnection
        with closing(connect(self._url.netloc, timeout=SECONDS)) as connection:
            connection.request(method, path, body, {**self._headers, **headers})
            response = connection.getresponse()
            data = response.read()
        if response.status >= 300:
            raise Declined(f"{response.status} {_told(data) or response.reason}")
        return Answer(data, response.getheader("ETag", ""))


def _told(data: bytes) -> str:
    """The words of a problem (RFC 9457) or an error of OAuth; none of a proxy's page."""
    try:
        problem = json.loads(data)
        places = (f"  {one['where']}: {one['what']}" for one in problem.get("problems", ()))
        return "\n".join([problem.get("title") or problem["error"], *places])
    except (ValueError, AttributeError, KeyError):
        return ""
