"""A case's signatories and their total are the same on every page and in every text."""

from portal import db
from portal.correspondence.signatories import list_signatory_members, list_signatory_supporters


def test_case_signatories_follow_supplements_and_withdrawals(issued):
    scenario = issued.scenario
    scenario.withdraw(2)
    issued.supporters = ("Tide Guild",)
    issued.issue_supplement(3, 4)
    scenario.withdraw(3)
    members = db.fetch(list_signatory_members, scenario.campaign_id)
    assert sorted(map(scenario.member_ids.index, members)) == [0, 1, 4]
    (supporter,) = db.fetch(list_signatory_supporters, scenario.campaign_id)
    assert supporter not in scenario.member_ids
