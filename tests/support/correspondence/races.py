"""Run two requests so that their writes overlap."""

from tests.support.scenarios.races import Meeting, together


def run_in_race(*calls):
    """Run *calls* concurrently, assert that they were serialized, and return their results or errors."""
    with Meeting(len(calls)).held() as meeting:
        results = together(*calls)
    assert meeting.met == 0, "both had decided before either wrote"
    return results
