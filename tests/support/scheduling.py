"""A pytest plugin that divides the tests between workers."""

import pytest
from xdist.scheduler import LoadFileScheduling

from portal.config.settings import ROOT

SLOW_FILES = (
    "walk/test_options.py",
    "browser/test_every_page.py",
    "browser/test_every_page_in_japanese.py",
    "application/test_routes.py",
    "journeys/test_main_path.py",
    "application/access/test_responses.py",
    "walk/test_readers.py",
    "walk/test_walk.py",
    "application/access/test_code_session.py",
    "deploy/test_wheel.py",
    "rehearsal/test_runner.py",
    "journeys/test_realistic_letter.py",
    "journeys/test_sign_on.py",
    "journeys/test_three_letters.py",
    "browser/test_main_pages.py",
    "journeys/test_company_people.py",
    "journeys/test_first_week.py",
    "journeys/test_campaign_in_browser.py",
    "journeys/test_campaign_over_http.py",
    "upgrade/test_installation.py",
)
"""The longest files of each tier. They start first, so that no worker is left waiting for them at the end."""


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Start the longest files first."""
    rank = {str(ROOT / "tests" / name): number for number, name in enumerate(SLOW_FILES)}
    items.sort(key=lambda item: rank.get(str(item.path), len(SLOW_FILES)))


class _ByFile(LoadFileScheduling):
    """An xdist scheduler that groups tests by file, and keeps all tests that crawl the demo together."""

    def _split_scope(self, nodeid: str) -> str:
        file = super()._split_scope(nodeid)
        return "tests/application" if file.startswith("tests/application/test_") else file


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log) -> LoadFileScheduling | None:
    return _ByFile(config, log) if config.getvalue("dist") == "loadfile" else None
