"""An officer draws a signature on a phone, or types one without JavaScript."""

import threading
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser
from werkzeug.serving import make_server

from portal import db
from portal.rehearsal.scenario import load_signature
from portal.signoffs.countersigning import signatures
from tests.browser import pages

pytestmark = pytest.mark.browser


@pytest.fixture
def url(site) -> Iterator[str]:
    server = make_server("127.0.0.1", 0, site.app, threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://localhost:{server.server_port}/account/signature"
    server.shutdown()
    server.server_close()


def open_page(context, site, url):
    name = site.app.config["SESSION_COOKIE_NAME"]
    cookie = site.client(site.scenario.officers[0]).get_cookie(name)
    context.add_cookies([{"name": name, "value": cookie.value, "url": url.removesuffix("account/signature")}])
    page = context.new_page()
    page.goto(url)
    return page


def test_drawn_signature_is_saved_at_its_drawn_width(browser: Browser, site, url: str) -> None:
    with browser.new_context(viewport={"width": 320, "height": 900}) as context:
        page = open_page(context, site, url)
        page.get_by_role("button", name="Save drawing").click()
        page.get_by_text("The signature is blank.").wait_for()
        page.wait_for_load_state()
        page.locator("canvas").scroll_into_view_if_needed()
        box = page.locator("canvas").bounding_box()
        page.mouse.move(box["x"] + box["width"] * 0.4, box["y"] + 20)
        page.mouse.down()
        page.mouse.move(box["x"] + box["width"] * 0.9, box["y"] + 50, steps=8)
        page.mouse.up()
        page.get_by_role("button", name="Save drawing").click()
        page.get_by_text("Signature saved.").wait_for()
        assert page.evaluate("document.documentElement.scrollWidth") == 320
    image = db.read(signatures.find_own_signature, site.scenario.officers[0])["signature"]
    assert 480 < image["width"] < 660, "half of the pad's 1,200 pixels"


def test_typed_signature_can_be_saved_and_removed_without_javascript(
    browser: Browser, site, url: str
) -> None:
    with browser.new_context(java_script_enabled=False, reduced_motion="reduce") as context:
        page = open_page(context, site, url)
        assert not page.locator("canvas").is_visible()
        page.get_by_label("Name to print as your signature").fill("M. Hoshikawa")
        page.get_by_role("button", name="Save typed signature").click()
        page.get_by_text("M. Hoshikawa").wait_for()
        page.get_by_role("button", name="Remove signature").click()
        page.get_by_text("Until you add a signature").wait_for()


def test_signature_page_loads_small_preview_without_layout_shift(browser: Browser, site, url: str) -> None:
    image = load_signature({"signature": "signature.png"})
    files = site.app.extensions["rensho-installation"].files
    db.run(signatures.set_signature_image, site.scenario.officers[0], image=image, files=files)
    with browser.new_context() as context:
        page = open_page(context, site, url)
        assert pages.check_layout_shifts(page, url) == []
        preview = page.request.get(page.locator(".imprint img").evaluate("(image) => image.src"))
        assert preview.ok
        assert len(preview.body()) < 20_000
        assert page.request.get(f"{url}.png").body() == image
