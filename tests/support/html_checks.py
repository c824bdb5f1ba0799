"""Checks for every page: valid HTML, one h1, labelled controls, and no inline script or style.

`page` validates one page. In the soak, `ValidatingClient` validates all HTML that a test fetches.
"""

import re
from collections import Counter
from collections.abc import Iterator
from functools import lru_cache
from hashlib import sha256
from typing import Any
from xml.etree.ElementTree import Element

import html5lib
from flask.testing import FlaskClient
from werkzeug.test import TestResponse

from tests.support import tiers

_NO_LABEL = {"hidden", "submit", "button", "image", "reset"}
_REFERENCES = ("aria-describedby", "aria-labelledby", "aria-controls")


class InvalidPage(AssertionError):
    """A page failed validation. The message lists all of its problems."""


def page(html: str, where: str = "") -> Element:
    """Validate a page and return it parsed, without namespaces. Raises `InvalidPage`."""
    root, problems = _parse_and_validate(html)
    if problems:
        raise InvalidPage(f"{where or 'page'}:\n  " + "\n  ".join(problems))
    return root


@lru_cache(maxsize=8)
def _parse_and_validate(html: str) -> tuple[Element, tuple[str, ...]]:
    """Parse and validate a page. Cached, because the client, the crawler and the test each need it."""
    parser = html5lib.HTMLParser(namespaceHTMLElements=False)
    root: Element = parser.parse(html)
    problems = [_parse_error(html, error) for error in parser.errors]
    for check in (
        _check_document,
        _check_ids,
        _check_inline_code,
        _check_forms,
        _check_labels,
        _check_references,
        _check_images,
    ):
        problems.extend(check(root))
    return root, tuple(problems)


def _parse_error(html: str, error: tuple[Any, ...]) -> str:
    (line, _column), code, details = error
    text = html.splitlines()[line - 1].strip()[:120] if line <= len(html.splitlines()) else ""
    return f"line {line}: {code} {details} in {text!r}"


def text_of(element: Element) -> str:
    return " ".join("".join(element.itertext()).split())


def _check_document(root: Element) -> Iterator[str]:
    if not root.get("lang"):
        yield "html has no lang"
    if not text_of(root.find("head/title") if root.find("head/title") is not None else Element("x")).strip(
        " –"
    ):
        yield "the title is empty"
    headings = [text_of(element) for element in root.iter("h1")]
    if len(headings) != 1 or not headings[0]:
        yield f"h1: {headings}"
    title = root.find("head/title")
    if title is not None and text_of(title).startswith("–"):
        yield f"the title does not name the page: {text_of(title)!r}"
    if len(root.findall("head/title")) > 1:
        yield "there is more than one title"
    if len(list(root.iter("main"))) != 1:
        yield "there is not exactly one main"


def _check_ids(root: Element) -> Iterator[str]:
    count = Counter(element.get("id") for element in root.iter() if element.get("id") is not None)
    yield from (f"id {key!r} occurs {n} times" for key, n in count.items() if n > 1 or not key)


def _check_inline_code(root: Element) -> Iterator[str]:
    for element in root.iter():
        if not isinstance(element.tag, str):
            continue  # An HTML comment.
        if element.tag == "style" or (element.tag == "script" and not element.get("src")):
            yield f"inline {element.tag}"
        for key, value in element.attrib.items():
            if key == "style" or key.startswith("on"):
                yield f"attribute {key} on {element.tag}"
            if key in {"href", "src", "action", "formaction"} and value.strip().lower().startswith(
                "javascript:"
            ):
                yield f"javascript: in {key} of {element.tag}"


def _check_autocomplete(form: Element) -> Iterator[str]:
    """In a form with a password, a browser has to guess the purpose of each text field without the attribute."""
    inputs = list(form.iter("input"))
    if any(element.get("type") == "password" for element in inputs):
        for element in inputs:
            if element.get("type", "text") in {"text", "email", "password"} and not element.get(
                "autocomplete"
            ):
                yield f"input {element.get('name')!r} is beside a password and has no autocomplete"


def _check_forms(root: Element) -> Iterator[str]:
    for form in root.iter("form"):
        if form.get("method", "get").lower() != "post":
            continue
        tokens = [
            element.get("value")
            for element in form.iter("input")
            if element.get("name", "").endswith("csrf_token")
        ]
        if len(tokens) != 1 or not tokens[0]:
            yield f"form {form.get('action')!r} has {len(tokens)} CSRF tokens"
        yield from _check_autocomplete(form)
        files = [element for element in form.iter("input") if element.get("type") == "file"]
        if files and form.get("enctype") != "multipart/form-data":
            yield f"form {form.get('action')!r} takes a file and is not multipart"


