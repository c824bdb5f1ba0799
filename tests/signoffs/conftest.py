"""Fixtures that build a campaign ready for a vote, with stubbed works submissions.

The three queries for a company's latest works submission read ``scenario.submissions``, so they do not see a
list that a test stores in the database.
"""

import pytest

from portal.works.dto import SubmissionView
from portal.works.submissions import latest
from portal.works.submissions.latest import (
    get_latest_submission,
    get_latest_submissions,
    get_latest_submissions_for,
)
from portal.works.submissions.summary import has_changed_since
from tests.signoffs.scenario import build_scenario
from tests.support.stubs import replace_function


@pytest.fixture
def make_scenario(monkeypatch, assurance):
    """Return a factory that builds a `SignoffScenario` in the current database."""

    def make(count=3, **kw):
        scenario = build_scenario(count, assurance=assurance, **kw)

        def get_latest(_session, _campaign_id, member_id):
            return scenario.submissions.get(member_id)

        def list_latest(session, campaign_id, member_ids=None):
            ids = scenario.submissions if member_ids is None else member_ids
            found = {id_: latest.get_latest_submission(session, campaign_id, id_) for id_ in ids}
            return {id_: submission for id_, submission in found.items() if submission}

        def has_changed(session, submission, at):
            return isinstance(submission, SubmissionView) and has_changed_since(session, submission, at)

        for query, stub in (
            (get_latest_submission, get_latest),
            (get_latest_submissions, list_latest),
            (get_latest_submissions_for, list_latest),
            (has_changed_since, has_changed),
        ):
            replace_function(monkeypatch, query, stub, outside="portal.works.")
        return scenario

    return make


@pytest.fixture
def scenario(database, make_scenario):
    """Build a scenario with three members, two officers and revision 1."""
    return make_scenario()
