"""The application and the `Office` scenario."""

import pytest

from tests.identity.pages import small_app
from tests.support.scenarios.office import restore_office


@pytest.fixture
def app(tmp_path, sqlite_database):
    return small_app(tmp_path / "data")


@pytest.fixture
def office(app):
    return restore_office()


@pytest.fixture
def office_on_each_database(tmp_path, database):
    small_app(tmp_path / "data")
    return restore_office()
