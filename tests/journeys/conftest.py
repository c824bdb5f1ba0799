"""Fixtures for end-to-end journeys: a browser, and a portal that has only an association."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from tests.browser.site import Site, site
from tests.journeys.setup_steps import create_association
from tests.support.servers import launch_browser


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
    """Return the settings of the portal that the ``start`` fixture runs. A module may override this."""
    return {}
