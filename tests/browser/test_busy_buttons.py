"""A pressed button shows that it is working and ignores a second press, but never stays stuck.

The page has the portal's template, script and styles. A response with status 204 leaves it waiting, as a slow
one would.
"""

import threading
from collections.abc import Iterator

import pytest
from flask import render_template_string
from playwright.sync_api import Browser, Page, expect
from werkzeug import Request, Response
from werkzeug.serving import make_server

pytestmark = pytest.mark.browser

PAGE = """{% extends "base.html" %}{% import "components.html" as ui %}{% block content %}
<form method="post" action="/press" id="form">
  <button class="unseen" aria-hidden="true" name="do" value="enter"></button>
  <input name="note" aria-label="Note">
  {% for value in ("wait", "slow", "leave", "unmarked") %}{{ ui.button(value, "primary", "do", value) }}{% endfor %}
  {{ ui.button("file", "secondary", "do", "file", downloads=true) }}
  <button name="do" value="get" formmethod="get">get</button>
  <button name="do" value="tab" formtarget="_blank">tab</button>
</form>{% endblock %}"""
BUSY = "[aria-busy=true]"


@pytest.fixture
def presses() -> list[str]:
    return []


@pytest.fixture
def page(browser: Browser, app, presses) -> Iterator[Page]:
    finished = threading.Event()

    @Request.application
    def serve(request):
        if request.path == "/form":
            with app.test_request_context("/verify", headers=dict(request.headers)):
                return Response(render_template_string(PAGE), mimetype="text/html")
        if request.path != "/press":
            return app
        presses.append(button := request.values["do"])
        if button == "slow":
            finished.wait()
        if button in {"file", "get", "unmarked"}:
            return Response("text", headers={"Content-Disposition": "attachment; filename=file.txt"})
        return Response("Done") if button in {"leave", "tab"} else Response(status=204)

    server = make_server("127.0.0.1", 0, serve, threaded=True)
    threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
    with browser.new_context(reduced_motion="reduce", locale="ja") as context:
        page = context.new_page()
        page.goto(f"http://localhost:{server.server_port}/form")
        yield page
    finished.set()
    server.shutdown()
    server.server_close()


def press(page: Page, value: str) -> None:
    with page.context.expect_event("response", lambda response: "/press" in response.url):
        page.click(f"[value={value}]")


def test_button_is_busy_in_place_and_ignores_a_second_press(page, presses):
    button = page.locator("[value=wait]")
    box = button.bounding_box()
    press(page, "wait")
    expect(button).to_have_attribute("aria-busy", "true")
    expect(page.get_by_role("status").filter(has_text="お待ちください")).to_have_count(1)
    assert button.bounding_box() == box
    bar = "(button) => ['height', 'animationName'].map((name) => getComputedStyle(button, '::after')[name])"
    assert button.evaluate(bar) == ["4px", "none"]
    button.click()
    page.get_by_label("Note").press("Enter")
    press(page, "leave")
    assert presses == ["wait", "leave"]


def test_download_or_new_tab_leaves_the_form_usable(page, presses):
    for value in ("file", "get", "tab", "file"):
        press(page, value)
        expect(page.locator(BUSY)).to_have_count(0)
    press(page, "unmarked")
    press(page, "wait")
    expect(page.locator(BUSY)).to_have_text("wait")
    assert presses == ["file", "get", "tab", "file", "unmarked", "wait"]


def test_back_an_edit_escape_and_time_each_release_the_button(page, presses):
    page.clock.install()
    for release in (
        # Playwright turns the back/forward cache off.
        lambda: page.evaluate("dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }))"),
        lambda: page.get_by_label("Note").fill("Changed"),
        lambda: page.keyboard.press("Escape"),
        lambda: page.clock.fast_forward(30_000),
    ):
        press(page, "wait")
        expect(page.locator(BUSY)).to_have_count(1)
        release()
        expect(page.locator(BUSY)).to_have_count(0)
    press(page, "leave")
    page.wait_for_url("**/press")
    page.go_back()
    press(page, "leave")
    assert presses == ["wait"] * 4 + ["leave"] * 2


def test_stop_releases_the_button(page):
    states = page.evaluate("""async () => {
        const button = document.querySelector("[value=slow]");
        const started = new Promise((resolve) => navigation.addEventListener("navigate", resolve));
        button.click();
        await started;
        await new Promise((resolve) => setTimeout(resolve));
        const before = button.ariaBusy;
        stop();
        return [before, button.ariaBusy];
    }""")
    assert states == ["true", None]


def test_submission_that_does_not_happen_leaves_the_button_usable(page, presses):
    page.evaluate("form.note.required = true")
    page.click("[value=wait]")
    expect(page.locator(BUSY)).to_have_count(0)
    page.get_by_label("Note").fill("Valid")
    for target, name in (("form", "submit"), ("window", "beforeunload")):
        page.evaluate(f"{target}.addEventListener('{name}', (e) => e.preventDefault(), {{ once: true }})")
    page.click("[value=wait]")
    expect(page.locator(BUSY)).to_have_count(0)
    with page.expect_event("dialog") as prompt:
        page.evaluate("void setTimeout(() => document.querySelector('[value=wait]').click())")
    prompt.value.dismiss()
    expect(page.locator(BUSY)).to_have_count(0)
    press(page, "wait")
    assert presses == ["wait"]


def test_download_clears_the_errors_of_the_attempt_before(page):
    page.evaluate("""() => {
        form.toggleAttribute("data-clears-errors");
        form.insertAdjacentHTML("beforebegin", '<div class="note note-bad" role="alert">Problem</div>');
        form.insertAdjacentHTML("beforeend", '<div class="field-bad"><p class="error">No match</p></div>');
        form.note.ariaInvalid = "true";
    }""")
    errors = page.locator(".note-bad, .field-bad, .error, [aria-invalid]")
    expect(errors).to_have_count(4)
    press(page, "file")
    expect(errors).to_have_count(0)
