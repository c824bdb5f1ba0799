"""Fixtures for browser tests: a browser, and a walk through the portal in each of its states.

The browser is module-scoped. While it is open, Playwright runs an event loop in the test thread, which would
stop the sealing code from running its own.
"""

from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from tests.application.demo_site import STATES
from tests.browser.scenes import play_scenes
from tests.browser.site import site
from tests.browser.walk import CheckedStructures, WalkResult, walk
from tests.support.servers import launch_browser


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with launch_browser() as instance:
        yield instance


@pytest.fixture(scope="class")
def routes() -> dict[str, str]:
    """Return the GET routes by endpoint. The `walks` fixture fills them in."""
    return {}


@pytest.fixture(scope="class")
def walks(
    request: pytest.FixtureRequest,
    browser: Browser,
    routes: dict[str, str],
    tmp_path_factory: pytest.TempPathFactory,
) -> Mapping[str, WalkResult]:
    """Walk through the portal in the class's language and return the results by state. Takes minutes."""
    results: dict[str, WalkResult] = {}
    checked: CheckedStructures = {}
    for state in STATES:
        folder: Path = tmp_path_factory.mktemp("walk")
        with site(state, folder) as portal:
            routes.update(
                {
                    rule.endpoint: rule.rule
                    for rule in portal.app.url_map.iter_rules()
                    if "GET" in (rule.methods or ())
                }
            )
            results[state] = walk(browser, portal, request.cls.language, checked, play_scenes)
    return results
