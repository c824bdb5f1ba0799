"""What a company and the officer are told when a signature no longer applies as it was given."""

import pytest

from portal import db
from portal.signoffs.answers.later_naming import limit_naming
from tests.support.disclosure import Campaign
from tests.support.queued_mail import list_message_rows
from tests.support.scenario import CONSENTS
from tests.support.scenarios.corrections import amend

pytestmark = pytest.mark.variation


@pytest.mark.parametrize("was_told", [True, False])
def test_officer_is_asked_about_an_exhibit_only_if_its_owner_narrowed_without_being_told(app, was_told):
    case = Campaign(app)
    case.list_works(1, "Starfall Odyssey")
    case.add_exhibit("Capture", work="Starfall Odyssey")
    case.open("1")
    scenario = case.scenario
    scenario.sign(0)
    scenario.sign(1)
    signer = scenario.signatories[scenario.member_ids[1]]
    db.run(limit_naming, signer, round_id=scenario.round.id, naming="unnamed", was_told=was_told)
    assert bool(case.list_questions()) is not was_told


def test_company_that_signed_only_before_a_correction_hears_that_the_letter_went_without_it(app):
    case = Campaign(app)
    case.open("1")
    case.scenario.sign(1, consents=CONSENTS | {"corrections": False})
    amend(case.scenario)
    case.scenario.sign(0)
    case.issue()
    told = [row.context for row in list_message_rows() if row.context.get("is_left_out")]
    assert len({context["member"]["en"] for context in told}) == 1
    assert all(context["is_withheld"] for context in told)
