"""The pages behind a personal link are accessible, fit a phone and work without JavaScript."""

import threading
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page, expect
from werkzeug.serving import make_server

from tests.browser import pages
from tests.signoffs import conftest
from tests.support.scenarios import link_signer, voting_site
from tests.support.scenarios.link_signer import read_secrets, request_signer

pytestmark = pytest.mark.browser

make_scenario, site, round_id = conftest.make_scenario, voting_site.site, link_signer.round_id  # the fixtures
PHONE = {"width": 390, "height": 844}


@pytest.fixture
def link_url(site, round_id) -> Iterator[str]:
    server = make_server("127.0.0.1", 0, site.app, threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://localhost:{server.server_port}{request_signer(site, round_id).path}"
    server.shutdown()
    server.server_close()


def enter_code(page: Page, button: str) -> None:
    page.get_by_label("Six-digit code").wait_for()
    page.get_by_label("Six-digit code").fill(read_secrets("signoffs/code")[-1]["code"])
    page.get_by_role("button", name=button, exact=True).click()


def test_sign_button_is_visible_on_phone_and_signs_without_javascript(
    browser: Browser, link_url: str
) -> None:
    with browser.new_context(viewport=PHONE, java_script_enabled=False, reduced_motion="reduce") as context:
        page = context.new_page()
        page.goto(link_url)
        button = page.get_by_role("button", name="Approve and sign")
        box = button.bounding_box()
        assert 0 < box["y"] < PHONE["height"] - box["height"]
        assert page.get_by_role("button", name="Decline").bounding_box()["y"] == box["y"]
        assert page.locator(".signing-action").bounding_box()["height"] < 1.5 * box["height"]
        button.click()
        expect(page.get_by_label("Your job title")).to_be_focused()
        expect(page.get_by_label("Your job title")).to_be_in_viewport()
        field, bar = page.locator("#naming").bounding_box(), page.locator(".signing-action").bounding_box()
        assert field["y"] + field["height"] <= bar["y"], "the naming choices are covered"
        page.get_by_label("Your job title").fill("General Counsel")
        button.click()
        expect(page.get_by_label("Name us publicly")).to_be_focused()
        expect(page.get_by_label("Do not name us")).to_be_in_viewport()
        page.get_by_label("Do not name us").check()
        page.get_by_role("banner").get_by_role("button", name="日本語").click()
        page.get_by_role("banner").get_by_role("button", name="English").click()
        expect(page.get_by_label("Do not name us")).to_be_checked()
        page.get_by_label("Your job title").press("Enter")  # This must sign, not switch the language.
        enter_code(page, "Confirm and sign")
        page.get_by_text("Your answer has been recorded.").wait_for()


@pytest.mark.parametrize("has_script", [True, False])
def test_decline_button_focuses_reason_field_and_needs_no_job_title(
    browser: Browser, link_url: str, has_script: bool
) -> None:
    with browser.new_context(
        viewport=PHONE, java_script_enabled=has_script, reduced_motion="reduce"
    ) as context:
        page = context.new_page()
        page.goto(link_url)
        page.get_by_role("button", name="Decline").click()
        expect(page.get_by_label("Reason for declining")).to_be_focused()
        page.keyboard.insert_text("Not this year.")
        page.get_by_role("button", name="Send answer").click()
        enter_code(page, "Confirm and send")
        page.get_by_text("Your answer has been recorded.").wait_for()


def test_personal_link_pages_are_accessible_and_do_not_overflow(
    browser: Browser, link_url: str, axe_source: str
) -> None:
    violations = []
    with browser.new_context() as context:
        page = context.new_page()

        def check(heading: str) -> None:
            page.get_by_role("heading", level=1, name=heading).wait_for()
            pages.unfold(page)
            violations.extend(pages.axe(page, axe_source, heading))
            violations.extend(pages.check_overflow(page, heading))

        page.goto(f"{link_url}x")
        check("This link no longer works")
        page.goto(link_url)
        check("Review and sign")
        page.get_by_role("button", name="Upload your works list").click()
        check("Check your email")
        enter_code(page, "Continue")
        check("Upload your works list")
        page.get_by_role("link", name="Ask a colleague").click()
        check("Ask a colleague")
        page.get_by_role("link", name="Back to letter").click()
        check("Review and sign")
    assert not violations, pages.format_violations(violations)


def test_notices_about_withholding_appear_only_after_a_private_choice(
    browser: Browser, link_url: str
) -> None:
    with browser.new_context() as context:
        page = context.new_page()
        page.goto(link_url)
        page.locator("form:has([name=naming])").evaluate(
            "(form, html) => form.insertAdjacentHTML('afterbegin', html)",
            '<p class="only-unnamed">Name</p><p class="only-unlisted">Works</p>',
        )
        notices = page.locator("p.only-unnamed:visible, p.only-unlisted:visible")
        expect(notices).to_have_count(0)
        page.get_by_label("Do not name us").check()
        expect(notices).to_have_count(2)


def test_sign_button_never_covers_a_naming_choice_on_a_laptop(browser: Browser, link_url: str) -> None:
    with browser.new_context() as context:
        page = context.new_page()
        page.goto(link_url)
        for height in (550, 650, 720, 800, 850):
            page.set_viewport_size({"width": 1280, "height": height})
            field, foot = page.locator("#naming").bounding_box(), page.locator(".signing-foot").bounding_box()
            assert field["y"] + field["height"] <= foot["y"], height
        page.goto(link_url.split("/", 3)[0] + "//" + link_url.split("/")[2])
