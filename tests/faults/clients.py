"""The client for a running portal, over real sockets, and the steps that fault tests take with it."""

import http.client
import io
import re
import ssl
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from urllib.parse import urlencode, urlsplit

from flask import Flask
from werkzeug.datastructures import FileStorage
from werkzeug.test import encode_multipart

from tests.faults.coalition import SeatedUser
from tests.support.client import hidden_fields, read_token
from tests.support.scenarios.voting_site import SIGN
from tests.support.sessions import encode_cookie, start_test_session


def cookie_for(app: Flask, user: SeatedUser) -> str:
    """Open a two-factor session for *user* and return its cookie value."""
    return encode_cookie(app, start_test_session(user.person_id, user.seat_id).token)


@dataclass(frozen=True)
class PortalResponse:
    """A response: its status, redirect path and text."""

    status: int
    location: str
    text: str


@dataclass
class SocketClient:
    """A client that keeps its connection and cookie. Raises `OSError` on an incomplete response."""

    url: str
    trust: ssl.SSLContext | None = None
    """None for plain HTTP."""
    cookie: str = ""
    seconds: float = 30
    address: str = ""
    """The local source IP address, or empty for any."""
    keeps_alive: bool = True
    """False to connect for each request, so that a pause cannot outlast the server's keep-alive time."""
    _token: str = ""
    _connection: http.client.HTTPConnection | None = None

    def get(self, path: str) -> PortalResponse:
        """Load a page."""
        return self._request("GET", path)

    def post(self, path: str, fields: Mapping[str, str]) -> PortalResponse:
        """Send a form."""
        return self._request("POST", path, urlencode(fields, doseq=True).encode())

    def upload(self, path: str, name: str, content: bytes, **fields: str) -> PortalResponse:
        """Send a form with a file. The first upload loads the form for its token, or returns why it cannot."""
        if not self._token:
            if (page := self.get(path)).status != 200:
                return page
            self._token = read_token(page.text)
        file = FileStorage(io.BytesIO(content), name)
        boundary, body = encode_multipart({"csrf_token": self._token, **fields, "file": file})
        return self._request("POST", path, body, f"multipart/form-data; boundary={boundary}")

    def verify(self, letter: bytes) -> PortalResponse:
        """Upload a file for verification, as a recipient of a letter would."""
        return self.upload("/verify", "letter.pdf", letter)

    def close(self) -> None:
        """Close the connection. The next request opens another."""
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _request(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        content_type: str = "application/x-www-form-urlencoded",
    ) -> PortalResponse:
        if self._connection is None:
            parts = urlsplit(self.url)
            assert parts.hostname
            secure = partial(http.client.HTTPSConnection, context=self.trust)
            self._connection = (secure if self.trust else http.client.HTTPConnection)(
                parts.hostname,
                parts.port,
                timeout=self.seconds,
                source_address=(self.address, 0) if self.address else None,
            )
        name = "__Host-rensho" if self.trust else "rensho"
        headers = {
            "Cookie": f"{name}={self.cookie}",
            "Origin": self.url,
            "Referer": self.url + path,
            "Accept-Language": "en",
        }
        if body is not None:
            headers["Content-Type"] = content_type
        try:
            self._connection.request(method, path, body, headers)
            response = self._connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise ConnectionError(f"{method} {path}: {error!r}") from error
        if not self.keeps_alive:
            self.close()
        for header in response.headers.get_all("Set-Cookie") or ():
            if match := re.match(rf"{name}=([^;]+)", header):
                self.cookie = match[1]
        return PortalResponse(response.status, urlsplit(response.getheader("Location") or "").path, text)


@dataclass
class Signatory:
    """A signatory who signs off repeatedly, with a new idempotency key each time."""

    browser: SocketClient
    vote: str
    fields: dict[str, str] = field(default_factory=dict)
    was_told_to_wait: bool = False
    """True if the last submission got a 503 response."""

    def sign(self, key: str, code: str | None) -> str:
        """Submit the sign-off form and return the acknowledged sign-off's ID.

        It needs a TOTP *code* unless one was given in the last five minutes. Raises `Unacknowledged`.
        """
        path = f"/rounds/{self.vote}/sign"
        if not self.fields:
            self.fields = hidden_fields(require_page(self.browser.get(path)))
        values, old_cookie = {**self.fields, **SIGN, "key": key}, self.browser.cookie
        self.was_told_to_wait = False
        response = self.browser.post(path, values | ({"code": code} if code else {}))
        self.was_told_to_wait = response.status == 503
        if code is None:  # The redirect is not followed, so drop the flash message from the cookie.
            self.browser.cookie = old_cookie
        return read_redirect(response, r"/signoffs/(\w+)")


def issue(staff: SocketClient, letter_id: str, code: str) -> str:
    """Issue an approved letter and return the issue's ID. Raises `Unacknowledged`."""
    path = f"/letters/{letter_id}/issue"
    response = staff.get(path)
    if response.status == 200:  # Otherwise it is already issued, and the earlier response was lost.
        response = staff.post(path, {**hidden_fields(response.text), "code": code, "accept_empty_annex": "1"})
    return read_redirect(response, r"/issues/(\w+)")


def require_page(response: PortalResponse) -> str:
    if response.status != 200:
        raise Unacknowledged(response)
    return response.text


def read_redirect(response: PortalResponse, pattern: str) -> str:
    """Return the ID in the path that the response redirects to. Raises `Unacknowledged`."""
    match = re.fullmatch(pattern, response.location)
    if response.status != 303 or match is None:
        raise Unacknowledged(response)
    return match[1]


class Unacknowledged(Exception):
    """The portal responded without a receipt."""

    def __init__(self, answer: PortalResponse) -> None:
        problems = re.findall(
            r'(?:class="error[^>]*>.*?</p>|class="note note-bad.*?</div>)', answer.text, re.DOTALL
        )
        text = re.sub(
            r"<[^>]*>|\s+",
            " ",
            " ".join(f"<{problem}" for problem in problems) or answer.text.partition("<main")[2],
        )
        super().__init__(f"{answer.status} {answer.location} {' '.join(text.split())[:300]}")
        self.answer = answer
