"""Fixtures for single sign-on tests."""

import pytest

from tests.support.sso.world import SsoWorld


@pytest.fixture
def world(database, mock_provider, sso_config) -> SsoWorld:
    return SsoWorld(mock_provider, sso_config).fill()


@pytest.fixture
def sqlite_world(database, mock_provider, sso_config) -> SsoWorld:
    """Like `world`, but on SQLite only, for errors that do not depend on the database."""
    return SsoWorld(mock_provider, sso_config).fill()
