"""People at their browsers, as far as the portal can tell: HTTPS through the proxy, with cookies and forms."""

import http.client
import io
import re
import ssl
from collections.abc import Mapping
from dataclasses import dataclass, field
from html import unescape
from urllib.parse import urlencode, urlsplit

from flask import Flask
from werkzeug.datastructures import FileStorage
from werkzeug.test import encode_multipart

from portal.core.ids import new_id
from tests.faults.coalition import Seated
from tests.support.sessions import begin, next_code


def cookie_for(app: Flask, who: Seated) -> str:
    """The portal's cookie in a browser in which *who* has just signed in with two factors."""
    entered = begin(who.person_id, who.seat_id)
    signer = app.session_interface.get_signing_serializer(app)  # type: ignore[attr-defined]
    return str(signer.dumps({"_user_id": entered.token, "_fresh": True}))


@dataclass(frozen=True)
class Answered:
    """An answer: its status, where it leads (a path), its text."""

    status: int
    location: str
    text: str


@dataclass
class Browser:
    """One browser; it keeps its connection and its cookie. Raises `OSError` where it gets no whole answer."""

    url: str
    trust: ssl.SSLContext
    cookie: str
    seconds: float = 30
    address: str = ""
    """From which address of this machine it comes; empty: any."""
    _line: http.client.HTTPSConnection | None = None

    def get(self, path: str) -> Answered:
        """Load a page."""
        return self._ask("GET", path)

    def post(self, path: str, fields: Mapping[str, str]) -> Answered:
        """Send a form."""
        return self._ask("POST", path, urlencode(fields).encode())

    def verify(self, letter: bytes) -> Answered:
        """Have a file checked, as whoever receives a letter does."""
        given = {**hidden_fields(self.get("/verify").text), "file": FileStorage(io.BytesIO(letter), "a.pdf")}
        mark, body = encode_multipart(given)
        return self._ask("POST", "/verify", body, f"multipart/form-data; boundary={mark}")

    def _ask(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        kind: str = "application/x-www-form-urlencoded",
    ) -> Answered:
        if self._line is None:
            there = urlsplit(self.url)
            assert there.hostname
            self._line = http.client.HTTPSConnection(
                there.hostname, there.port, timeout=self.seconds, context=self.trust,
                source_address=(self.address, 0) if self.address else None,
            )  # fmt: skip
        headers = {"Cookie": f"__Host-rensho={self.cookie}", "Origin": self.url, "Referer": self.url + path}
        if body is not None:
            headers["Content-Type"] = kind
        try:
            self._line.request(method, path, body, headers)
            answer = self._line.getresponse()
            text = answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self._line.close()
            self._line = None
            raise ConnectionError(f"{method} {path}: {error!r}") from error
        for given in answer.headers.get_all("Set-Cookie") or ():
            if found := re.match(r"__Host-rensho=([^;]+)", given):
                self.cookie = found[1]
        return Answered(answer.status, urlsplit(answer.getheader("Location") or "").path, text)


def hidden_fields(page: str) -> dict[str, str]:
    """The hidden fields of all forms of a page, with their values."""
    found = {}
    for tag in re.findall(r'<input[^>]*type="hidden"[^>]*>', page):
        name, value = re.search(r'name="([^"]*)"', tag), re.search(r'value="([^"]*)"', tag)
        if name and name[1] != "next":
            found[name[1]] = unescape(value[1]) if value else ""
    return found


APPROVE = {"decision": "approve", "text": "y", "mandate": "y", "naming": "public", "listing": "public"}


@dataclass
class Signatory:
    """Somebody who answers for a company, again and again, each time with a form of its own."""

    browser: Browser
    email: str
    vote: str
    fields: dict[str, str] = field(default_factory=dict)
    was_told_to_wait: bool = False
    """Whether the portal itself has answered the last form with 503."""

    def sign(self, key: str | None = None, code: str | None = None) -> str:
        """Send the sign-off form; the sign-off's id, as the portal acknowledged it.

        With a *code* of the authenticator app, or within five minutes of one. Raises `Unacknowledged`.
        """
        path = f"/rounds/{self.vote}/sign"
        if not self.fields:
            page = self.browser.get(path)
            if page.status != 200:
                raise Unacknowledged(page)
            self.fields = hidden_fields(page.text)
        given, before = {**self.fields, **APPROVE, "key": key or new_id()}, self.browser.cookie
        self.was_told_to_wait = False
        answer = self.browser.post(path, given | ({"code": code} if code else {}))
        self.was_told_to_wait = answer.status == 503
        if code is None:  # nobody loads the next page, so what it would say must not pile up in the cookie
            self.browser.cookie = before
        found = re.fullmatch(r"/signoffs/(\w+)", answer.location)
        if answer.status != 303 or found is None:
            raise Unacknowledged(answer)
        return found[1]

    def prove(self) -> str:
        """Sign with a new code of the app; what follows within five minutes needs none."""
        return self.sign(code=next_code(self.email))


def issue(staff: Browser, letter_id: str, code: str) -> str:
    """Give a carried letter its number; the id of the issue. Raises `Unacknowledged`."""
    path = f"/letters/{letter_id}/issue"
    answer = staff.get(path)
    if answer.status == 200:  # else it is issued already: the answer to the form was lost
        answer = staff.post(path, {**hidden_fields(answer.text), "code": code})
    found = re.fullmatch(r"/issues/(\w+)", answer.location)
    if answer.status != 303 or found is None:
        raise Unacknowledged(answer)
    return found[1]


class Unacknowledged(Exception):  # noqa: N818 - it reads as what happened
    """The portal answered, but not with a receipt."""

    def __init__(self, answer: Answered) -> None:
        problems = re.findall(
            r'(?:class="error[^>]*>.*?</p>|class="note note-bad.*?</div>)', answer.text, re.DOTALL
        )
        said = re.sub(
            r"<[^>]*>|\s+", " ", " ".join(f"<{one}" for one in problems) or answer.text.partition("<main")[2]
        )
        super().__init__(f"{answer.status} {answer.location} {' '.join(said.split())[:300]}")
        self.answer = answer
