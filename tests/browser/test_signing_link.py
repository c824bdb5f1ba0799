"""The pages behind a personal link are accessible, fit a phone and work without JavaScript."""

import threading
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Locator, Page, expect
from werkzeug.serving import make_server

from tests.browser import pages
from tests.support.covered_controls import find_covered_controls
from tests.support.scenarios.link_signer import read_secrets, request_signer

pytestmark = pytest.mark.browser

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


def test_link_signs_on_a_phone_without_javascript(browser: Browser, link_url: str) -> None:
    with browser.new_context(viewport=PHONE, java_script_enabled=False, reduced_motion="reduce") as context:
        page = context.new_page()
        page.goto(link_url)
        button = page.get_by_role("button", name="Approve and sign")
        box = button.bounding_box()
        assert page.get_by_role("button", name="Decline").bounding_box()["y"] == box["y"]
        assert page.locator(".signing-action").bounding_box()["height"] < 1.5 * box["height"]
        button.click()
        expect(page.get_by_label("Your job title")).to_be_focused()
        expect(page.get_by_label("Your job title")).to_be_in_viewport()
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
        page.get_by_text("Other answers").click()
        expect(page.get_by_role("radio", name="Decline")).to_be_hidden()
        page.get_by_role("button", name="Decline").click()
        expect(page.get_by_role("radio", name="Decline")).to_be_checked()
        expect(page.get_by_label("Reason for declining")).to_be_focused()
        page.keyboard.insert_text("Not this year.")
        page.get_by_role("button", name="Send answer").click()
        enter_code(page, "Confirm and send")
        page.get_by_text("Your answer has been recorded.").wait_for()


def test_personal_link_pages_are_accessible_and_do_not_overflow(browser: Browser, link_url: str) -> None:
    violations = []
    with browser.new_context() as context:
        page = context.new_page()

        def check(heading: str) -> None:
            page.get_by_role("heading", level=1, name=heading).wait_for()
            pages.unfold(page)
            violations.extend(pages.axe(page, heading))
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


def test_link_can_be_signed_by_keyboard_and_more_options_opens(browser: Browser, link_url: str) -> None:
    with browser.new_context(java_script_enabled=False, reduced_motion="reduce") as context:
        page = context.new_page()
        page.goto(link_url)

        def tab_to(target: Locator) -> None:
            for _ in range(40):
                page.keyboard.press("Tab")
                if target.and_(page.locator(":focus")).count():
                    return
            pytest.fail(f"Tab does not reach {target}")

        tab_to(page.get_by_label("Your job title"))
        page.keyboard.insert_text("General Counsel")
        tab_to(page.get_by_label("Name us publicly"))
        page.keyboard.press("Space")
        tab_to(page.get_by_role("button", name="Comment on the letter"))
        tab_to(page.get_by_text("More options"))
        tab_to(page.get_by_role("button", name="Approve and sign"))
        page.keyboard.press("Enter")
        enter_code(page, "Confirm and sign")
        page.get_by_text("Your answer has been recorded.").wait_for()


def test_nothing_covers_a_control_on_the_signing_page(browser: Browser, link_url: str) -> None:
    with browser.new_context(reduced_motion="reduce") as context:
        page = context.new_page()
        page.goto(link_url)
        expect(page.locator("#works_titles")).to_be_visible()
        assert not find_covered_controls(page)
