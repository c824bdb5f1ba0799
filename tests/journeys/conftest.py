"""What the journeys share: a browser, and a portal in which nothing but an association is."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from tests.browser.site import Site, site
from tests.journeys.stage import an_association
from tests.support.servers import headless


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """Closed with its module, as in tests/browser."""
    with headless() as one:
        yield one


@pytest.fixture
def portal(tmp_path: Path) -> Iterator[Site]:
    """A portal with an association in it, and nothing else."""
    (tmp_path / "portal").mkdir()
    with site("empty", tmp_path / "portal") as one:
        an_association()
        yield one
