"""Fixtures for end-to-end journeys: a browser, portals, and the audit that ends each test."""

from collections.abc import Generator, Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from tests.browser.site import Site, site
from tests.journeys.auditing import audit_journey
from tests.journeys.journey import Journey
from tests.support.audit.wishes import Wishes
from tests.support.factories import create_association
from tests.support.servers import RunningPortal, launch_browser, running_portal


@pytest.fixture(autouse=True)
def wishes() -> Wishes:
    """Return the record of what the test's users choose. The audit fails on a name that it does not allow."""
    return Wishes()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Function) -> Generator[None]:
    """Audit the portal of every test in this folder, while its fixtures are still running."""
    started_at = datetime.now(UTC)
    yield
    audit_journey(item.funcargs.values(), item.funcargs["wishes"], started_at)


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """Yield a module-scoped browser; tests/browser/conftest.py explains the scope."""
    with launch_browser() as instance:
        yield instance


@pytest.fixture
def portal(tmp_path: Path) -> Iterator[Site]:
    """Yield a running portal that has an association and nothing else."""
    (tmp_path / "portal").mkdir()
    with site("empty", tmp_path / "portal") as running:
        create_association()
        yield running


@pytest.fixture
def portal_env() -> dict[str, str]:
    """Return the settings of `empty_portal`. A module may override this."""
    return {}


@pytest.fixture
def empty_portal(tmp_path: Path, portal_env: dict[str, str]) -> Iterator[RunningPortal]:
    with running_portal(tmp_path / "portal", fast=True, **portal_env) as running:
        yield running


@pytest.fixture
def start_journey(browser, tmp_path, empty_portal, wishes):
    """Yield a function that starts a journey. Afterwards, assert that no user met a problem."""
    journeys = []

    def start(language="en", *, plain=False):
        journeys.append(Journey(browser, empty_portal, tmp_path, language, wishes, plain=plain))
        return journeys[-1]

    yield start
    assert [problem for journey in journeys for user in journey.users for problem in user.problems] == []
