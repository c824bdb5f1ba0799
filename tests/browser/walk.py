"""Crawl a running portal in a browser as each kind of user, and run all page checks.

To keep this fast, each page is loaded once and measured in place at several sizes. Only the first page of
each route and pages with a new element are checked (`should_check_page`), and axe runs only on the latter.
The soak checks every distinct page structure.

Each language has its own walk, so that two processes share the work. Scenes run in English only, or in every
language in the soak.
"""

import re
from collections import deque
from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from html.parser import HTMLParser
from urllib.parse import urldefrag, urljoin, urlsplit

from flask import Flask
from playwright.sync_api import Browser, CDPSession, Page, Request, Response
from werkzeug.exceptions import HTTPException

from tests.application.demo_site import Persona
from tests.browser import pages
from tests.browser.pages import Violation
from tests.browser.site import Site
from tests.support.crawl import MAX_SIMILAR_PAGES, SimilarUrlFilter, list_parameterless_urls
from tests.support.programs import has_npm_packages
from tests.support.tiers import SOAK

_SIZES = tuple(pages.SIZES) if SOAK else ("320 px", "text at 200 %")
_PAGE_PICTURE = re.compile(r"(\.pdf|\.png|/image|/editor/upload)\?(.*&)?(page=|thumbnail)")
_VOID = {"area", "base", "br", "col", "hr", "img", "input", "link", "meta", "source", "track", "wbr"}
_STRUCTURAL_ATTRIBUTES = (
    "class",
    "role",
    "type",
    "aria-current",
    "aria-expanded",
    "hidden",
    "disabled",
    "required",
)
_CONSOLE_NOISE = (
    "the server responded with a status of",  # Logged for every HTTP error.
    # The password manager's guess about a form with a client secret and a step-up password. It is one action.
    "Multiple forms should be contained in their own form elements",
)


@dataclass
class PageLoad:
    """One page load: bytes transferred by URL, external requests, console output and CSP headers."""

    where: str
    path: str
    bytes: dict[str, int] = field(default_factory=dict)
    elsewhere: list[str] = field(default_factory=list)
    console: list[str] = field(default_factory=list)
    policies: dict[str, str] = field(default_factory=dict)

    @property
    def fonts(self) -> int:
        return sum(size for url, size in self.bytes.items() if re.search(r"\.(woff2?|ttf|otf)\b", url))

    @property
    def weight(self) -> int:
        return sum(self.bytes.values()) - self.fonts


@dataclass
class WalkResult:
    """The results of a walk."""

    state: str
    violations: list[Violation] = field(default_factory=list)
    loads: list[PageLoad] = field(default_factory=list)
    endpoints: set[str] = field(default_factory=set)
    statuses: set[int] = field(default_factory=set)
    pages: set[tuple[str, str]] = field(default_factory=set)
    dialogs: set[str] = field(default_factory=set)
    axe_checked: set[tuple[str, str]] = field(default_factory=set)
    keyboard_checked: CheckedStructures = field(default_factory=dict)
    fetched: int = 0
    views: SimilarUrlFilter = field(default_factory=SimilarUrlFilter)
    """Sort orders and filters already requested. Outside the soak, only one visitor requests each."""


# --- Page structure ---


class _StructureParser(HTMLParser):
    """A parser that collects (parent, child) element pairs, with their style and behaviour attributes."""

    def __init__(self) -> None:
        super().__init__()
        self.around = ["", ""]
        self.pairs: set[tuple[str, str]] = set()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = dict(attrs)
        element = " ".join(
            [tag, *(f"{key}={attributes[key]}" for key in _STRUCTURAL_ATTRIBUTES if key in attributes)]
        )
        self.pairs.add((self.around[-1], element))
        if tag not in _VOID:
            self.around.append(element)

    def handle_endtag(self, tag: str) -> None:
        for depth in range(len(self.around) - 1, 1, -1):
            if self.around[depth].split(" ")[0] == tag:
                del self.around[depth:]
                return


def parse_structure(html: str) -> frozenset[tuple[str, str]]:
    """Return the structure of a page's main content, ignoring its text.

    The surrounding layout is left out, because it is the same on all of a user's pages.
    """
    parser = _StructureParser()
    parser.feed(html.partition("<main")[2].partition("</main>")[0] or html)
    return frozenset(parser.pairs)


Pairs = frozenset[tuple[str, str]]
CheckedStructures = dict[Hashable, set[tuple[str, str]]]
"""The structure of the pages checked so far: by route, or by page in the soak."""


ReachablePages = dict[str, Mapping[str, tuple[str, Pairs]]]
"""By visitor, the reachable paths, each with its endpoint and structure."""


def has_scenes(language: str) -> bool:
    """Return True if the walk in this language also runs the scenes."""
    return SOAK or language == "en"


def has_new_structure(known: CheckedStructures, endpoint: str, structure: Pairs) -> bool:
    """Return True if a page has an element pair that is new for its route, and record it in *known*.

    In the soak, a new combination of known pairs also counts.
    """
    key = (endpoint, structure) if SOAK else endpoint
    is_new = key not in known or not structure <= known[key]
    known.setdefault(key, set()).update(structure)
    return is_new


