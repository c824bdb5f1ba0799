"""Fixtures for monitoring tests: an installation at the newest migration, on either database."""

import pytest

from portal.letters.installation import Installation
from tests.support.databases import stamp_revision
from tests.support.installations import open_test_installation


@pytest.fixture
def installation(database, tmp_path) -> Installation:
    stamp_revision(database)
    return open_test_installation(tmp_path / "installation")
