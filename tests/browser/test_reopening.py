"""Count the pages and submissions that a late answer costs, from Status on an approved letter."""

import threading
from collections.abc import Iterator
from datetime import timedelta

import pytest
from playwright.sync_api import Browser, Page, expect
from werkzeug.serving import make_server

from tests.support.scenario import build_scenario, start_of_minute
from tests.support.scenarios.voting_site import Site

pytestmark = pytest.mark.browser


@pytest.fixture
def page(browser: Browser, app) -> Iterator[Page]:
    scenario = build_scenario(4, 1, at=start_of_minute() - timedelta(minutes=1))
    scenario.submissions.clear()
    scenario.open("2", deadline=scenario.staff.at + timedelta(hours=2), pause_at_deadline=True)
    path = f"/rounds/{scenario.carry(0, 1).id}"
    cookies = Site(app, scenario).client(scenario.staff).get(path).request.cookies
    server = make_server("127.0.0.1", 0, app, threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://localhost:{server.server_port}"
    with browser.new_context(reduced_motion="reduce") as context:
        context.add_cookies([{"name": name, "value": value, "url": url} for name, value in cookies.items()])
        page = context.new_page()
        page.goto(url + path)
        yield page
    server.shutdown()
    server.server_close()


def test_late_answer_takes_few_steps(page: Page) -> None:
    methods = ["GET"]
    page.on("request", lambda request: request.is_navigation_request() and methods.append(request.method))
    page.locator(".row-menu", has_text="Record answer").first.locator("summary").click()
    page.get_by_role("link", name="Record answer").click()
    expect(page.get_by_label("Email the companies")).not_to_be_checked()
    page.get_by_role("button", name="Reopen signing").click()
    page.locator("#name").fill("Ito Hana")
    page.locator("#office").fill("Director")
    page.locator("#pasted").fill("Yes, please add us.")
    page.locator("[name=naming][value=public]").check()
    page.locator("[name=typos][value=yes]").check()
    page.locator("button[name=confirm]").click()
    page.get_by_text("Close signing now").first.click()
    page.locator("form[action$='/close'] [type=submit]").first.click()
    expect(page.get_by_text("Waiting for an officer to countersign")).to_be_visible()
    expect(page.get_by_role("link", name="Record answer", include_hidden=True)).to_have_count(1)
    assert (methods.count("GET"), methods.count("POST")) == (5, 3)

    del methods[1:]
    page.get_by_role("link", name="Reopen signing").click()
    expect(page.get_by_label("Email the companies")).to_be_checked()
    page.get_by_role("button", name="Reopen signing").click()
    expect(page.get_by_text("Signing was reopened.")).to_be_visible()
    assert (methods.count("GET"), methods.count("POST")) == (3, 1)
