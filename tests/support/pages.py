"""A test application, and a test client that validates the HTML of every page it fetches."""

import re
from datetime import UTC, datetime
from html.parser import HTMLParser

from flask import Flask
from flask.testing import FlaskClient

from portal import db
from portal.core.actor import system_actor
from portal.identity.mfa import totp
from portal.identity.people.service import find_person
from tests.support.sessions import ensure_authenticator, next_code

VOID = {"meta", "link", "input", "img", "br", "hr"}


class PageValidator(HTMLParser):
    """An HTML validator: one h1, one title, unique IDs, labelled fields, closed tags, no inline JS or CSS."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self.ids: list[str] = []
        self.open: list[str] = []
        self.count = {"h1": 0, "title": 0}
        self.labels: set[str] = set()
        self.fields: list[str] = []
        self.html = html
        self.feed(html)
        assert self.open == [], self.open
        assert self.count == {"h1": 1, "title": 1}
        assert len(self.ids) == len(set(self.ids)), sorted(
            element_id for element_id in self.ids if self.ids.count(element_id) > 1
        )
        assert set(self.fields) <= self.labels, set(self.fields) - self.labels

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        assert len(attributes) == len(attrs), (tag, attrs)
        assert "style" not in attributes, tag
        assert not [name for name in attributes if name.startswith("on")]
        assert tag != "style"
        assert tag != "script" or attributes.get("src")
        if attributes.get("id") is not None:
            self.ids.append(attributes["id"])
        if tag == "label":
            self.labels.add(attributes.get("for"))
        is_visible = attributes.get("type") not in {"hidden", "submit"} and "hidden" not in attributes
        if tag in {"input", "select", "textarea"} and is_visible:
            self.fields.append(attributes.get("id"))
        if tag in self.count:
            self.count[tag] += 1
        if tag not in VOID:
            self.open.append(tag)

    def handle_endtag(self, tag):
        assert self.open, tag
        assert self.open.pop() == tag, (tag, self.open)


class Browser:
    """A test client that keeps cookies and submits each form's CSRF token."""

    def __init__(self, app: Flask) -> None:
        self.client: FlaskClient = app.test_client()

    def get(self, path: str, status: int = 200) -> str:
        response = self.client.get(path)
        text = response.get_data(as_text=True)
        assert response.status_code == status, (response.status_code, text[-2_000:])
        if status != 303 and response.mimetype == "text/html":
            PageValidator(text)
        return text

    def where(self, path: str) -> str:
        """Return the redirect target of a GET request."""
        response = self.client.get(path)
        assert response.status_code == 303, response.status_code
        return response.headers["Location"]

    def token(self, path: str) -> str:
        match = re.search(
            r'name="csrf_token"[^>]*value="([^"]+)"', self.client.get(path).get_data(as_text=True)
        )
        assert match
        return match.group(1)

    def post(self, path: str, status: int = 303, *, page: str | None = None, **fields) -> str:
        """POST to *path* with the CSRF token from *page* (default *path*). Return the location or body."""
        token = self.token(page or path)
        response = self.client.post(path, data={"csrf_token": token, **fields})
        text = response.get_data(as_text=True)
        assert response.status_code == status, (response.status_code, text[-2_000:])
        if status == 303:
            return response.headers["Location"]
        PageValidator(text)
        return text

    def sign_in(self, email: str, password: str) -> None:
        """Sign in with the password and a TOTP code, enrolling an authenticator app if necessary."""
        person = db.read(lambda session, _actor: find_person(session, email), system_actor(datetime.now(UTC)))
        assert person is not None
        ensure_authenticator(person.id)
        page = self.post("/sign-in", 200, email=email, password=password)
        self.second_step(page, code=next_code(person.email))

    def second_step(self, page: str, status: int = 303, **given: str) -> str:
        """Submit the second-factor form on *page*."""
        fields = dict(re.findall(r'name="(csrf_token|step|next|kept)"[^>]*value="([^"]*)"', page))
        return self.sent("/sign-in/second", status, **fields, **given)

    def set_up_second_factor(self, path: str = "/account/second-factor") -> str:
        """Enrol an authenticator app through the setup page."""
        page = self.get(path)
        fields = dict(re.findall(r'name="(csrf_token|next|kept|sealed)"[^>]*value="([^"]*)"', page))
        match = re.search(r'<code class="secret">([A-Z2-7-]+)</code>', page)
        assert match
        secret = match.group(1).replace("-", "")
        code = totp.generate_code(secret, totp.get_time_step(datetime.now(UTC)))
        return self.sent("/account/second-factor", **fields, new_code=code)

    def sent(self, path: str, status: int = 303, **fields: str) -> str:
        """POST exactly these fields and return the redirect location or the body."""
        response = self.client.post(path, data=fields)
        text = response.get_data(as_text=True)
        assert response.status_code == status, (response.status_code, text[-2_000:])
        return response.headers["Location"] if status == 303 else text
