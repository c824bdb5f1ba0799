"""Fixtures for single sign-on tests."""

from collections.abc import Iterator

import pytest

from portal.identity import service as identity
from portal.identity.sso import discovery
from tests.identity.sso.mock_provider import Hostile, hostile
from tests.identity.sso.world import REACH, World


@pytest.fixture(scope="module")
def server() -> Iterator[Hostile]:
    with hostile() as provider:
        yield provider


@pytest.fixture
def setup() -> identity.Setup:
    return identity.Setup("http://localhost:8000", "k" * 40, REACH)


@pytest.fixture
def world(database, server, setup, monkeypatch) -> World:
    monkeypatch.setattr(discovery, "SECONDS", 0.5)
    return World(server, setup).fill()


@pytest.fixture
def lone_world(database, server, setup, monkeypatch) -> World:
    """Like `world`, but on SQLite only, for errors that do not depend on the database."""
    monkeypatch.setattr(discovery, "SECONDS", 0.5)
    return World(server, setup).fill()
