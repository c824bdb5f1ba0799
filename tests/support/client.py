"""The tests' HTTP client, and the form parser that it uses.

The generators in tests/upgrade run a copy of this file against old releases, so it imports nothing from the
project.
"""

import hashlib
import re
import time
from email import message_from_bytes, policy
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple, Self
from urllib.parse import urldefrag, urljoin
from weakref import WeakKeyDictionary

import lxml.html
import pyotp
from flask import Flask
from flask.testing import FlaskClient
from lxml.html import HtmlElement
from werkzeug.test import TestResponse

LINK_PATTERN = r"/sign/[\w-]{30,}"
CODE_PATTERN = r"(?m)^\s*(\d{6})\s*$"


def get_text(element: HtmlElement) -> str:
    return " ".join(" ".join(element.itertext()).split())


def get_form(control: HtmlElement) -> HtmlElement | None:
    """Return the form that a field or button belongs to. It need not be inside it."""
    if owner := control.get("form"):
        return next(iter(control.xpath("//form[@id=$id]", id=owner)), None)
    return next(control.iterancestors("form"), None)


def list_controls(form: HtmlElement) -> dict[str, list[HtmlElement]]:
    """Return a form's enabled fields, by name."""
    controls: dict[str, list[HtmlElement]] = {}
    for control in form.getroottree().iter("input", "select", "textarea"):
        if control.get("name") and control.get("disabled") is None and get_form(control) is form:
            controls.setdefault(control.get("name"), []).append(control)
    return controls


def read_control(control: HtmlElement) -> list[str]:
    """Return what a field submits if the user leaves it alone."""
    if control.tag == "select":
        return control.xpath(".//option[@selected]/@value") or control.value_options[:1]
    if control.tag == "textarea":
        return [control.text_content().removeprefix("\r").removeprefix("\n")]
    if control.checkable:
        return [control.get("value", "on")] if control.checked else []
    return [] if control.type == "file" else [control.get("value", "")]


def read_form(form: HtmlElement) -> dict[str, Any]:
    """Return what a form submits if the user changes nothing. Several values of one name are a list."""
    fields = {}
    for name, controls in list_controls(form).items():
        if values := [value for control in controls for value in read_control(control)]:
            fields[name] = values if len(values) > 1 else values[0]
    return fields


_HIDDEN = "//input[@type='hidden'][@name!='next']"


def hidden_fields(html: str) -> dict[str, str]:
    """Return the hidden fields of all forms on a page, except ``next``."""
    return _read_inputs(html, _HIDDEN)


def read_defaults(html: str) -> dict[str, str]:
    """Return a page's `hidden_fields`, and the boxes and radio buttons that are checked."""
    return _read_inputs(html, f"{_HIDDEN} | //input[@name][@checked]")


def _read_inputs(html: str, xpath: str) -> dict[str, str]:
    return {field.name: field.get("value", "") for field in Page(html).html.xpath(xpath)} if html else {}


def read_token(html: str) -> str:
    """Return a page's CSRF token, without the cost of parsing the page."""
    match = re.search(r'name="csrf_token"[^>]*value="([^"]+)"', html)
    assert match, f"No form in {html[:1500]}"
    return match[1]


_last_tokens: WeakKeyDictionary[FlaskClient, tuple[object, str]] = WeakKeyDictionary()


def get_token(client: FlaskClient, path: str) -> str:
    """Return the CSRF token of the page at *path*.

    The page is not fetched twice in a row, unless the session has changed or the token may have expired.
    """

    def get_state() -> object:
        return path, client.get_cookie(client.application.config["SESSION_COOKIE_NAME"]), time.time() // 3600

    state, token = _last_tokens.get(client, (None, ""))
    if state != get_state():
        token = read_token(client.get(path).text)
        _last_tokens[client] = get_state(), token
    return token


def submit(client: FlaskClient, path: str, /, *, on: str | None = None, **fields: Any) -> TestResponse:
    """POST only *fields*, with the CSRF token of the page *on* (default: *path*)."""
    return client.post(path, data={"csrf_token": get_token(client, on or path), **fields})


