"""Background tasks in a browser: showing progress, continuing after the page closes, and notifying the user."""

import re
import sqlite3
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from portal.rehearsal import scenario
from tests.journeys.people import Person, open_user_browser
from tests.support.servers import RunningPortal, running_portal

pytestmark = [pytest.mark.soak, pytest.mark.browser]

ROWS = 100_000  # enough to show more than one percentage on a fast machine
SECONDS = 120.0


@pytest.fixture(scope="module")
def portal(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningPortal]:
    """Yield the demo, with the works lists reset to draft."""
    with running_portal(tmp_path_factory.mktemp("long") / "portal", demo=True, fast=True) as running:
        with sqlite3.connect(running.data / "rensho.db", timeout=20) as database:
            database.execute("UPDATE works_list SET state = 'draft'")
        yield running


@pytest.fixture
def works(tmp_path: Path) -> Path:
    path = tmp_path / "作品リスト.csv"
    rows = (
        f"T-{n},霧の灯台守 第{n}話,Keeper of the Misty Light {n},テレビ,{1990 + n % 35}" for n in range(ROWS)
    )
    path.write_text("\n".join(["自社コード,題名,英題,種別,年", *rows]), "utf-8")
    return path


def sign_in_member(browser: Browser, portal: RunningPortal, **options) -> Person:
    person = open_user_browser(
        browser, portal.url, email="shota@ginga-doga.example", password=scenario.PASSWORD, **options
    )
    person.signs_in()
    return person


def start_upload(person: Person, portal: RunningPortal, works: Path) -> str:
    """Start the upload and return the URL of its progress page."""
    with closing(sqlite3.connect(portal.data / "rensho.db", timeout=20)) as database:
        (campaign_id,) = database.execute(
            "SELECT campaign_id FROM works_list EXCEPT SELECT campaign_id FROM letter_issue"
        ).fetchone()
    person.opens(f"/campaigns/{campaign_id}/works")
    person.page.locator("main input[type=file]").set_input_files(works)
    person.page.locator("main form[enctype] button[type=submit]").first.click()
    person.page.wait_for_url("**/work/*")
    return person.page.url


def watch_progress(person: Person) -> list[int]:
    """Wait for the task without clicking, and return the distinct percentages shown, in order."""
    percentages: list[int] = []
    until = time.monotonic() + SECONDS
    while person.page.locator("[data-progress]").count():
        assert time.monotonic() < until, person.reads()
        match = re.search(r"(\d+) %", person.reads())
        if match and (not percentages or percentages[-1] != int(match[1])):
            percentages.append(int(match[1]))
        person.page.clock.run_for(10_000)  # Poll at once, however quickly the task finishes.
        time.sleep(0.1)
    return percentages


def test_upload_progress_updates_without_reload_and_links_to_preview(
    browser: Browser, portal: RunningPortal, works: Path
):
    person = sign_in_member(browser, portal)
    person.page.clock.install()
    start_upload(person, portal, works)
    loads: list[str] = []
    person.page.on("framenavigated", lambda frame: loads.append(frame.url))
    percentages = watch_progress(person)
    assert len(percentages) >= 2, percentages
    assert percentages == sorted(percentages)
    assert loads == []  # no navigation occurred
    main = person.page.locator("main")
    expect(main).to_contain_text(f"{ROWS:,}")
    expect(person.page.locator(".work-link")).to_have_count(0)
    with person.page.expect_navigation():
        main.locator(".actions a.btn").first.click()
    assert person.page.url.endswith("/works/preview")
    assert person.browser_errors == []


def test_background_task_continues_after_page_closes_and_notifies_once(
    browser: Browser, portal: RunningPortal, works: Path
):
    person = sign_in_member(browser, portal)
    task_url = start_upload(person, portal, works)
    person.page.close()
    person.page = person.page.context.new_page()
    person.opens("/account")
    expect(person.page.locator(".work-link")).to_be_visible()
    until = time.monotonic() + SECONDS
    while person.page.locator(".work-link").count():
        assert time.monotonic() < until
        time.sleep(0.5)
        person.opens("/account")
    person.sees(f"{ROWS:,}")  # the notice, on the next page that was opened
    person.opens("/account")
    assert f"{ROWS:,}" not in person.reads()
    person.opens(task_url)
    with person.page.expect_navigation():
        person.page.locator("main .actions a.btn").first.click()
    person.page.locator("main form button[value=replace]").click()
    person.page.wait_for_url("**/work/*")
    watch_progress(person)
    person.sees(f"{ROWS:,}")
    with person.page.expect_navigation():
        person.page.locator("main .actions a.btn").first.click()
    person.sees("霧の灯台守 第1話")
    assert person.browser_errors == []


def test_task_progress_can_be_refreshed_without_javascript(
    browser: Browser, portal: RunningPortal, works: Path
):
    context = browser.new_context(java_script_enabled=False, locale="en")
    person = Person(
        context.new_page(), portal.url, email="shota@ginga-doga.example", password=scenario.PASSWORD
    )
    person.signs_in()
    start_upload(person, portal, works)
    percentages, until = set(), time.monotonic() + SECONDS
    while person.page.locator("[data-progress]").count():
        assert time.monotonic() < until, person.reads()
        percentages.add(re.search(r"(\d+) %", person.reads())[1])  # type: ignore[index]
        with person.page.expect_navigation():
            person.page.locator("main .actions a.btn").first.click()
        time.sleep(0.7)
    assert len(percentages) >= 2
    with person.page.expect_navigation():
        person.page.locator("main .actions a.btn").first.click()
    assert person.page.url.endswith("/works/preview")
    context.close()
