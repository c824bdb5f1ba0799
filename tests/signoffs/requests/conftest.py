"""An open vote at Standard assurance, and the application with real step-up checks."""

from datetime import UTC, datetime

import pytest

from tests.signoffs.requests.helpers import open_vote
from tests.support.sessions import restore_step_up

_STARTED = datetime.now(UTC)


@pytest.fixture
def draft(app, make_scenario):
    restore_step_up(app)
    return make_scenario(at=_STARTED)


@pytest.fixture
def vote(draft):
    return open_vote(draft)
