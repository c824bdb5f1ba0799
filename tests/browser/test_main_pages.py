"""The main pages and the style guide meet every browser rule in both languages. The soak checks all pages."""

import pytest

from tests.browser.checks import PageChecks
from tests.browser.site import site
from tests.browser.test_rendering import SAMPLE
from tests.browser.walk import WalkResult, open_walker

pytestmark = pytest.mark.browser

PAGES = (
    *SAMPLE,
    ("anonymous", "/styleguide"),
    ("sakura", "/account"),
    ("sakura", "/association/invite"),
    ("sakura", "/drafts/*/edit"),
)


@pytest.fixture(scope="module")
def walks(browser, axe_source, tmp_path_factory) -> dict[str, WalkResult]:
    walks = {}
    with site("in the vote", tmp_path_factory.mktemp("main-pages")) as portal:
        for language in ("en", "ja"):
            result = walks[language] = WalkResult(portal.state)
            for name, pattern in PAGES:
                with open_walker(
                    browser, portal, result, portal.visitors[name], language, axe_source
                ) as walker:
                    walker.visit(portal.path(pattern))
            assert result.statuses == {200}
    return walks


class TestMainPages(PageChecks):
    min_responses = len(PAGES)
