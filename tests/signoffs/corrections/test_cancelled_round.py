"""A round that ended during a correction's objection period."""

import pytest

from portal import db
from portal.signoffs.rounds.closing import close_round_if_due
from tests.support.app import client_of
from tests.support.scenarios.corrections import amend


@pytest.mark.integration
def test_replaced_round_shows_the_signatures_that_awaited_objections(app, make_scenario):
    scenario = make_scenario(3)
    view = scenario.open()
    scenario.sign(0)
    amend(scenario)
    scenario.publish(change=lambda _language, text: f"{text}\n\nOne more paragraph.")
    db.run(close_round_if_due, scenario.staff, view.id)
    for path in (f"/rounds/{view.id}", f"/drafts/{view.letter_id}/rounds"):
        page = client_of(app, scenario.staff).get(path).text
        assert "1 of 3 signed" in page
        assert "Still needed" not in page
        assert "counts after" not in page
