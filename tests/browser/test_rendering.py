"""Ten pages on a slow line, cut in halves, and in colours that the reader chooses."""

import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from playwright.sync_api import Browser

from tests.browser import pages
from tests.browser.site import Site, site
from tests.browser.walk import SOAK

pytestmark = pytest.mark.browser

SAMPLE = (
    ("anonymous", "/"), ("anonymous", "/verify"), ("anonymous", "/sign-in"), ("sakura", "/"), ("sakura", "/campaigns/*/board"),
    ("sakura", "/campaigns/*"), ("sakura", "/members"), ("shota", "/"), ("shota", "/campaigns/*/works"), ("shota", "/rounds/*/sign"),
)  # fmt: skip
SLOW_LINE = {
    "offline": False,
    "latency": 150,
    "downloadThroughput": 1_600_000 / 8,
    "uploadThroughput": 750_000 / 8,
}
"""Lighthouse's slow 4G: 150 ms there and back, 1.6 Mbit/s."""


@pytest.fixture(scope="module")
def demonstration(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with site("in the vote", tmp_path_factory.mktemp("sample")) as one:
        yield one


@pytest.mark.parametrize(("who", "pattern"), SAMPLE)
def test_nothing_moves_on_a_slow_line(browser: Browser, demonstration: Site, who: str, pattern: str) -> None:
    """With nothing in the browser's cache, and once more with all of it."""
    context = demonstration.context(browser, demonstration.visitors[who], "ja")
    page = context.new_page()
    line = context.new_cdp_session(page)
    line.send("Network.enable")
    line.send("Network.emulateNetworkConditions", SLOW_LINE)
    path = demonstration.path(pattern)
    found = []
    for how in ("first visit", "again"):
        page.goto(demonstration.url + path)
        found += pages.check_layout_shifts(page, f"{path} {how}")
    context.close()
    assert not found, pages.format_violations(found)


@pytest.mark.parametrize(
    ("who", "pattern", "begins", "ends"),
    [
        ("sakura", "/members", "<header", '<details class="account'),
        ("sakura", "/members", "<tbody", "</tr>"),
        ("sakura", "/authority/*", 'class="acts"', "<a "),
        ("shota", "/campaigns/*/steps", '<li class="task', "<p>"),
        ("sakura", "/drafts/*/rounds/new", 'for="deadline"', "</label>"),
    ],
)
def test_half_a_page_does_not_move(
    browser: Browser, demonstration: Site, who: str, pattern: str, begins: str, ends: str
) -> None:
    """The rest of a head, a table, a task comes a moment later, as over a bad line: nothing was painted that then moves."""
    context = demonstration.context(browser, demonstration.visitors[who], "en")
    page = context.new_page()
    page.goto(demonstration.url + demonstration.path(pattern))
    style = page.request.get(
        page.evaluate("() => document.querySelector('link[rel=stylesheet]').href")
    ).text()
    html = re.sub(r'<link rel="(?!expect)[^>]*>|<script .*?</script>', "", page.content())
    html = html.replace("</head>", f"<style>{style}</style></head>")
    with in_halves(html, html.index(ends, html.index(begins))) as address:
        page.goto(address)
        found = pages.check_layout_shifts(page, f"{pattern} in halves")
    context.close()
    assert not found, pages.format_violations(found)


@contextmanager
def in_halves(html: str, at: int) -> Iterator[str]:
    """The address of a server that gives this page, and waits before character *at*."""
    halves = html[:at].encode(), html[at:].encode()

    class Server(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.send_header("Content-Type", "text/html; charset=utf-8")
            self.end_headers()
            self.wfile.write(halves[0])
            self.wfile.flush()
            time.sleep(0.3)
            self.wfile.write(halves[1])

        def log_message(self, *_args: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Server)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield f"http://127.0.0.1:{server.server_port}/"
    finally:
        server.shutdown()


_AS_FORCED = """() => { for (const one of document.body.querySelectorAll("*"))
  one.style.webkitTextFillColor = getComputedStyle(one).color; }"""
"""axe-core reads a property that Chromium paints in the forced colour and reports in the page's own."""


@pytest.mark.parametrize(("who", "pattern"), SAMPLE if SOAK else SAMPLE[-2:])
@pytest.mark.parametrize("colours", ["forced", "more contrast"])
def test_colours_that_the_reader_chooses(
    browser: Browser, demonstration: Site, axe_source: str, who: str, pattern: str, colours: str
) -> None:
    context = demonstration.context(browser, demonstration.visitors[who], "en")
    page = context.new_page()
    path, found = demonstration.path(pattern), []
    for scheme in ("light", "dark"):
        if colours == "forced":
            page.emulate_media(color_scheme=scheme, forced_colors="active")
        else:
            page.emulate_media(color_scheme=scheme, contrast="more")
        page.goto(demonstration.url + path)
        page.evaluate(_AS_FORCED)
        found += pages.axe(
            page, axe_source, f"{path} {scheme} {colours}", pages.COLOUR_RULES, thinned=not SOAK
        )
    context.close()
    assert not found, pages.format_violations(found)
