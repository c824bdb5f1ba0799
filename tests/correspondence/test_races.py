"""Two presses at once, each held before its first write until the other has had time to read."""

from datetime import timedelta
from functools import partial

from portal.core.errors import Conflict
from portal.letters import embargo, supplements
from portal.letters import service as letters
from tests.letters.issuance.test_races import Meeting, together
from tests.signoffs.stage import AT


def at_once(*presses):
    with Meeting(len(presses)).held() as meeting:
        results = together(*presses)
    assert meeting.met == 0, "both had decided before either wrote"
    return results


def test_of_two_presses_after_the_letter_one_waits_for_the_other(issued):
    begin = partial(issued.does, supplements.start_supplement)
    assert len(set(at_once(begin, begin))) == 1
    correct = partial(issued.does, supplements.add_notice, kind="correction", text={"en": "A slip."})
    hold = partial(issued.does, embargo.set_embargo, until=AT + timedelta(hours=1))
    for presses in ((correct, correct), (hold, partial(issued.does, letters.publish_issue))):
        assert sum(isinstance(one, Conflict) for one in at_once(*presses)) == 1
