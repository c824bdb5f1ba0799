"""Issuing a letter ends a case's private outreach."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.models import Stage
from tests.support.installations import open_test_installation

pytestmark = pytest.mark.variation


def test_reserving_moves_to_the_letter_stage_and_the_move_may_be_repeated(database, make_scenario, tmp_path):
    scenario = make_scenario(2)
    staff, stage = scenario.staff, Stage.letter
    scenario.open("2")
    scenario.carry(0, 1)
    scenario.countersign()
    scenario.reserve(open_test_installation(tmp_path), staff)
    assert db.read(campaigns.get_campaign, staff, scenario.campaign_id).stage is stage
    assert db.run(campaigns.move_stage, staff, campaign_id=scenario.campaign_id, stage=stage).stage is stage
