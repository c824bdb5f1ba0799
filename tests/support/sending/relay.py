"""A local mail server that can stop and start."""

import pytest

from tests.notifications.relay import Relay


@pytest.fixture
def relay():
    server = Relay()
    yield server
    server.stop()
