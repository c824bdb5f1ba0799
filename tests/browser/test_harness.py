"""The browser checks detect each kind of defect when it is planted in a page."""

import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from playwright.sync_api import Browser, Page

from tests.browser import pages, walk
from tests.browser.pages import Violation
from tests.journeys.keyboard import KeyboardUser

pytestmark = pytest.mark.browser

VALID_PAGE = """<!doctype html><html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>A page</title><style>body { font: 16px/1.5 sans-serif; color: #222; background: #fff }</style></head>
<body><main><h1>A page</h1><p>With a text that is long enough to be broken into several lines on a small phone.</p>
<form><label for="a">Name</label> <input id="a"> <button>Send</button></form></main></body></html>"""


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    context = browser.new_context(viewport={"width": 1280, "height": 900})
    yield context.new_page()
    context.close()


def modify_page(old: str, new: str) -> str:
    assert old in VALID_PAGE
    return VALID_PAGE.replace(old, new)


def violated_rules(violations: list[Violation]) -> set[str]:
    return {violation.rule for violation in violations}


def test_browser_checks_report_nothing_for_valid_page(page: Page) -> None:
    page.set_content(VALID_PAGE)
    assert pages.axe(page, "planted") == []
    assert pages.check_overflow(page, "planted") == []


@pytest.mark.parametrize(
    ("old", "new", "rule"),
    [
        ('<label for="a">Name</label>', "Name", "label"),
        ("color: #222", "color: #aaa", "color-contrast"),
        ('lang="en"', "", "html-has-lang"),
        ("<h1>A page</h1>", "<p>A page</p>", "page-has-heading-one"),
        ("<button>Send</button>", "<button></button>", "button-name"),
        ("<main>", "<p>Outside</p><main>", "region"),
        ("<button>", '<button aria-controls="none" role="nonsense">', "aria-roles"),
        ("width=device-width", "width=device-width, user-scalable=no", "meta-viewport"),
    ],
)
def test_axe_check_detects_planted_accessibility_defects(page: Page, old: str, new: str, rule: str) -> None:
    page.set_content(modify_page(old, new))
    assert rule in violated_rules(pages.axe(page, "planted"))


def test_axe_check_detects_low_contrast_that_occurs_only_in_dark_mode(page: Page) -> None:
    page.set_content(
        modify_page("</style>", "@media (prefers-color-scheme: dark) { body { background: #333 } }</style>")
    )
    assert pages.axe(page, "light") == []
    page.emulate_media(color_scheme="dark")
    assert violated_rules(pages.axe(page, "dark")) == {"color-contrast"}


def test_sampled_axe_check_skips_repeated_rows_but_not_distinct_ones(page: Page) -> None:
    rows = "<li><i>Pale</i></li>" * 9 + '<li><i class="late">Pale too</i></li>'
    page.set_content(modify_page("<form>", f"<style>i {{ color: #aaa }}</style><ul>{rows}</ul><form>"))
    assert len(pages.axe(page, "all", pages.COLOUR_RULES)) == 10
    violations = pages.axe(page, "sampled", pages.COLOUR_RULES, sampled=True)
    assert (len(violations), violations[-1].selector) == (3, ".late")


def test_axe_check_covers_collapsed_content_after_expanding(page: Page) -> None:
    page.set_content(modify_page("<form>", "<details><summary>More</summary><input></details><form>"))
    assert pages.axe(page, "folded") == []
    pages.unfold(page)
    assert violated_rules(pages.axe(page, "unfolded")) == {"label"}


@pytest.mark.parametrize(
    ("old", "new", "rule"),
    [
        ("<p>With", '<p style="width: 400px">With', "scrolls sideways"),
        ("<p>With", '<p style="white-space: nowrap">With', "scrolls sideways"),
        ("<p>With", '<p style="height: 1.5em; overflow: hidden">With', "text is cut off"),
        (
            "<p>With",
            '<p style="width: 9em; white-space: nowrap; overflow: clip; text-overflow: ellipsis">With',
            "text is cut off",
        ),
        ("<p>With", '<p style="margin-top: -4em">With', "texts overlap"),
    ],
)
def test_overflow_check_detects_scrolling_clipped_and_overlapping_text(
    page: Page, old: str, new: str, rule: str
) -> None:
    page.set_content(modify_page(old, new))
    assert rule in violated_rules(pages.check_overflow(page, "planted"))


def test_overflow_check_ignores_screen_reader_only_text(page: Page) -> None:
    hidden = (
        '<p style="position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%)">With'
    )
    page.set_content(modify_page("<p>With", hidden))
    assert pages.check_overflow(page, "planted") == []


# --- Checks that need a server ---

SLOW = threading.Event()
FILES: dict[str, tuple[str, bytes]] = {}


class _Server(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        kind, body = FILES.get(self.path, ("text/plain", b""))
        if self.path == "/late.css":
            SLOW.wait(0.4)
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_args: object) -> None:
        pass


@pytest.fixture
def serve() -> Iterator[Callable[[str], str]]:
    server = ThreadingHTTPServer(("127.0.0.1", 0), _Server)
    threading.Thread(target=server.serve_forever, daemon=True).start()

    def publish(html: str) -> str:
        FILES["/"] = ("text/html; charset=utf-8", html.encode())
        return f"http://127.0.0.1:{server.server_port}"

    yield publish
    server.shutdown()


def test_layout_shift_check_detects_late_stylesheet(page: Page, serve: Callable[[str], str]) -> None:
    FILES["/late.css"] = ("text/css", b"h1 { padding-top: 300px }")
    late_stylesheet_script = "<script>setTimeout(() => { const link = document.createElement('link'); link.rel = 'stylesheet'; link.href = '/late.css'; document.head.append(link) }, 50)</script>"
    page.goto(serve(modify_page("</form>", f"</form>{late_stylesheet_script}")))
    page.wait_for_timeout(900)
    assert violated_rules(pages.check_layout_shifts(page, "planted")) == {"layout shift"}
    page.goto(serve(VALID_PAGE))
    assert pages.check_layout_shifts(page, "valid") == []


