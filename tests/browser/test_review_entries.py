"""Staff's forms keep what was entered, also after reloading New letter or Review, or leaving Review."""

import threading
from collections.abc import Iterator
from urllib.parse import urljoin

import pytest
from playwright.sync_api import Browser, Page, expect
from werkzeug.serving import make_server

from portal import db
from portal.members.people.colleagues import CompanyPerson, get_person_entry_id
from portal.members.people.service import fill_vacancy
from tests.support.scenarios.office import ACME, OMAR
from tests.support.sending import staff_pages

pytestmark = pytest.mark.browser


@pytest.fixture
def page(browser: Browser, office_site, office) -> Iterator[Page]:
    staff_pages.open_review(office_site)
    path = f"/drafts/{office.letter.id}/review"
    cookies = office_site.client(office.staff).get(path).request.cookies
    server = make_server("127.0.0.1", 0, office_site.app, threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://localhost:{server.server_port}"
    with browser.new_context(reduced_motion="reduce") as context:
        context.add_cookies([{"name": name, "value": value, "url": url} for name, value in cookies.items()])
        page = context.new_page()
        page.goto(url + path)
        yield page
    server.shutdown()
    server.server_close()


def test_links_and_the_language_switch_keep_the_entries(page: Page) -> None:
    review, message = page.url, page.locator("#message")
    page.get_by_label("More than half").check()
    for label in ("Edit letter", "Change recipients", "Add exhibits", "Change signers"):
        message.fill(f"Before {label}")
        link = page.get_by_role("link", name=label, include_hidden=True).first
        for summary in link.locator("xpath=ancestor::details[not(@open)]/summary").element_handles():
            summary.click()
        link.click()
        page.wait_for_url(lambda url: url != review)
        page.goto(review)
        expect(message).to_have_value(f"Before {label}")
    message.fill("Before the switch")
    page.get_by_role("button", name="Japanese").click()
    expect(page.get_by_label("過半数")).to_be_checked(timeout=30_000)
    expect(message).to_have_value("Before the switch")


def test_review_survives_a_reload(page: Page) -> None:
    with page.expect_response(lambda response: "keep=1" in response.url):
        page.locator("#message").fill("Please sign soon")
    page.reload()
    expect(page.locator("#message")).to_have_value("Please sign soon")


def test_new_letter_survives_a_reload_and_the_next_one_starts_empty(page: Page) -> None:
    url, text = page.url.split("/drafts/")[0] + "/letters/new", page.locator("#text")
    page.goto(url)
    for action in (
        lambda: page.locator("#addressee").fill("Canal Trust"),
        lambda: text.fill("Please wait for us."),
        lambda: (text.press("Control+a"), page.get_by_role("button", name="Bold").click()),
    ):
        with page.expect_response(lambda response: "keep=1" in response.url):
            action()
        page.reload()
    expect(text.locator("strong")).to_have_text("Please wait for us.")
    expect(page.locator("#addressee")).to_have_value("Canal Trust")
    expect(page.locator("#from_editor")).to_have_value("1")
    page.get_by_role("button", name="Continue").click()
    expect(page.locator("#subject")).to_be_visible(timeout=30_000)
    page.goto(url)
    expect(text).to_have_text("")


def test_typing_a_successor_selects_someone_else(page: Page, office) -> None:
    member_id = office.members[ACME]
    db.run(fill_vacancy, office.staff, member_id=member_id, person=CompanyPerson(OMAR, "Omar Reed"))
    person = get_person_entry_id(member_id, OMAR)
    page.goto(urljoin(page.url, f"/members/{member_id}/people/remove?person={person}"))
    page.get_by_label("No successor").check()
    page.locator("#email").fill("new@acme.example")
    expect(page.get_by_label("Someone else")).to_be_checked()
