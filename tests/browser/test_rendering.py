"""Layout stability on a slow or stalled connection, and contrast under the user's colour preferences."""

import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Literal

import pytest
from playwright.sync_api import Browser, expect

from tests.browser import pages
from tests.browser.sample_pages import SAMPLE
from tests.browser.site import Site, site
from tests.browser.walk import SOAK

pytestmark = [pytest.mark.soak, pytest.mark.browser]

SLOW_NETWORK = {
    "offline": False,
    "latency": 150,
    "downloadThroughput": 1_600_000 / 8,
    "uploadThroughput": 750_000 / 8,
}
"""Lighthouse's slow 4G: 150 ms round trip, 1.6 Mbit/s."""


@pytest.fixture(scope="module")
def demo_site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with site("in the vote", tmp_path_factory.mktemp("sample")) as portal:
        yield portal


@pytest.mark.parametrize(("visitor", "pattern"), SAMPLE if SOAK else SAMPLE[::3])
def test_pages_have_no_layout_shift_on_slow_network(
    browser: Browser, demo_site: Site, visitor: str, pattern: str
) -> None:
    """Each page is loaded with an empty browser cache, and again with a full one."""
    context = demo_site.context(browser, demo_site.visitors[visitor], "ja")
    page = context.new_page()
    cdp = context.new_cdp_session(page)
    cdp.send("Network.enable")
    cdp.send("Network.emulateNetworkConditions", SLOW_NETWORK)
    path = demo_site.path(pattern)
    violations = []
    for visit in ("first visit", "again"):
        page.goto(demo_site.url + path)
        violations += pages.check_layout_shifts(page, f"{path} {visit}")
    context.close()
    assert not violations, pages.format_violations(violations)


@pytest.mark.parametrize(
    ("visitor", "pattern", "begins", "ends"),
    [
        ("sakura", "/members", "<header", '<details class="account'),
        ("sakura", "/members", "<tbody", "</tr>"),
        ("sakura", "/authority/*", 'class="acts"', "<a "),
        ("shota", "/", 'class="letters-title', "<p>"),
        ("sakura", "/members/new", "<label", "</label>"),
    ],
)
def test_pages_have_no_layout_shift_when_html_arrives_in_two_parts(
    browser: Browser, demo_site: Site, visitor: str, pattern: str, begins: str, ends: str
) -> None:
    """The response stalls inside a header, table or task, as on a poor connection."""
    context = demo_site.context(browser, demo_site.visitors[visitor], "en")
    page = context.new_page()
    page.goto(demo_site.url + demo_site.path(pattern))
    style = page.request.get(
        page.evaluate("() => document.querySelector('link[rel=stylesheet]').href")
    ).text()
    html = re.sub(r'<link rel="(?!expect)[^>]*>|<script .*?</script>', "", page.content())
    html = html.replace("</head>", f"<style>{style}</style></head>")
    with serve_with_stall(html, html.index(ends, html.index(begins))) as url:
        page.goto(url)
        violations = pages.check_layout_shifts(page, f"{pattern} in halves")
    context.close()
    assert not violations, pages.format_violations(violations)


@contextmanager
def serve_with_stall(html: str, at: int) -> Iterator[str]:
    """Yield the URL of a server that sends *html* and pauses before character *at*."""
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


_APPLY_FORCED_COLOURS = """() => { for (const one of document.body.querySelectorAll("*"))
  one.style.webkitTextFillColor = getComputedStyle(one).color; }"""
"""axe-core reads a property that Chromium paints in the forced colour but reports in the page's colour."""


@pytest.mark.parametrize(("visitor", "pattern"), SAMPLE if SOAK else SAMPLE[-2:])
@pytest.mark.parametrize("colours", ["forced", "more contrast"])
def test_contrast_is_sufficient_in_forced_colour_and_high_contrast_modes(
    browser: Browser, demo_site: Site, visitor: str, pattern: str, colours: str
) -> None:
    context = demo_site.context(browser, demo_site.visitors[visitor], "en")
    page = context.new_page()
    path, violations = demo_site.path(pattern), []
    for scheme in ("light", "dark"):
        if colours == "forced":
            page.emulate_media(color_scheme=scheme, forced_colors="active")
        else:
            page.emulate_media(color_scheme=scheme, contrast="more")
        page.goto(demo_site.url + path)
        page.evaluate(_APPLY_FORCED_COLOURS)
        violations += pages.axe(page, f"{path} {scheme} {colours}", pages.COLOUR_RULES, sampled=not SOAK)
    context.close()
    assert not violations, pages.format_violations(violations)


@pytest.mark.parametrize(("forced_colours", "tag_edge"), [("none", "none"), ("active", "dotted")])
def test_tags_do_not_have_a_buttons_edge(
    browser: Browser, demo_site: Site, forced_colours: Literal["none", "active"], tag_edge: str
) -> None:
    with demo_site.context(browser, demo_site.visitors["sakura"], "en") as context:
        page = context.new_page()
        page.emulate_media(forced_colors=forced_colours)
        page.goto(demo_site.url)
        expect(page.locator("main .st").first).to_have_css("border-top-style", tag_edge)
        expect(page.locator("main .btn-secondary").first).to_have_css("border-top-style", "solid")


def test_letter_tab_lets_each_language_flow_in_its_own_column(browser: Browser, demo_site: Site) -> None:
    with demo_site.context(browser, demo_site.visitors["sakura"], "en") as context:
        page = context.new_page()
        page.set_viewport_size({"width": 1280, "height": 800})
        page.goto(demo_site.url + demo_site.path("/revisions/*"))
        first, second = (paper.locator("> p").first for paper in page.locator(".paper").all())
        before = second.bounding_box()
        first.evaluate("paragraph => paragraph.prepend('More text. '.repeat(200))")
        assert second.bounding_box() == before
        tops = page.locator(".paper").evaluate_all("papers => papers.map(paper => paper.offsetTop)")
        assert tops[0] == tops[1]
