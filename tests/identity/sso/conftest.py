"""Fixtures for single sign-on tests."""

import pytest

from tests.support.sso.world import SsoWorld


@pytest.fixture
def world(database, mock_provider, sso_config) -> SsoWorld:
    return SsoWorld(mock_provider, sso_config).fill()
