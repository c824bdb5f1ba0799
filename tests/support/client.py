"""HTTP and email helpers shared by the upgrade tests and the generators. Imports nothing from the project."""

import hashlib
import html
import re
from email import message_from_bytes, policy
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import lxml.html
from flask import Flask
from werkzeug.test import TestResponse

LINK_PATTERN = r"/sign/[\w-]{30,}"
CODE_PATTERN = r"(?m)^\s*(\d{6})\s*$"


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


class FormParser(HTMLParser):
    """Collect each POST form's action, field names and default values."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.forms: list[dict[str, Any]] = []
        self.current: dict[str, Any] | None = None
        self.field, self.in_text_area = "", False
        self.feed(page)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        element = dict(attrs)
        if tag == "form" and (element.get("method") or "").lower() == "post":
            self.current = {"action": element.get("action"), "names": set(), "defaults": {}}
            self.forms.append(self.current)
        elif not self.current:
            return
        elif tag in {"input", "select", "textarea", "button"} and (name := element.get("name")):
            self.current["names"].add(name)
            self.field = name
            needs_choosing = element.get("type") in {"checkbox", "radio", "file", "submit"}
            if tag == "input" and (not needs_choosing or "checked" in element):
                self.current["defaults"].setdefault(name, []).append(element.get("value") or "")
            self.in_text_area = tag == "textarea"
        elif tag == "option" and ("selected" in element or self.field not in self.current["defaults"]):
            self.current["defaults"][self.field] = [element.get("value") or ""]

    def handle_data(self, data: str) -> None:
        if self.current and self.in_text_area and (text := data.removeprefix("\r").removeprefix("\n")):
            self.current["defaults"][self.field] = [text]

    def handle_endtag(self, tag: str) -> None:
        self.in_text_area = False
        if tag == "form":
            self.current = None


class Browser:
    """Open pages and submit their forms, keeping cookies and following redirects."""

    response: TestResponse

    def __init__(self, app: Flask) -> None:
        self.client = app.test_client()

    @property
    def text(self) -> str:
        """The text of the current page, without markup."""
        return html.unescape(" ".join(re.sub(r"<[^>]*>", " ", self.response.text).split()))

    def open_page(self, path: str, **options: Any) -> Browser:
        self.response = self.client.open(
            path, headers={"Accept-Language": "en"}, follow_redirects=True, buffered=True, **options
        )
        assert self.response.status_code < 300, f"{path}: {self.response.status} {self.text[:1500]}"
        return self

    def submit_form(self, action: str | None = None, /, **fields: Any) -> Browser:
        """Submit the first form on the current page that has all of *fields*, and *action* if given."""
        forms = [
            form
            for form in FormParser(self.response.text).forms
            if set(fields) <= form["names"] and action in {None, form["action"]}
        ]
        assert forms, f"no form with {list(fields)}: {self.text[:1500]}"
        action = forms[0]["action"] or self.response.request.full_path
        return self.open_page(action, method="POST", data=forms[0]["defaults"] | fields)

    def press_button(self, label: str, **fields: Any) -> Browser:
        """Submit the form of the button with this label, which may override the form's action."""
        (button,) = lxml.html.fromstring(self.response.text).xpath(
            "//button[contains(., $label)]", label=label
        )
        form = next(button.iterancestors("form"))
        action = button.get("formaction") or form.action or self.response.request.full_path
        return self.open_page(action, method="POST", data=dict(form.form_values()) | fields)

    def download_file(self, path: str) -> bytes:
        return self.open_page(path).response.data


def find_in_outbox(outbox: Path, recipient: str, pattern: str) -> str:
    """Return the first match of *pattern* in the newest email to *recipient* that has one."""
    for path in sorted(outbox.glob("*.eml"), reverse=True):  # File names sort by time.
        message = message_from_bytes(path.read_bytes(), policy=policy.default)
        body = message.get_body(("plain",))
        if body and recipient in message["To"] and (matches := re.findall(pattern, body.get_content())):
            return str(matches[0])
    raise AssertionError(f"no email to {recipient} matches {pattern}")
