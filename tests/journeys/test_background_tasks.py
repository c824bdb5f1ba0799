"""Long work in a browser: it is seen to advance, goes on without its page, and is told when it ends."""

import re
import sqlite3
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from portal.rehearsal import scenario
from tests.journeys.people import Person, open_user_browser
from tests.support.servers import RunningPortal, running_portal

pytestmark = pytest.mark.browser

ROWS = 100_000  # long enough on a fast machine that more than one count is seen
SECONDS = 120.0


@pytest.fixture(scope="module")
def portal(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningPortal]:
    """The demonstration; the list of the member who comes is a draft again."""
    with running_portal(tmp_path_factory.mktemp("long") / "portal", demo=True) as running:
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


def shota(browser: Browser, portal: RunningPortal, **more) -> Person:
    person = open_user_browser(
        browser, portal.url, email="shota@ginga-doga.example", password=scenario.PASSWORD, **more
    )
    person.signs_in()
    return person


def begins_to_upload(person: Person, works: Path) -> str:
    """The address of the page that shows how the reading goes."""
    person.opens("/campaigns")
    at = person.page.locator("main a[href^='/campaigns/']").first.get_attribute("href") or ""
    person.opens(f"/campaigns/{at.split('/')[2]}/works")
    person.page.locator("main input[type=file]").set_input_files(works)
    person.page.locator("main form[enctype] button[type=submit]").first.click()
    person.page.wait_for_url("**/work/*")
    return person.page.url


def counts_until_the_end(person: Person) -> list[int]:
    """The percentages that were on the screen, each once, in the order they came; nothing is clicked."""
    seen: list[int] = []
    until = time.monotonic() + SECONDS
    while person.page.locator("[data-progress]").count():
        assert time.monotonic() < until, person.reads()
        found = re.search(r"(\d+) %", person.reads())
        if found and (not seen or seen[-1] != int(found[1])):
            seen.append(int(found[1]))
        time.sleep(0.05)
    return seen


def test_it_advances_by_itself_and_leads_on(browser: Browser, portal: RunningPortal, works: Path):
    person = shota(browser, portal)
    begins_to_upload(person, works)
    loads: list[str] = []
    person.page.on("framenavigated", lambda frame: loads.append(frame.url))
    seen = counts_until_the_end(person)
    assert len(seen) >= 2, seen
    assert seen == sorted(seen)
    assert loads == []  # the page stayed where it was
    main = person.page.locator("main")
    expect(main).to_contain_text(f"{ROWS:,}")
    expect(person.page.locator(".work-link")).to_have_count(0)
    with person.page.expect_navigation():
        main.locator(".actions a.btn").first.click()
    assert person.page.url.endswith("/works/preview")
    assert person.complaints == []


@pytest.mark.soak
def test_the_page_is_closed_and_the_work_goes_on(browser: Browser, portal: RunningPortal, works: Path):
    person = shota(browser, portal)
    address = begins_to_upload(person, works)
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
    person.opens(address)
    with person.page.expect_navigation():
        person.page.locator("main .actions a.btn").first.click()
    person.page.locator("main form button[value=replace]").click()
    person.page.wait_for_url("**/work/*")
    counts_until_the_end(person)
    person.sees(f"{ROWS:,}")
    with person.page.expect_navigation():
        person.page.locator("main .actions a.btn").first.click()
    person.sees("霧の灯台守 第1話")
    assert person.complaints == []


@pytest.mark.soak
def test_without_script_one_looks_again(browser: Browser, portal: RunningPortal, works: Path):
    context = browser.new_context(java_script_enabled=False, locale="en")
    person = Person(
        context.new_page(), portal.url, email="shota@ginga-doga.example", password=scenario.PASSWORD
    )
    person.signs_in()
    begins_to_upload(person, works)
    seen, until = set(), time.monotonic() + SECONDS
    while person.page.locator("[data-progress]").count():
        assert time.monotonic() < until, person.reads()
        seen.add(re.search(r"(\d+) %", person.reads())[1])  # type: ignore[index]
        with person.page.expect_navigation():
            person.page.locator("main .actions a.btn").first.click()
        time.sleep(0.7)
    assert len(seen) >= 2
    with person.page.expect_navigation():
        person.page.locator("main .actions a.btn").first.click()
    assert person.page.url.endswith("/works/preview")
    context.close()
