"""The editor saves or guards every field, and stores no text twice."""

import threading
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Locator, Page, Route, expect
from werkzeug.serving import make_server

from portal import db
from portal.campaigns.service import load_campaign
from portal.drafting.address_boxes import format_boxes
from portal.drafting.imports import reader
from portal.lib.pdf.uploads.service import CleanedPdf
from portal.web.installation import current_files
from tests.journeys.people import place_cursor
from tests.support.drafting.word_editor import WordSimulator
from tests.support.drafting.working_copy import upload_pdf
from tests.support.pdf_files import make_pdf
from tests.support.scenario import build_scenario
from tests.support.scenarios.shared_draft import SharedDraft

pytestmark = pytest.mark.browser


PAUSE_MS = 2500


@pytest.fixture
def draft(app) -> SharedDraft:
    return SharedDraft(app, build_scenario(1)).start("We ask you to stop.")


@pytest.fixture
def page(browser: Browser, app, draft: SharedDraft) -> Iterator[Page]:
    path = f"{draft.path}/edit"
    cookies = draft.staff.get(path).request.cookies
    server = make_server("127.0.0.1", 0, app, threaded=True)
    threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    url = f"http://localhost:{server.server_port}"
    with browser.new_context(reduced_motion="reduce") as context:
        context.add_cookies([{"name": name, "value": value, "url": url} for name, value in cookies.items()])
        context.set_default_timeout(10_000)
        page = context.new_page()
        page.clock.install()
        page.goto(url + path)
        yield page
    server.shutdown()
    server.server_close()


def get_paragraph(page: Page) -> Locator:
    return page.locator(".editor-body > p").last


def write(page: Page, text: str) -> None:
    place_cursor(get_paragraph(page))
    page.keyboard.insert_text(text)
    expect(get_paragraph(page)).to_contain_text(text)


def wait_for_autosave(page: Page, status: str = "Last saved") -> None:
    page.clock.fast_forward(PAUSE_MS)
    expect(page.locator("#kept")).to_contain_text(status)


def open_sections(page: Page) -> None:
    page.locator("main form details").evaluate_all("all => all.forEach(one => one.open = true)")


def assert_leaving_asks(page: Page) -> None:
    page.once("dialog", lambda dialog: dialog.dismiss())
    with page.expect_event("dialog") as asked:
        page.locator("header a[href^='/']").first.click(no_wait_after=True)
    assert asked.value.type == "beforeunload"


def load_recipient(draft: SharedDraft) -> dict[str, str]:
    return format_boxes(db.fetch(load_campaign, draft.scenario.campaign_id).addressee, ["en"])


def test_leaving_saves_the_text_and_the_copies(page: Page, draft: SharedDraft) -> None:
    open_sections(page)
    before, url = load_recipient(draft), page.url
    page.fill("[name=cc_en]", "Draft")
    write(page, " Today.")
    wait_for_autosave(page)
    assert load_recipient(draft)["cc_en"] == "Draft"
    write(page, " Please.")
    page.fill("[name=cc_en]", "Legal")
    page.locator("header a[href^='/']").first.click()
    page.wait_for_url(lambda current: current != url)
    assert load_recipient(draft) == before | {"cc_en": "Legal"}
    assert "We ask you to stop. Today. Please." in draft.text


def test_leaving_asks_about_every_other_field(page: Page, draft: SharedDraft) -> None:
    open_sections(page)
    page.select_option("#translation", "ja")
    page.get_by_role("button", name="Save", exact=True).click()
    expect(page.locator("#prevails")).to_be_attached()
    open_sections(page)
    before = load_recipient(draft)
    for field in page.locator("main form :is(select[name], [name^=block_], [type=file])").all():
        if field.evaluate("field => field.closest('[data-source-only]') !== null"):
            continue
        if field.get_attribute("type") == "file":
            change, old = field.set_input_files, []
            new = {"name": "letter.txt", "mimeType": "text/plain", "buffer": b"Stop."}
        elif field.locator("option").count():
            change, old = field.select_option, field.input_value()
            new = field.locator("option:not(:checked)").last.get_attribute("value")
        else:
            change, old, new = field.fill, field.input_value(), "Other Agency"
        change(new)
        expect(page.locator("#kept")).to_contain_text("Not saved yet.")
        assert_leaving_asks(page)
        change(old)
    assert load_recipient(draft) == before