class Form(NamedTuple):
    """Where a form is sent, and what it sends if the user changes nothing."""

    url: str
    values: dict[str, Any]

    def fill(self, **fields: Any) -> dict[str, Any]:
        """Return the values with *fields* changed. None leaves a field out, as clearing a checkbox does."""
        return {name: value for name, value in (self.values | fields).items() if value is not None}

    def send(self, client: FlaskClient, /, *, follow_redirects: bool = False, **fields: Any) -> TestResponse:
        return client.post(self.url, data=self.fill(**fields), follow_redirects=follow_redirects)


class Page:
    """A response, or just its HTML. It is parsed once, when first needed."""

    def __init__(self, source: TestResponse | str) -> None:
        is_html = isinstance(source, str)
        self._source, self.url = source, "" if is_html else source.request.full_path.removesuffix("?")

    @cached_property
    def html(self) -> HtmlElement:
        return lxml.html.fromstring(self._source if isinstance(self._source, str) else self._source.text)

    def find_links(self, pattern: str) -> list[str]:
        """Return the targets that match *pattern*. There must be one."""
        links = [href for href in self.html.xpath("//a/@href") if re.search(pattern, href)]
        assert links, f"No link to {pattern} on {self}"
        return links

    def find_form(self, *names: str, action: str = "") -> Form:
        """Return the first POST form that has all *names*, and a URL that matches the pattern *action*.

        The URL may be one that a button puts in place of the form's.
        """
        for form in self.html.xpath("//form[@method='post']"):
            urls = map(self._resolve, (form.action, *form.xpath(".//@formaction")))
            url = next((url for url in urls if re.search(action, url)), None)
            offered = form.xpath(".//@name | //*[@form=$id]/@name", id=form.get("id", ""))
            if url is not None and set(names) <= set(offered):
                return Form(url, read_form(form))
        raise AssertionError(f"No form {action} with {names} on {self}")

    def find_button(self, label: str) -> HtmlElement:
        """Return the first button with this label, or else the first in the content that contains it."""
        exact = "button[normalize-space()=$label]"
        for xpath in (f"//main//{exact}", f"//{exact}", "//main//button[contains(., $label)]"):
            if buttons := self.html.xpath(xpath, label=label):
                return buttons[0]
        raise AssertionError(f"No button {label!r} on {self}")

    def read_button(self, button: HtmlElement | str) -> Form:
        """Return what a button sends. It may be given by its label."""
        if isinstance(button, str):
            button = self.find_button(button)
        form, own = get_form(button), {button.get("name"): button.get("value")} if button.get("name") else {}
        return Form(self._resolve(button.get("formaction") or form.action), read_form(form) | own)

    def _resolve(self, action: str | None) -> str:
        return urldefrag(urljoin(self.url, action)).url

    def __str__(self) -> str:
        return f"{self.url}: {get_text(self.html)[:3000]}"


