"""A crawler that follows the portal's links as a visitor would, up to a limit."""

import re
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from urllib.parse import urldefrag, urljoin, urlsplit
from xml.etree.ElementTree import Element

import pytest
from flask import Flask
from markupsafe import Markup
from werkzeug.test import TestResponse

from tests.support.html_checks import InvalidPage, ValidatingClient, links, page
from tests.support.statements import assert_no_statements_while_rendering
from tests.support.tiers import SOAK

_IDS = re.compile(r"[0-9a-f]{32}|[0-9]+|[A-Z]{2,6}-(?:R-)?[0-9]{4}-[0-9]{4}|(?<=/invitation/)[^/?]+")
_LIST_VARIANT = re.compile(r"(?<=[?&])(sort|purpose)=[^&]*")
MAX_PAGES = 400
MAX_SIMILAR_PAGES = 4
"""Number of pages to fetch among those whose URLs differ only in IDs."""
CRAWL_PERSONAS = (
    "anonymous",
    "staff 1",
    "member",
    *(pytest.param(name, marks=pytest.mark.soak) for name in ("staff 2", "staff 3", "other")),
)
"""The personas that crawl every page. The access matrix follows every role's links in CI."""
_PRIMARY = re.compile(r'<(a|button)\b[^>]* class="btn"[^>]*>(.*?)</\1>', re.DOTALL)
_COLLAPSED = re.compile(
    r"<details\b(?![^>]* open)[^>]*>.*?</details>|<span class=.if-other-answer.>.*?</span>", re.DOTALL
)
"""Closed sections, and the button that replaces "Approve and sign" when another answer is selected."""


class SimilarUrlFilter:
    """A URL filter that accepts only the first *most* of the URLs that differ only in IDs.

    Each single sort order or filter of a table is accepted once, and so is each combination of parameter
    names. Otherwise a board's columns times its filters would use up the whole crawl. With *one_variant*, one
    sort order of a table, or one purpose in the clause library, represents the others.
    """

    def __init__(self, most: int = MAX_SIMILAR_PAGES, *, one_variant: bool = False) -> None:
        self.most = most
        self.one_variant = one_variant
        self._seen: dict[tuple[str, ...], set[str]] = {}

    def takes(self, address: str) -> bool:
        """Return True if *address* (a path and optional query) should be fetched, and record it."""
        pattern = _LIST_VARIANT.sub(r"\1=*", address) if self.one_variant else address
        path, _, query = _IDS.sub("*", pattern).partition("?")
        names = sorted({part.partition("=")[0] for part in query.split("&") if part})
        kind = (path, query) if len(names) == 1 else (path, *names)
        seen = self._seen.setdefault(kind, set())
        if address in seen or len(seen) >= (1 if names else self.most):
            return False
        seen.add(address)
        return True


def list_parameterless_urls(app: Flask) -> list[str]:
    """Return the URLs of all GET routes that have no parameters."""
    return sorted(
        rule.rule for rule in app.url_map.iter_rules() if "GET" in (rule.methods or ()) and not rule.arguments
    )


@dataclass
class CrawlResult:
    """The responses of a crawl by URL, and for each linked URL the first page that linked to it."""

    answers: dict[str, TestResponse] = field(default_factory=dict)
    led_to: dict[str, str] = field(default_factory=dict)
    changed: list[str] | None = None
    """Tables that the crawl changed, or None if that was not checked."""


def crawl(
    client: ValidatingClient,
    starts: list[str],
    on_response: Callable[[str, TestResponse], object] | None = None,
    *,
    alike_pages: int = 2,
    skipped_prefixes: tuple[str, ...] = (),
    parse: Callable[[str, str], Element] = page,
) -> CrawlResult:
    """Fetch *starts* and the pages they link to. *on_response* runs while the page's parse is cached.

    Of similar pages, *alike_pages* are fetched (`MAX_SIMILAR_PAGES` in the soak). Raises `InvalidPage` at the
    end, listing the problems of all pages. *parse* takes a page and its URL, and validates it by default.
    """
    problems: list[str] = []
    result, url_filter, queue = (
        CrawlResult(),
        SimilarUrlFilter() if SOAK else SimilarUrlFilter(alike_pages, one_variant=alike_pages == 1),
        deque(starts),
    )
    while queue and len(result.answers) < MAX_PAGES:
        url = queue.popleft()
        if url.startswith(skipped_prefixes) or not url_filter.takes(url):
            continue
        try:
            with assert_no_statements_while_rendering():
                response = client.get(url)
        except AssertionError as error:  # An invalid page, or a statement run by its template.
            problems.append(str(error))
            continue
        result.answers[url] = response
        if on_response is not None:
            on_response(url, response)
        hrefs: list[str] = []
        if response.mimetype == "text/html" and response.status_code == 200:
            root = parse(response.text, url)
            detours = (button for button in root.iter("button") if button.get("name") == "detour")
            hrefs = [*links(root), *(button.get("value", "") for button in detours)]
        elif response.status_code in {302, 303}:
            hrefs = [response.headers["Location"]]
        for target in filter(None, (resolve_local_url(url, href) for href in hrefs)):
            result.led_to.setdefault(target, url)
            queue.append(target)
    if problems:
        raise InvalidPage("\n".join(problems))
    return result


def resolve_local_url(base: str, href: str) -> str:
    """Resolve *href* against *base* to a path in the portal. Return an empty string if it is external."""
    parts = urlsplit(urljoin(f"http://localhost{base}", urldefrag(href).url))
    if parts.scheme != "http" or parts.netloc != "localhost":
        return ""
    return parts.path + (f"?{parts.query}" if parts.query else "")


def select_personas(personas, name: str) -> list:
    return [persona for key, persona in personas.items() if name in {key, key.split()[0]}]


def list_primary_actions(html: str) -> list[str]:
    """Return the distinct labels of the primary buttons outside collapsed sections."""
    return sorted({Markup(label).striptags() for _tag, label in _PRIMARY.findall(_COLLAPSED.sub("", html))})