def _check_labels(root: Element) -> Iterator[str]:
    label_targets = {element.get("for") for element in root.iter("label")}
    in_label = {child for label in root.iter("label") for child in label.iter()}
    for element in root.iter():
        if element.tag not in {"input", "select", "textarea"} or element.get("type", "text") in _NO_LABEL:
            continue
        if "hidden" in element.attrib:
            continue
        if element.get("aria-label") or element.get("aria-labelledby") or element in in_label:
            continue
        if element.get("id") is None or element.get("id") not in label_targets:
            yield f"{element.tag} {element.get('name')!r} has no label"
    for element in root.iter("button"):
        if not text_of(element) and not element.get("aria-label"):
            yield "a button has no text"
    for element in root.iter("a"):
        has_alt_text = any(image.get("alt") for image in element.iter("img"))
        if (
            element.get("href") is not None
            and not text_of(element)
            and not element.get("aria-label")
            and not has_alt_text
        ):
            yield f"a link has no text: {element.get('href')!r}"


def _check_references(root: Element) -> Iterator[str]:
    ids = {element.get("id") for element in root.iter()}
    for element in root.iter():
        if not isinstance(element.tag, str):
            continue
        for key in _REFERENCES:
            yield from (
                f"{key} points to no {name!r}" for name in element.get(key, "").split() if name not in ids
            )
        if element.tag == "label" and element.get("for") is not None and element.get("for") not in ids:
            yield f"a label is for no {element.get('for')!r}"
        if (
            element.tag == "a"
            and (element.get("href") or "").startswith("#")
            and element.get("href", "")[1:] not in ids
        ):
            yield f"a link leads to no {element.get('href')!r}"


def _check_images(root: Element) -> Iterator[str]:
    yield from (
        f"img {element.get('src')!r} has no alt" for element in root.iter("img") if element.get("alt") is None
    )


def links(root: Element) -> list[str]:
    """Return the targets of a page's links, in order."""
    return [element.get("href", "") for element in root.iter("a") if element.get("href")]


_VALID_PAGES: set[bytes] = set()
# Without the lookbehind, a page that repeats one very long word takes quadratic time.
_RANDOM_VALUE = re.compile(r"[0-9a-f]{32,}|(?<![\w-])[\w-]{20,}\.[\w-]{6}\.[\w-]{27}", re.ASCII)


def _fingerprint(html: str) -> bytes:
    """Hash a page with its IDs and signed tokens numbered, so that each distinct page is validated once."""
    numbers: dict[str, int] = {}
    return sha256(
        _RANDOM_VALUE.sub(lambda m: f"\0{numbers.setdefault(m[0], len(numbers))}\0", html).encode()
    ).digest()


class ValidatingClient(FlaskClient):
    """A test client that rejects non-ASCII headers and, in the soak, validates every HTML page.

    Parsing is slow, so other runs validate only the pages requested with ``buffered=True``.
    """

    def open(self, *args: Any, **kw: Any) -> TestResponse:
        response = super().open(*args, **kw)
        if unsendable := [f"{name}: {value}" for name, value in response.headers if not value.isascii()]:
            raise InvalidPage(f"{response.request.path}: non-ASCII headers {unsendable}")
        if (
            response.mimetype == "text/html"
            and (tiers.SOAK or tiers.SHORT_SOAK or not response.is_streamed)
            and self.application.config.get("WTF_CSRF_ENABLED", True)  # Otherwise its forms lack tokens.
            and not response.content_encoding
            and response.data
            and response.status_code not in {301, 302, 303, 307, 308}
        ):
            fingerprint = _fingerprint(response.text)
            if fingerprint not in _VALID_PAGES:
                request = f"{response.request.method} {response.request.full_path.rstrip('?')}"
                page(response.text, f"{request} → {response.status_code}")
                _VALID_PAGES.add(fingerprint)
        return response


def read_text_areas(html: str) -> dict[str, str]:
    """Return the content of the page's text areas, by name."""
    return {area.get("name"): "".join(area.itertext()).lstrip("\r\n") for area in page(html).iter("textarea")}
