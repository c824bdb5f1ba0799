"""Fixtures for monitoring tests: an installation at the newest migration, on either database."""

import pytest

from tests.support.databases import stamp_revision


@pytest.fixture
def installation(database, installation):
    stamp_revision(database)
    return installation
