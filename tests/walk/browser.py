"""A browser without JavaScript: it reads pages, follows their links and submits their forms."""

import io
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property
from urllib.parse import urldefrag, urlencode, urljoin, urlsplit

from flask import Flask, template_rendered
from jinja2 import Template
from lxml import html
from lxml.html import HtmlElement
from werkzeug.datastructures import FileStorage, MultiDict
from werkzeug.test import TestResponse, encode_multipart

from portal.web.installation import TEMP_FILES_KEY
from tests.support.client import get_form, get_text, list_controls, read_control
from tests.walk.labels import reads_as

Upload = tuple[str, bytes]
"""A file's name and content."""
Values = dict[str, list[str]]

_MAX_REDIRECTS = 10
_CONTENT = "(//main | //nav[@class='within'])"
"""The page without the header and footer that the whole site shares."""
_SIGN_IN_TEMPLATES = {"identity/sign_in.html", "identity/again.html", "identity/second.html"}
_RESUME_TEMPLATES = {"signoffs/sign_resume.html", "identity/send_again.html", "identity/company_again.html"}


@dataclass(frozen=True)
class Field:
    """The controls of a form that share a name."""

    name: str
    controls: list[HtmlElement]

    @property
    def type(self) -> str:
        first = self.controls[0]
        return first.get("type", "text") if first.tag == "input" else first.tag

    @property
    def label(self) -> str:
        first = self.controls[0]
        return " ".join(map(get_text, first.xpath("//label[@for=$id]", id=first.get("id", ""))))

    @property
    def is_required(self) -> bool:
        return self.get("required") is not None

    @property
    def options(self) -> list[str]:
        if self.type == "select":
            return list(self.controls[0].value_options)
        return [control.get("value", "on") for control in self.controls]

    @property
    def default(self) -> list[str]:
        """The values that are submitted if the user leaves the field alone."""
        return [value for control in self.controls for value in read_control(control)]

    def find_option(self, text: str) -> str:
        """Return the option that has *text* as its value, or else in its label."""
        if text in self.options:
            return text
        for control in self.controls:
            labels = control.xpath("ancestor::label | //label[@for=$id]", id=control.get("id", ""))
            if any(text in get_text(label) for label in labels):
                return control.get("value")
        raise LookupError(f"{self.name} does not offer {text}, but {self.options}")

    def get(self, attribute: str) -> str | None:
        return self.controls[0].get(attribute)


@dataclass(frozen=True)
class Offer:
    """A link, or a button together with the form that it submits."""

    label: str
    url: str
    element: HtmlElement | None = None
    form: HtmlElement | None = None

    @property
    def path(self) -> str:
        return urlsplit(self.url).path

    @property
    def is_post(self) -> bool:
        if self.form is None:
            return False
        return self.element.get("formmethod", self.form.get("method", "get")).lower() == "post"

    @cached_property
    def fields(self) -> list[Field]:
        return [] if self.form is None else [Field(*item) for item in list_controls(self.form).items()]

    def __str__(self) -> str:
        return f"{'follows' if self.form is None else 'presses'} “{self.label}”"


@dataclass(frozen=True)
class Page:
    """The response at the end of any redirects. A download has an empty tree."""

    url: str
    status: int
    tree: HtmlElement
    templates: frozenset[str]
    was_redirected: bool
    opened_at: datetime
    pdf: bytes | None = None

    @property
    def is_download(self) -> bool:
        return not len(self.tree)

    @property
    def is_error(self) -> bool:
        """Whether this is an error page, as opposed to a form that is shown again with a reason."""
        if self.status == 401 and (self.is_interruption or self.tree.xpath("//input[@type='password']")):
            return False  # Asks for the password or a code again, and keeps the input.
        return (
            self.status in {400, 401, 403, 404, 405, 410}
            or self.status >= 500
            or "error.html" in self.templates
        )

    @property
    def is_sign_in(self) -> bool:
        """Whether this is a step of signing in with a password."""
        return not self.templates.isdisjoint(_SIGN_IN_TEMPLATES)

    @property
    def is_interruption(self) -> bool:
        """Whether this is a step of starting a new session, or of resubmitting a form afterwards."""
        return self.is_sign_in or not self.templates.isdisjoint(_RESUME_TEMPLATES)

    @property
    def is_completion(self) -> bool:
        """Whether the submission that led here is over: it was neither refused nor needs another form."""
        if "works/preview.html" in self.templates:  # Shown again if its settings were changed.
            return False
        return self.was_redirected and not self.is_interruption and not self.is_error

    @property
    def heading(self) -> str:
        return " ".join(self.find_texts("//h1"))

    @property
    def alerts(self) -> list[str]:
        return self.find_texts("//main//*[@role='alert']")

    @property
    def notices(self) -> list[str]:
        """The confirmations, and the sentence under the heading."""
        return self.find_texts("//main//*[@role='status' and contains(@class, 'note')] | //p[@class='asked']")

    @property
    def form_content(self) -> str:
        """Everything that the page's forms hold, visibly or not."""
        return " ".join(self.tree.xpath("//main//input/@value | //main//textarea/text()"))

    @property
    def recovered_input(self) -> str:
        """What a page without the form shows of a refused submission, for copying."""
        return " ".join(self.find_texts("//section[h2='Your input']"))

    @cached_property
    def offers(self) -> list[Offer]:
        return list(self._find_offers())

    def find_texts(self, xpath: str) -> list[str]:
        return [get_text(element) for element in self.tree.xpath(xpath)]

    def find_offer(self, pattern: str) -> Offer | None:
        return next((offer for offer in self.offers if reads_as(pattern, offer.label)), None)

    def find_link(self, xpath: str) -> Offer | None:
        """Return a link from anywhere on the page, including its header."""
        links = self.tree.xpath(xpath)
        return Offer(get_text(links[0]), self._resolve(links[0].get("href")), links[0]) if links else None

    def _find_offers(self) -> Iterator[Offer]:
        for link in self.tree.xpath(
            f"{_CONTENT}//a[@href][not(starts-with(@href, '#') or @aria-current='page')]"
        ):
            url = self._resolve(link.get("href"))
            if urlsplit(url).netloc == urlsplit(self.url).netloc:
                yield Offer(get_text(link), url, link)
        usable = "not(@type='button' or @disabled or @hidden or @aria-hidden)"
        for button in self.tree.xpath(f"{_CONTENT}//button[{usable}]"):
            form = get_form(button)
            if form is not None and form.get("method") != "dialog":
                url = self._resolve(button.get("formaction", form.get("action", "")))
                yield Offer(get_text(button), url, button, form)

    def _resolve(self, reference: str) -> str:
        return urldefrag(urljoin(self.url, reference)).url

    def __str__(self) -> str:
        return " ".join([str(self.status), "download" if self.is_download else self.heading, *self.alerts])


