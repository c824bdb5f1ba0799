"""Two concurrent requests, each paused before its first write so that the other has time to read."""

from datetime import timedelta
from functools import partial

import pytest

from portal.core.errors import Conflict
from portal.letters import embargo, supplements
from portal.letters import service as letters
from tests.support.races import run_in_race
from tests.support.scenario import AT

pytestmark = pytest.mark.both_databases


@pytest.mark.integration
def test_concurrent_supplement_notice_and_publish_requests_are_serialized(issued):
    start_supplement = partial(issued.run, supplements.start_supplement)
    assert len(set(run_in_race(start_supplement, start_supplement))) == 1
    correct = partial(issued.run, supplements.add_notice, kind="correction", text={"en": "A slip."})
    set_embargo = partial(issued.run, embargo.set_embargo, until=AT + timedelta(hours=1))
    for calls in ((correct, correct), (set_embargo, partial(issued.run, letters.publish_issue))):
        assert sum(isinstance(result, Conflict) for result in run_in_race(*calls)) == 1