def test_page_load_listener_records_bytes_console_and_external_requests(
    page: Page, serve: Callable[[str], str]
) -> None:
    FILES["/heavy.js"] = ("text/javascript", b"console.warn('said');" + b" " * 150_000)
    external = '<img alt="" src="http://localhost:9/picture.png">'
    base_url = serve(modify_page("<h1>", f'<script src="/heavy.js"></script>{external}<h1>'))
    listener = walk.Listener(page, base_url)
    listener.start("planted", "/")
    page.goto(base_url)
    page.wait_for_timeout(100)
    load = listener.load
    assert load.weight > 150_000
    assert {"/", "/heavy.js"} <= {url.removeprefix(base_url) for url in load.bytes}
    assert "warning: said" in load.console
    assert load.elsewhere == ["http://localhost:9/picture.png"]
    assert set(load.policies.values()) == {""}


# --- Keyboard access ---


def tab_to_button(page: Page, html: str) -> None:
    page.set_content(html)
    page.evaluate(pages._measures())
    user = KeyboardUser(page, "")
    button = page.query_selector("button")
    assert button is not None
    user.goes_to(button, "the button")


def test_keyboard_user_reaches_button_on_valid_page(page: Page) -> None:
    tab_to_button(page, VALID_PAGE)
    assert page.evaluate("document.activeElement.tagName") == "BUTTON"


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("</style>", ":focus { outline: none }</style>", "nothing shows"),
        ("</style>", ":focus { outline: 2px solid #eee }</style>", "stands out by"),
        ("<button>", '<button tabindex="-1">', "cannot be reached"),
        (
            '<input id="a"> <button>',
            '<input id="a" tabindex="2"> <a href="#x" tabindex="1">first</a> <button>',
            "jumps",
        ),
        ("<input", "<input onkeydown=\"if (event.key === 'Tab') event.preventDefault()\"", "is caught"),
        (
            "<form>",
            '<form style="position: relative"><i style="position: absolute; inset: 0; background: #fff; z-index: 2"></i>',
            "covers",
        ),
        ("<button>", '<button style="position: fixed; left: -900px">', "out of sight"),
    ],
)
def test_keyboard_user_detects_focus_and_tab_order_defects(
    page: Page, old: str, new: str, message: str
) -> None:
    with pytest.raises(AssertionError, match=message):
        tab_to_button(page, modify_page(old, new))


# --- Page structure ---


def test_page_structure_ignores_text_but_not_classes_or_elements() -> None:
    other = modify_page("A page</h1>", "Another page</h1>").replace("several lines", "one")
    assert walk.parse_structure(VALID_PAGE) == walk.parse_structure(other)
    assert walk.parse_structure(VALID_PAGE) != walk.parse_structure(modify_page("<p>", '<p class="note">'))
    assert walk.parse_structure(VALID_PAGE) != walk.parse_structure(
        modify_page("</form>", "<select></select></form>")
    )


def test_page_structure_counts_as_new_only_once_per_route() -> None:
    known: walk.CheckedStructures = {}
    plain, other = (
        walk.parse_structure(VALID_PAGE),
        walk.parse_structure(modify_page("<p>", '<p class="note">')),
    )
    assert [walk.has_new_structure(known, "a", structure) for structure in (plain, plain, other, plain)] == [
        True,
        False,
        True,
        False,
    ]
    assert walk.has_new_structure(known, "b", plain)


def test_keyboard_check_detects_control_skipped_by_tab(browser: Browser) -> None:
    page = browser.new_page()
    page.set_content(
        '<main tabindex="-1"><input type="radio" name="a"><input type="radio" name="a"><input type="datetime-local">'
        '<button>Yes</button><textarea tabindex="-1"></textarea></main>'
    )
    (violation,) = pages.check_keyboard_access(page, "here")
    assert "textarea" in violation.selector


@pytest.mark.parametrize(("on_key", "unreached"), [("this.lastChild.focus()", 0), ("", 1)])
def test_keyboard_check_requires_arrow_keys_in_toolbar(page: Page, on_key: str, unreached: int) -> None:
    page.set_content(
        f"""<main tabindex="-1"><div role="toolbar" onkeydown="if (event.key === 'ArrowRight') {{ {on_key} }}">"""
        '<button tabindex="0">Bold</button><button tabindex="-1">Italic</button></div></main>'
    )
    assert len(pages.check_keyboard_access(page, "here")) == unreached


def test_target_size_check_reports_small_targets_but_not_those_under_an_open_menu(page: Page) -> None:
    def small_buttons(name: str) -> str:
        style = "display: block; width: 10px; height: 10px; padding: 0"
        return f'<button id="{name}" style="{style}"></button><button style="{style}"></button>'

    page.set_content(
        '<details><summary style="height: 40px">Menu</summary><div style="position: absolute">'
        f'<a href="/" style="display: block; width: 90px; height: 60px">Item</a>{small_buttons("in-menu")}</div></details>'
        '<button id="covered" style="width: 100px; height: 40px; margin-bottom: 200px">Save</button>'
        + small_buttons("on-page")
    )
    pages.unfold(page)
    violations = pages.axe(page, "here", ("target-size",))
    assert "#covered" in {violation.selector for violation in violations}
    violations = pages.recheck_covered_targets(page, "here", violations)
    selectors = {violation.selector for violation in violations}
    assert selectors & {"#covered", "#in-menu", "#on-page"} == {"#in-menu", "#on-page"}
