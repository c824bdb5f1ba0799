"""What looks at the pages finds what is wrong: each kind of defect, planted in a page, is seen."""

import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from playwright.sync_api import Browser, Page

from tests.browser import pages, walk
from tests.browser.pages import Violation
from tests.journeys.keyboard import KeyboardUser

pytestmark = pytest.mark.browser

SOUND = """<!doctype html><html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>A page</title><style>body { font: 16px/1.5 sans-serif; color: #222; background: #fff }</style></head>
<body><main><h1>A page</h1><p>With a text that is long enough to be broken into several lines on a small phone.</p>
<form><label for="a">Name</label> <input id="a"> <button>Send</button></form></main></body></html>"""


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    context = browser.new_context(viewport={"width": 1280, "height": 900})
    yield context.new_page()
    context.close()


def with_(old: str, new: str) -> str:
    assert old in SOUND
    return SOUND.replace(old, new)


def rules(found: list[Violation]) -> set[str]:
    return {one.rule for one in found}


def test_a_sound_page_has_nothing_wrong(page: Page, axe_source: str) -> None:
    page.set_content(SOUND)
    assert pages.axe(page, axe_source, "planted") == []
    assert pages.check_overflow(page, "planted") == []
    assert pages.check_layout_shifts(page, "planted") == [] or page.url == "about:blank"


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
def test_what_axe_is_for(page: Page, axe_source: str, old: str, new: str, rule: str) -> None:
    page.set_content(with_(old, new))
    assert rule in rules(pages.axe(page, axe_source, "planted"))


def test_a_colour_of_the_dark_only(page: Page, axe_source: str) -> None:
    page.set_content(
        with_("</style>", "@media (prefers-color-scheme: dark) { body { background: #333 } }</style>")
    )
    assert pages.axe(page, axe_source, "light") == []
    page.emulate_media(color_scheme="dark")
    assert rules(pages.axe(page, axe_source, "dark")) == {"color-contrast"}


def test_of_many_rows_those_are_looked_at_that_are_made_otherwise(page: Page, axe_source: str) -> None:
    rows = "<li><i>Pale</i></li>" * 9 + '<li><i class="late">Pale too</i></li>'
    page.set_content(with_("<form>", f"<style>i {{ color: #aaa }}</style><ul>{rows}</ul><form>"))
    assert len(pages.axe(page, axe_source, "all", pages.COLOUR_RULES)) == 10
    found = pages.axe(page, axe_source, "thinned", pages.COLOUR_RULES, thinned=True)
    assert (len(found), found[-1].selector) == (3, ".late")


def test_what_is_folded_away_is_looked_at(page: Page, axe_source: str) -> None:
    page.set_content(with_("<form>", "<details><summary>More</summary><input></details><form>"))
    assert pages.axe(page, axe_source, "folded") == []
    pages.unfold(page)
    assert rules(pages.axe(page, axe_source, "unfolded")) == {"label"}


@pytest.mark.parametrize(
    ("old", "new", "rule"),
    [
        ("<p>With", '<p style="width: 400px">With', "scrolls sideways"),
        ("<p>With", '<p style="white-space: nowrap">With', "scrolls sideways"),
        ("<p>With", '<p style="height: 1.5em; overflow: hidden">With', "text is cut off"),
        ("<p>With", '<p style="width: 9em; white-space: nowrap; overflow: clip; text-overflow: ellipsis">With', "text is cut off"),
        ("<p>With", '<p style="margin-top: -4em">With', "texts overlap"),
    ],
)  # fmt: skip
def test_texts_without_room(page: Page, old: str, new: str, rule: str) -> None:
    page.set_content(with_(old, new))
    assert rule in rules(pages.check_overflow(page, "planted"))


def test_text_that_only_screen_readers_meet_has_room(page: Page) -> None:
    hidden = (
        '<p style="position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%)">With'
    )
    page.set_content(with_("<p>With", hidden))
    assert pages.check_overflow(page, "planted") == []


# --- what needs a server --------------------------------------------------------------------------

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

    def at(html: str) -> str:
        FILES["/"] = ("text/html; charset=utf-8", html.encode())
        return f"http://127.0.0.1:{server.server_port}"

    yield at
    server.shutdown()


