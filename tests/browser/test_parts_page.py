"""The page on which staff check an imported letter, without JavaScript."""

import threading
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page, expect
from werkzeug.serving import make_server

from tests.support.drafting.letters import WITH_ONE_DOUBT

pytestmark = pytest.mark.browser


CONTROLS = "main :is(a, button, input, select, summary, textarea):visible"


@pytest.fixture
def page(browser: Browser, office_site, office) -> Iterator[Page]:
    cookies = office_site.client(office.staff).get("/letters/new").request.cookies
    server = make_server("127.0.0.1", 0, office_site.app, threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://localhost:{server.server_port}"
    with browser.new_context(java_script_enabled=False, reduced_motion="reduce") as context:
        context.add_cookies([{"name": name, "value": value, "url": url} for name, value in cookies.items()])
        page = context.new_page()
        page.goto(f"{url}/letters/new")
        yield page
    server.shutdown()
    server.server_close()


def test_letter_with_one_doubt_is_checked_with_at_most_eight_controls(page: Page) -> None:
    page.locator("#text").fill(WITH_ONE_DOUBT)
    page.get_by_role("button", name="Continue").click()
    expect(page.get_by_role("group", name="Keep these 4 lines?")).to_be_visible(timeout=30_000)
    expect(page.get_by_role("button", name="Continue with all")).to_be_visible()
    for width in (1280, 375):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.locator(CONTROLS).count() <= 8
        assert page.evaluate("document.documentElement.scrollWidth") <= width
    page.get_by_label("Keep", exact=True).check()
    page.get_by_label("Subject", exact=True).press("Enter")
    page.wait_for_url("**/signers")
    page.goto(page.url.replace("signers", "edit"))
    assert "Otter Boats Ltd" in page.locator("#text_en").input_value()
