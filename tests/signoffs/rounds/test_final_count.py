"""A round closes early only on a certain result, and only an approval can be withdrawn afterwards."""

from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.signoffs.rounds.closing import close_round
from tests.support.queued_mail import list_mail
from tests.support.signoffs.rounds import MAJORITY_OF_ANSWERS, run_round_jobs

pytestmark = pytest.mark.both_databases


def test_round_cannot_close_while_share_of_answers_is_only_provisional(site):
    scenario = site.scenario
    scenario.open(MAJORITY_OF_ANSWERS, deadline=scenario.staff.at + timedelta(days=14))
    scenario.sign(0)
    with pytest.raises(Conflict, match="could change the result"):
        db.run(close_round, scenario.staff, round_id=scenario.round.id)
    assert run_round_jobs(scenario) == "open"
    assert not list_mail("signoffs/quorum_reached")
    assert "Quorum provisionally met" in site.get(scenario.staff, f"/rounds/{scenario.round.id}")
    assert scenario.carry(1).state == "carried"


@pytest.mark.parametrize("decision", [pytest.param("abstain", marks=pytest.mark.variation), "decline"])
def test_only_an_approval_can_be_withdrawn_from_a_carried_round(site, decision):
    scenario = site.scenario
    condition = {"kind": "share", "at_least": "1/2", "of": "roll", "by": "members"}
    scenario.open(
        {"abstentions": "ignored", "condition": condition}, deadline=scenario.staff.at + timedelta(days=14)
    )
    scenario.sign(1, decision, reason="No.")
    scenario.carry(*((0,) if decision == "abstain" else (0, 2)))
    scenario.countersign()
    with pytest.raises(Conflict, match="Only signatures can be withdrawn"):
        scenario.withdraw(1)
    assert scenario.now().countersigning.state == "complete"
    assert "/withdraw" not in site.get(site.member(1), f"/rounds/{scenario.round.id}/sign")