def should_check_page(known: CheckedStructures, endpoint: str, structure: Pairs) -> bool:
    """Return True if a page is the first of its route or has an element pair not seen on any page.

    In the soak, it is compared only with the pages of its own route.
    """
    if SOAK:
        return has_new_structure(known, endpoint, structure)
    is_first = endpoint not in known
    known.setdefault(endpoint, set())
    return has_new_structure(known, "any route", structure) or is_first


def endpoint_of(app: Flask, path: str, method: str = "GET") -> str:
    """Return the endpoint that handles *path*, or an empty string."""
    try:
        endpoint, _ = app.url_map.bind("localhost").match(urlsplit(path).path, method=method)
    except HTTPException:
        return ""
    return str(endpoint)


def list_campaign_paths(site: Site) -> list[str]:
    """Return the paths of every campaign's pages, whether or not they are currently linked."""
    ids = site.query("SELECT id FROM campaign")
    rules = [rule for rule in site.app.url_map.iter_rules() if rule.arguments == {"campaign_id"}]
    return [
        rule.rule.replace("<campaign_id>", campaign_id)
        for campaign_id in ids
        for rule in rules
        if "GET" in (rule.methods or ())
    ]


def list_unlinked_paths(site: Site) -> list[str]:
    """Return the paths of the rounds' pages that are rarely or never linked."""
    query = """
        SELECT '/rounds/' || id || '/heard' FROM round
        UNION ALL SELECT '/rounds/' || id || '/what-if' FROM round
    """
    return site.query(query)


def resolve_portal_path(url: str, base: str, href: str) -> str:
    """Resolve *href* against *base* to a path in the portal at *url*, or an empty string if external."""
    absolute = urljoin(url + base, urldefrag(href).url)
    return absolute.removeprefix(url) if absolute.startswith(url + "/") else ""


# --- Network and console recording ---


class Listener:
    """A recorder of a page's network traffic and console output."""

    def __init__(self, page: Page, home: str) -> None:
        self.page, self.home = page, home
        self.load = PageLoad("", "")
        self.cdp: CDPSession = page.context.new_cdp_session(page)
        self.cdp.send("Network.enable")
        self._addresses: dict[str, str] = {}
        self.cdp.on("Network.responseReceived", self._record_url)
        self.cdp.on("Network.loadingFinished", self._finished)
        page.on("console", lambda message: self._console(message.type, message.text))
        page.on("pageerror", lambda error: self.load.console.append(f"error: {error}"))
        page.on("request", self._request)
        page.on("response", self._response)

    def start(self, where: str, path: str) -> None:
        """Start recording a new load of *path*."""
        self.load = PageLoad(where, path)

    def _console(self, kind: str, text: str) -> None:
        if not any(noise in text for noise in _CONSOLE_NOISE):
            self.load.console.append(f"{kind}: {text}")

    def _request(self, request: Request) -> None:
        if not request.url.startswith((self.home + "/", "data:")):
            self.load.elsewhere.append(request.url)

    def _response(self, response: Response) -> None:
        if response.url.startswith(self.home):
            self.load.policies[response.url] = response.headers.get("content-security-policy", "")

    def _record_url(self, event: dict) -> None:
        if _PAGE_PICTURE.search(event["response"]["url"]):
            return  # Loaded lazily, after the page is usable.
        self._addresses[event["requestId"]] = event["response"]["url"]

    def _finished(self, event: dict) -> None:
        url = self._addresses.pop(event["requestId"], "")
        if url.startswith(self.home) and event["encodedDataLength"]:
            self.load.bytes[url] = self.load.bytes.get(url, 0) + int(event["encodedDataLength"])


_DIALOGS = "() => [...document.querySelectorAll('dialog')].map((one) => one.outerHTML)"


# --- Walk ---


