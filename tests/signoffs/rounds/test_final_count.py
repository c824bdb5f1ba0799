"""A round closes early only on a certain result, and only an approval can be withdrawn afterwards."""

from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.signoffs import service as signoffs
from tests.signoffs.rounds.test_progress import MAJORITY_OF_ANSWERS, list_mail, run_worker
from tests.signoffs.views import test_voting

pytestmark = pytest.mark.both_databases

site = test_voting.site  # the fixture


def test_round_cannot_close_while_share_of_answers_is_only_provisional(site):
    stage = site.stage
    stage.open(MAJORITY_OF_ANSWERS, deadline=stage.staff.at + timedelta(days=14))
    stage.sign(0)
    with pytest.raises(Conflict, match="could change the result"):
        db.run(signoffs.close_round, stage.staff, round_id=stage.round.id)
    assert run_worker(stage) == "open"
    assert not list_mail("signoffs/quorum_reached")
    for path in (f"/rounds/{stage.round.id}", f"/campaigns/{stage.campaign_id}/board"):
        assert "Quorum provisionally met" in site.get(stage.staff, path)
    assert stage.carry(1).state == "carried"


@pytest.mark.parametrize("decision", ["abstain", "decline"])
def test_only_an_approval_can_be_withdrawn_from_a_carried_round(site, decision):
    stage = site.stage
    condition = {"kind": "share", "at_least": "1/2", "of": "roll", "by": "members"}
    stage.open(
        {"abstentions": "ignored", "condition": condition}, deadline=stage.staff.at + timedelta(days=14)
    )
    stage.sign(1, decision, reason="No.")
    stage.carry(*((0,) if decision == "abstain" else (0, 2)))
    stage.countersign()
    with pytest.raises(Conflict, match="Only approvals can be withdrawn"):
        stage.withdraw(1)
    assert stage.now().countersigning.state == "complete"
    assert "/withdraw" not in site.get(site.member(1), f"/rounds/{stage.round.id}/sign")