def test_leaving_a_pdf_letter_asks_about_a_change(app, page: Page, draft: SharedDraft, monkeypatch) -> None:
    monkeypatch.setattr(reader, "clean_pdf", lambda data: CleanedPdf(data, texts=(("Stop.",),)))
    with app.app_context():
        upload_pdf(draft.scenario.staff, draft.id, make_pdf("Stop."), current_files())
    page.route(
        "**/*", lambda route: route.abort() if route.request.resource_type == "image" else route.fallback()
    )
    page.reload()
    page.fill("#subject", "Harbour fees")
    assert_leaving_asks(page)
    page.get_by_role("button", name="Save", exact=True).click()
    expect(page.get_by_text("Draft saved.")).to_be_visible()


def test_typing_during_a_conflict_saves_nothing(page: Page, draft: SharedDraft) -> None:
    draft.submit(draft.staff.get(f"{draft.path}/edit"), "Save", "text_en", "stop.", "pay.")
    place_cursor(get_paragraph(page), at_end=None)
    page.keyboard.insert_text("We ask you to reply.")
    wait_for_autosave(page, "Select “Save” to merge both.")
    page.get_by_role("button", name="Save", exact=True).click()
    expect(page.get_by_text("Check the conflicting edits")).to_be_visible()
    page.wait_for_load_state()
    methods = []
    page.on("request", lambda request: methods.append(request.method))
    write(page, " Now.")
    wait_for_autosave(page, "Not saved yet.")
    assert_leaving_asks(page)
    assert "POST" not in methods
    assert "reply" not in draft.text

    place_cursor(page.locator(".editor-body > p").first, at_end=None)
    page.keyboard.press("Backspace")
    page.get_by_role("button", name="Save", exact=True).click()
    expect(page.get_by_text("Draft saved.")).to_be_visible()
    assert draft.text.count("We ask you") == draft.text.count("reply. Now.") == 1


@pytest.mark.parametrize("presses_save", [False, True])
def test_lost_autosave_reply_causes_no_conflict(page: Page, draft: SharedDraft, presses_save: bool) -> None:
    def lose_reply(route: Route) -> None:
        route.fetch()
        route.abort()

    page.route("**/edit", lose_reply, times=1)
    write(page, " Today")
    wait_for_autosave(page, "Your latest changes were not saved.")
    assert "Today" in draft.text
    write(page, " or tomorrow.")
    if presses_save:
        page.get_by_role("button", name="Save", exact=True).click()
        expect(page.get_by_text("Draft saved.")).to_be_visible()
    else:
        wait_for_autosave(page)
    assert draft.text.count("Today") == draft.text.count("stop. Today or tomorrow.") == 1


def test_japanese_is_stored_once_despite_autosave_during_composition(page: Page, draft: SharedDraft) -> None:
    session = page.context.new_cdp_session(page)

    def compose(*steps: str) -> None:
        for text in steps:
            cursor = {"selectionStart": len(text), "selectionEnd": len(text)}
            session.send("Input.imeSetComposition", {"text": text, **cursor})
            expect(get_paragraph(page)).to_contain_text(text)

    place_cursor(get_paragraph(page))
    compose("k", "か", "かいとう")
    wait_for_autosave(page)
    assert "stop.かいとう" in draft.text
    compose("かいとうを", "回答を")
    session.send("Input.insertText", {"text": "回答を"})
    compose("もとめます", "求めます")
    session.send("Input.insertText", {"text": "求めます。"})
    expect(get_paragraph(page)).to_have_text("We ask you to stop.回答を求めます。")
    wait_for_autosave(page)
    page.reload()
    expect(page.locator(".editor-body")).to_have_text("We ask you to stop.回答を求めます。")


def test_word_download_has_the_latest_typing_and_autosave_continues(page: Page, draft: SharedDraft) -> None:
    write(page, " Today.")
    with page.expect_download() as download:
        page.get_by_role("button", name="Download Word file").click()
    assert "We ask you to stop. Today." in WordSimulator(download.value.path().read_bytes()).texts()
    write(page, " Please.")
    wait_for_autosave(page)
    assert "We ask you to stop. Today. Please." in draft.text
