"""The main pages and the style guide meet every browser rule in both languages. The soak checks all pages."""

from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter

import pytest
from playwright.sync_api import expect

from tests.browser.checks import PageChecks
from tests.browser.sample_pages import SAMPLE
from tests.browser.site import Site, site
from tests.browser.walk import WalkResult, open_walker
from tests.support.covered_controls import find_covered_controls

pytestmark = pytest.mark.browser

PAGES = (
    *SAMPLE,
    ("anonymous", "/styleguide"),
    ("sakura", "/account"),
    ("sakura", "/association/invite"),
    ("sakura", "/drafts/*/edit"),
)


@pytest.fixture(scope="module")
def portal(tmp_path_factory) -> Iterator[Site]:
    with site("in the vote", tmp_path_factory.mktemp("main-pages")) as running:
        yield running


@pytest.fixture(scope="module")
def walks(browser, portal) -> dict[str, WalkResult]:
    walks = {}
    for language in ("en", "ja"):
        result = walks[language] = WalkResult(portal.state)
        for name, pages in groupby(sorted(PAGES, key=itemgetter(0)), itemgetter(0)):
            with open_walker(browser, portal, result, portal.visitors[name], language) as walker:
                for _name, pattern in pages:
                    walker.visit(portal.path(pattern))
        assert result.statuses == {200}
    return walks


@pytest.mark.parametrize("language", ["en", "ja"])
def test_six_members_fit_on_a_laptop_with_no_address_broken(browser, portal, language) -> None:
    with portal.context(browser, portal.visitors["sakura"], language) as context:
        page = context.new_page()
        page.set_viewport_size({"width": 1280, "height": 800})
        page.goto(f"{portal.url}/members")
        expect(page.locator("tbody tr").nth(5)).to_be_in_viewport(ratio=1)
        line_counts = (
            page.locator("tbody")
            .get_by_text("@")
            .evaluate_all(
                "all => all.map(one => Math.round(one.offsetHeight / parseFloat(getComputedStyle(one).lineHeight)))"
            )
        )
        assert set(line_counts) == {1}


def test_nothing_covers_a_control_on_members_with_a_selection(browser, portal) -> None:
    with portal.context(browser, portal.visitors["sakura"], "en") as context:
        page = context.new_page()
        page.goto(f"{portal.url}/members")
        page.locator("main tbody [type=checkbox]").first.check()
        assert not find_covered_controls(page)


class TestMainPages(PageChecks):
    min_responses = len(PAGES)