def test_a_shift_is_seen(page: Page, serve: Callable[[str], str]) -> None:
    FILES["/late.css"] = ("text/css", b"h1 { padding-top: 300px }")
    late = "<script>setTimeout(() => { const one = document.createElement('link'); one.rel = 'stylesheet'; one.href = '/late.css'; document.head.append(one) }, 50)</script>"
    page.goto(serve(with_("</form>", f"</form>{late}")))
    page.wait_for_timeout(900)
    assert rules(pages.check_layout_shifts(page, "planted")) == {"layout shift"}
    page.goto(serve(SOUND))
    assert pages.check_layout_shifts(page, "sound") == []


def test_a_load_is_weighed_and_heard(page: Page, serve: Callable[[str], str]) -> None:
    FILES["/heavy.js"] = ("text/javascript", b"console.warn('said');" + b" " * 150_000)
    elsewhere = '<img alt="" src="http://localhost:9/picture.png">'
    home = serve(with_("<h1>", f'<script src="/heavy.js"></script>{elsewhere}<h1>'))
    listener = walk.Listener(page, home)
    listener.start("planted", "/")
    page.goto(home)
    page.wait_for_timeout(100)
    load = listener.load
    assert load.weight > 150_000
    assert {"/", "/heavy.js"} <= {address.removeprefix(home) for address in load.bytes}
    assert "warning: said" in load.console
    assert load.elsewhere == ["http://localhost:9/picture.png"]
    assert set(load.policies.values()) == {""}


# --- the keyboard ---------------------------------------------------------------------------------


def at_the_button(page: Page, html: str) -> None:
    page.set_content(html)
    page.evaluate(pages._measures())
    hands = KeyboardUser(page, "")
    wanted = page.query_selector("button")
    assert wanted is not None
    hands.goes_to(wanted, "the button")


def test_a_sound_page_is_used_with_the_keyboard(page: Page) -> None:
    at_the_button(page, SOUND)


@pytest.mark.parametrize(
    ("old", "new", "why"),
    [
        ("</style>", ":focus { outline: none }</style>", "nothing shows"),
        ("</style>", ":focus { outline: 2px solid #eee }</style>", "stands out by"),
        ("<button>", '<button tabindex="-1">', "cannot be reached"),
        ('<input id="a"> <button>', '<input id="a" tabindex="2"> <a href="#x" tabindex="1">first</a> <button>', "jumps"),
        ("<input", '<input onkeydown="if (event.key === \'Tab\') event.preventDefault()"', "is caught"),
        ("<form>", '<form style="position: relative"><i style="position: absolute; inset: 0; background: #fff; z-index: 2"></i>', "covers"),
        ("<button>", '<button style="position: fixed; left: -900px">', "out of sight"),
    ],
)  # fmt: skip
def test_what_a_keyboard_cannot_do(page: Page, old: str, new: str, why: str) -> None:
    with pytest.raises(AssertionError, match=why):
        at_the_button(page, with_(old, new))


# --- pages that are alike -------------------------------------------------------------------------


def test_pages_are_alike_whatever_they_say() -> None:
    other = with_("A page</h1>", "Another page</h1>").replace("several lines", "one")
    assert walk.parse_structure(SOUND) == walk.parse_structure(other)
    assert walk.parse_structure(SOUND) != walk.parse_structure(with_("<p>", '<p class="note">'))
    assert walk.parse_structure(SOUND) != walk.parse_structure(with_("</form>", "<select></select></form>"))


def test_a_page_is_looked_at_while_it_shows_more_than_others_of_its_route() -> None:
    known: walk.CheckedStructures = {}
    plain, other = walk.parse_structure(SOUND), walk.parse_structure(with_("<p>", '<p class="note">'))
    assert [walk.has_new_structure(known, "a", made_of) for made_of in (plain, plain, other, plain)] == [
        True, False, True, False,
    ]  # fmt: skip
    assert walk.has_new_structure(known, "b", plain)


def test_a_control_that_tab_passes_over_is_found(browser: Browser) -> None:
    page = browser.new_page()
    page.set_content(
        '<main tabindex="-1"><input type="radio" name="a"><input type="radio" name="a"><input type="datetime-local">'
        '<button>Yes</button><textarea tabindex="-1"></textarea></main>'
    )
    (found,) = pages.check_keyboard_access(page, "here")
    assert "textarea" in found.selector
