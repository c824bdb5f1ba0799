"""A letter that signers without accounts have signed, and its follow-up."""

import pytest

from portal import db
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.service import load_revision
from tests.support.letters.issued import issue_letter
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.scenario_snapshots import run_or_restore
from tests.support.signoffs.requests import open_vote


@pytest.fixture
def issued_by_link(app, make_scenario):
    return run_or_restore(issue_letter, app, make_scenario(now=True))


def list_recipients(template):
    return sorted(recipient for recipient, _ in list_mail(template))


def sign_follow_up(issued, naming, at=None, member=0):
    scenario = issued.scenario
    text = db.fetch(load_revision, scenario.round.revision_id).document
    scenario.letter_id = db.run(
        create_follow_up_letter, scenario.staff, letter_id=scenario.letter_id, text=text
    ).id
    scenario.publish("Follow-up", lambda _code, text: text)
    open_vote(scenario)
    scenario.sign(member, at=at, consents=CONSENTS | {"naming": naming})