class Browser:
    """A browser without JavaScript.

    `open`, `follow`, `submit` and `press` do what a user can: they follow redirects, and make the result the
    current page. `get` and `post` send one request, which no page need offer, and assert its status.
    """

    allows_errors = False
    """Whether the current page may have an error status."""
    is_buffered = True
    """Whether responses are read at once. `ValidatingClient` then validates pages outside the soak too."""

    def __init__(self, app: Flask | FlaskClient, language: str | None = None) -> None:
        """Start without cookies, or share those of a test client."""
        self.client = app if isinstance(app, FlaskClient) else app.test_client()
        if language:
            self.client.environ_base["HTTP_ACCEPT_LANGUAGE"] = language

    def show(self, response: TestResponse) -> Self:
        """Make *response* the current page."""
        self.response, self.page = response, Page(response)
        self.status, self.path, self.url = response.status_code, response.request.path, self.page.url
        assert self.allows_errors or self.status < 300, f"{response.status} on {self.page}"
        return self

    @property
    def html(self) -> HtmlElement:
        return self.page.html

    @property
    def text(self) -> str:
        """The text of the current page, without markup."""
        return get_text(self.html)

    def open(self, path: str, **options: Any) -> Self:
        return self.show(self.client.open(path, follow_redirects=True, buffered=self.is_buffered, **options))

    def follow(self, label: str) -> Self:
        """Open the first link in the page's content that has this label."""
        links = self.html.xpath("//main//a[normalize-space()=$label]/@href", label=label)
        assert links, f"No link {label!r} on {self.page}"
        return self.open(links[0])

    def follow_link(self, pattern: str) -> Self:
        """Open the first link whose target matches *pattern*."""
        return self.open(self.page.find_links(pattern)[0])

    def submit(self, action: str = "", /, **fields: Any) -> Self:
        """Submit the first form that has *fields*, and a URL that matches the pattern *action*."""
        form = self.page.find_form(*fields, action=action)
        return self.open(form.url, method="POST", data=form.fill(**fields))

    def press(self, button: HtmlElement | str, /, headers: Any = None, **fields: Any) -> Self:
        """Fill in *fields*, and press a button, which may be given by its label."""
        form = self._read_button(button)
        return self.open(form.url, method="POST", data=form.fill(**fields), headers=headers)

    def _read_button(self, button: HtmlElement | str) -> Form:
        return self.page.read_button(button)

    def download(self, path: str) -> bytes:
        """Return a file. The current page stays."""
        response = self.client.get(path, follow_redirects=True, buffered=True)
        return require_status(response, 200).data

    def get(self, path: str, status: int = 200) -> str:
        """Return the response's body."""
        return require_status(self.client.get(path, buffered=self.is_buffered), status).text

    def where(self, path: str) -> str:
        """Return the redirect target of a GET request."""
        return require_status(self.client.get(path), 303).location

    def token(self, path: str) -> str:
        return get_token(self.client, path)

    def post(self, path: str, status: int = 303, *, page: str | None = None, **fields: Any) -> str:
        """POST *fields* with the CSRF token of *page* (default: *path*). Return the location or body."""
        if "csrf_token" not in fields:
            fields["csrf_token"] = self.token(page or path)
        response = require_status(self.client.post(path, data=fields, buffered=self.is_buffered), status)
        return response.location if status == 303 else response.text


def require_status(response: TestResponse, status: int) -> TestResponse:
    assert response.status_code == status, (
        f"{response.status} on {response.request.path}: {response.text[-6000:]}"
    )
    return response


def read_authenticator(page: Page) -> pyotp.TOTP:
    """Return an authenticator app with the secret that a setup page shows."""
    return pyotp.TOTP(re.sub(r"\W", "", page.html.find_class("secret")[0].text_content()))


class ApiClient:
    """Call the REST API with a bearer token."""

    def __init__(self, app: Flask, token: str) -> None:
        self.client = app.test_client()
        self.headers = {"Authorization": f"Bearer {token}"}

    def send_request(self, method: str, path: str, **options: Any) -> TestResponse:
        response = self.client.open(
            f"/api/v1{path}", method=method, headers=self.headers, buffered=True, **options
        )
        assert response.status_code < 300, f"{path}: {response.status} {response.text[:300]}"
        return response

    def read_resource(self, path: str) -> Any:
        """Return an object, all pages of a list, or the SHA-256 of a file."""
        response = self.send_request("GET", path)
        if re.search(r"/file$|/editions/", path):
            return hashlib.sha256(response.data).hexdigest()
        page = response.get_json()
        if "next_cursor" not in page:
            return page
        items = page["items"]
        while page["next_cursor"]:
            page = self.send_request("GET", path, query_string={"cursor": page["next_cursor"]}).get_json()
            items += page["items"]
        return items


def find_in_outbox(outbox: Path, recipient: str, pattern: str) -> str:
    """Return the first match of *pattern* in the newest email to *recipient* that has one."""
    for path in sorted(outbox.glob("*.eml"), reverse=True):  # File names sort by time.
        message = message_from_bytes(path.read_bytes(), policy=policy.default)
        body = message.get_body(("plain",))
        if body and recipient in message["To"] and (matches := re.findall(pattern, body.get_content())):
            return str(matches[0])
    raise AssertionError(f"no email to {recipient} matches {pattern}")