class OfferBrowser:
    """One set of cookies. It can only go where an `Offer` leads."""

    def __init__(
        self, app: Flask, language: str = "en", visit_provider: Callable[[str], str] | None = None
    ) -> None:
        """*visit_provider* signs in at an identity provider's URL, and returns the URL that leads back."""
        self._app, self._client, self._visit_provider = app, app.test_client(), visit_provider
        self._client.environ_base["HTTP_ACCEPT_LANGUAGE"] = language

    def read_cookie(self) -> str:
        """Return the session cookie and the files that it names, such as an unsent answer."""
        cookie = self._client.get_cookie(self._app.config["SESSION_COOKIE_NAME"])
        serializer = self._app.session_interface.get_signing_serializer(self._app)
        content = str(serializer.loads(cookie.value)) if cookie else ""
        files = self._app.extensions[TEMP_FILES_KEY]
        return content + "".join(
            files.get(digest).decode() for digest in files.digests() if digest in content
        )

    def follow(self, link: Offer) -> Page:
        return self._load(link.url)

    def download(self, link: Offer) -> bytes:
        """Return the response's body, whatever its type or status."""
        return self._client.get(link.url, buffered=True, follow_redirects=True).data

    def submit(self, button: Offer, values: Values, files: Mapping[str, Upload]) -> Page:
        """Press *button*. Fields that are not in *values* or *files* keep their defaults."""
        fields = [
            (field.name, re.sub(r"\r?\n", "\r\n", value))
            for field in button.fields
            for value in values.get(field.name, field.default)
        ]
        if name := button.element.get("name"):
            fields.append((name, button.element.get("value", "")))
        if not button.is_post:
            return self._load(f"{button.url.partition('?')[0]}?{urlencode(fields)}")
        if button.form.get("enctype") != "multipart/form-data":
            return self._load(button.url, ("application/x-www-form-urlencoded", urlencode(fields).encode()))
        parts = MultiDict(fields)
        for field in button.fields:
            if field.type == "file":
                filename, content = files.get(field.name, ("", b""))
                parts.add(field.name, FileStorage(io.BytesIO(content), filename))
        boundary, content = encode_multipart(parts)
        return self._load(button.url, (f'multipart/form-data; boundary="{boundary}"', content))

    def _load(self, url: str, body: tuple[str, bytes] | None = None) -> Page:
        """Get *url*, or post a *body* with its content type, and follow any redirects."""
        templates, was_redirected = set(), False

        def record(_app: Flask, template: Template, **_details) -> None:
            templates.add(template.name)

        with template_rendered.connected_to(record, self._app):
            for _ in range(_MAX_REDIRECTS):
                response = self._request(url, body)
                if response.location is None:
                    return Page(
                        url,
                        response.status_code,
                        _parse(response),
                        frozenset(templates),
                        was_redirected,
                        datetime.now(UTC),
                        response.data if response.mimetype == "application/pdf" else None,
                    )
                url, was_redirected = urldefrag(urljoin(url, response.location)).url, True
                if urlsplit(url).hostname != "localhost":
                    url = self._visit_provider(url)
                body = body if response.status_code == 307 else None
        raise AssertionError(f"Too many redirects, the last to {url}")

    def _request(self, url: str, body: tuple[str, bytes] | None) -> TestResponse:
        if body is None:
            return self._client.get(url, buffered=True)
        headers = {"Content-Type": body[0], "Origin": urljoin(url, "/").rstrip("/")}
        return self._client.post(url, data=body[1], headers=headers, buffered=True)


def _parse(response: TestResponse) -> HtmlElement:
    is_page = response.mimetype == "text/html" and response.status_code != 204
    return html.document_fromstring(response.text) if is_page else html.Element("html")
