"""The officer's page for a letter with 36 companies and their lists is short on a phone."""

import threading
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta

import pytest
from playwright.sync_api import Browser, expect
from werkzeug.serving import make_server

from tests.support.scenario import CONSENTS, build_scenario, start_of_minute
from tests.support.scenarios.voting_site import Site
from tests.support.scenarios.works_lists import OLD, submit
from tests.support.sessions import restore_step_up

pytestmark = pytest.mark.browser

PHONE = {"width": 390, "height": 844}


@pytest.fixture
def site(app, sqlite_database) -> Site:
    scenario = build_scenario(36, at=start_of_minute())
    scenario.submissions.clear()
    for index in range(36):
        submit(
            scenario, index, *(replace(OLD, title=f"Harbour Lights {index}, volume {n}") for n in range(6))
        )
    scenario.open(deadline=scenario.staff.at + timedelta(days=14))
    scenario.sign(1, consents={**CONSENTS, "naming": "addressee", "listing": "addressee"})
    scenario.sign(2, consents={**CONSENTS, "naming": "unnamed", "listing": "withheld"})
    scenario.carry(0, *range(3, 36))
    restore_step_up(app)
    return Site(app, scenario)


@pytest.fixture
def url(site) -> Iterator[str]:
    server = make_server("127.0.0.1", 0, site.app, threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://localhost:{server.server_port}"
    server.shutdown()
    server.server_close()


def test_countersigning_takes_at_most_four_phone_screens(browser: Browser, site: Site, url: str) -> None:
    path = f"/rounds/{site.scenario.round.id}"
    cookies = site.client(site.scenario.officers[0]).get(path).request.cookies
    with browser.new_context(viewport=PHONE, reduced_motion="reduce") as context:
        context.add_cookies([{"name": name, "value": value, "url": url} for name, value in cookies.items()])
        page = context.new_page()
        page.goto(url + path)
        for language in ("en", "ja"):
            if language == "ja":
                page.locator("button[value=ja]").first.dispatch_event("click")
            expect(page.locator("html")).to_have_attribute("lang", language, timeout=30_000)
            expect(page.locator("#your-countersignature")).to_be_visible()
            text = page.locator("#letter-text").bounding_box()["height"]
            height = page.evaluate("document.documentElement.scrollHeight") - text
            assert height <= 4 * PHONE["height"]