@dataclass
class Walker:
    """A checker for the page that is open in *page*. Results are added to *seen*."""

    site: Site
    seen: WalkResult
    visitor: Persona
    language: str
    page: Page
    listener: Listener

    def where(self, path: str) -> str:
        """Return a label for messages: the path, visitor, language and state."""
        return f"{path} ({self.visitor.name}, {self.language}, {self.site.state})"

    def visit(self, path: str) -> None:
        """Load a page as on a first visit, and check it."""
        where = self.where(path)
        self.listener.start(where, path)
        response = self.page.goto(self.site.url + path, wait_until="load")
        assert response is not None
        self.seen.statuses.add(response.status)
        self.check_page(path)

    def check_page(self, path: str) -> None:
        """Run all checks on the open page."""
        where = self.where(path)
        result, page = self.seen, self.page
        page_language = page.locator("html").get_attribute("lang")
        assert page_language == self.language, f"{where}: the page is in {page_language}"
        result.violations += pages.check_layout_shifts(page, where)
        result.loads.append(self.listener.load)
        self.listener.start("", "")  # Later requests belong to another page.
        result.pages.add((path, self.language))
        if endpoint := endpoint_of(self.site.app, page.url.removeprefix(self.site.url), "GET"):
            result.endpoints.add(endpoint)
        pages.unfold(page)
        if has_npm_packages() and self._has_unchecked_elements():
            result.violations += self._light_and_dark(where)
            result.violations += self._dialogs(where)
        result.violations += pages.check_overflow(page, where, _SIZES)
        if (
            self.visitor.member_id
            and self.language == "en"
            and has_new_structure(result.keyboard_checked, endpoint, parse_structure(page.content()))
        ):
            result.violations += pages.check_keyboard_access(page, where)

    def _has_unchecked_elements(self) -> bool:
        """Return True if the page has an element pair that axe has not checked, and always in the soak."""
        structure = parse_structure(self.page.content())
        if structure <= self.seen.axe_checked and not SOAK:
            return False
        self.seen.axe_checked |= structure
        return True

    def _light_and_dark(self, where: str) -> list[Violation]:
        violations = pages.axe(self.page, f"{where} light", sampled=not SOAK)
        violations = pages.recheck_covered_targets(self.page, f"{where} light", violations)
        self.page.emulate_media(color_scheme="dark")
        violations += pages.axe(self.page, f"{where} dark", pages.COLOUR_RULES, sampled=not SOAK)
        self.page.emulate_media(color_scheme="light")
        return violations

    def _dialogs(self, where: str) -> Iterator[Violation]:
        for number, text in enumerate(self.page.evaluate(_DIALOGS)):
            if text in self.seen.dialogs:  # The layout's dialog repeats on many pages.
                continue
            self.seen.dialogs.add(text)
            self.page.evaluate("(n) => document.querySelectorAll('dialog')[n].showModal()", number)
            yield from pages.axe(self.page, f"{where} dialog {number}")
            self.page.evaluate("(n) => document.querySelectorAll('dialog')[n].close()", number)

    def find_pages(self) -> dict[str, tuple[str, Pairs]]:
        """Crawl the links this visitor can follow, and return each path's endpoint and structure.

        Each page is fetched once, and pages with the same endpoint and structure are left out.
        """
        url_filter = SimilarUrlFilter(
            MAX_SIMILAR_PAGES if SOAK or self.language == "en" else 2
        )  # Links are the same in every language.
        starts = ["/", *list_parameterless_urls(self.site.app), *list_campaign_paths(self.site)]
        queue = deque([*starts, *list_unlinked_paths(self.site)])
        reachable: dict[str, tuple[str, Pairs]] = {}
        while queue:
            path = queue.popleft()
            if not url_filter.takes(path) or ("?" in path and not SOAK and not self.seen.views.takes(path)):
                continue
            response = self.page.request.get(self.site.url + path, max_redirects=0)
            self.seen.fetched += 1
            if "Location" in response.headers or "location" in response.headers:
                queue.append(resolve_portal_path(self.site.url, path, response.headers["location"]))
                continue
            if not response.headers.get("content-type", "").startswith("text/html"):
                if response.status < 400:
                    self.seen.endpoints.add(endpoint_of(self.site.app, path))
                continue
            html = response.text()
            key = (endpoint_of(self.site.app, path), parse_structure(html))
            if response.status == 200 and key not in reachable.values():
                reachable[path] = key
            queue.extend(
                target
                for href in re.findall(r'(?:<a [^>]*?href|name="detour" value)="([^"]*)"', html)
                if (target := resolve_portal_path(self.site.url, path, href.replace("&amp;", "&")))
            )
        return reachable


@contextmanager
def open_walker(
    browser: Browser, site: Site, seen: WalkResult, visitor: Persona, language: str
) -> Iterator[Walker]:
    """Yield a `Walker` whose browser cache is disabled, so that every load is a first visit."""
    context = site.context(browser, visitor, language)
    try:
        page = context.new_page()
        listener = Listener(page, site.url)
        listener.cdp.send("Network.setCacheDisabled", {"cacheDisabled": True})
        yield Walker(site, seen, visitor, language, page, listener)
    finally:
        context.close()


def walk(
    browser: Browser,
    site: Site,
    language: str,
    known: CheckedStructures,
    scenes: Callable[[Browser, Site, str, WalkResult, ReachablePages], None],
) -> WalkResult:
    """Check every visitor's pages in *language*, then run the *scenes*.

    *known* records what has been checked, possibly by earlier walks, and is updated.
    """
    result = WalkResult(site.state, axe_checked=known.setdefault("with axe", set()))
    by_visitor: ReachablePages = {}
    for visitor in site.visitors.values():
        with open_walker(browser, site, result, visitor, language) as visitor_walker:
            reachable = visitor_walker.find_pages()
            for path, (endpoint, structure) in reachable.items():
                if should_check_page(known, endpoint, structure) or path == "/":
                    visitor_walker.visit(path)
        by_visitor[visitor.name] = reachable
    if has_scenes(language):
        scenes(browser, site, language, result, by_visitor)
    return result
