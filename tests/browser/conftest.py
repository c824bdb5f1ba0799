"""What the tests of the pages share: a browser, and a walk through the portal in each of its states.

A browser is closed with its module: while it is open its driver runs an event loop in the thread of the tests, and
others (the seal's) could not run their own.
"""

from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from tests.browser.scenes import play_scenes
from tests.browser.site import STATES, site
from tests.browser.walk import Known, Seen, walk
from tests.support.programs import NPM_FOLDER, has_npm_packages, npm_packages
from tests.support.servers import headless


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with headless() as one:
        yield one


@pytest.fixture(scope="module")
def axe_source() -> str:
    return (npm_packages() / "axe-core" / "axe.min.js").read_text(encoding="utf-8")


@pytest.fixture(scope="class")
def routes() -> dict[str, str]:
    """The routes that answer a GET, by endpoint; filled by the walks."""
    return {}


@pytest.fixture(scope="class")
def walks(
    request: pytest.FixtureRequest,
    browser: Browser,
    routes: dict[str, str],
    tmp_path_factory: pytest.TempPathFactory,
) -> Mapping[str, Seen]:
    """Everything that was found out on a walk through the portal in the class's language, by its state. Takes minutes, once."""
    axe = (NPM_FOLDER / "axe-core" / "axe.min.js").read_text(encoding="utf-8") if has_npm_packages() else None
    found: dict[str, Seen] = {}
    known: Known = {}
    for state in STATES:
        folder: Path = tmp_path_factory.mktemp("walk")
        with site(state, folder) as one:
            routes.update(
                {
                    rule.endpoint: rule.rule
                    for rule in one.app.url_map.iter_rules()
                    if "GET" in (rule.methods or ())
                }
            )
            found[state] = walk(browser, one, request.cls.language, axe, known, play_scenes)
    return found
