"""Fixtures for the commands' tests."""

import pytest

from portal import db


@pytest.fixture
def close_database():
    yield
    if db.engines._current is not None:
        db.get_database().dispose()
        db.set_database(None)
