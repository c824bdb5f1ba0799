"""A letter that signers without accounts have signed, and its follow-up."""

import pytest

from portal import db
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.service import load_revision
from tests.letters.register.issued import issue_letter
from tests.signoffs.requests.helpers import open_vote
from tests.signoffs.scenario import CONSENTS, start_of_minute
from tests.support.queued_mail import list_mail
from tests.support.scenario_snapshots import run_or_restore


@pytest.fixture
def issued(app, make_scenario):
    return run_or_restore(issue_letter, app, make_scenario(at=start_of_minute()))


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
