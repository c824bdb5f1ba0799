"""The "Collect works lists" setting, further recipients and cc."""

import pytest

from portal import db
from portal.api import exports
from portal.api.rest.schemas import Paging
from portal.api.v1 import campaigns as campaigns_api
from portal.api.v1 import works as works_api
from portal.campaigns import service
from portal.campaigns.recipients import get_recipient_lists
from portal.core.errors import Conflict, ValidationError
from portal.signoffs.rounds.closing import cancel_round
from portal.works.lists.service import open_list_for_editing
from tests.campaigns.own_letter import start_own_letter
from tests.support.app import client_with_new_seat
from tests.support.campaigns import create_actors
from tests.support.client import submit
from tests.support.scenario import build_scenario
from tests.support.scenarios.voting_site import check_before_sending

DETAILS = {"title": {"en": "Duty"}, "addressee": {"names": {"en": "Ministry"}}, "summary": {}}


def set_collects_works(scenario, value):
    return db.run(
        service.update_campaign,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        order_rule="gojuon",
        collects_works=value,
        **DETAILS,
    )


def test_collects_works_setting_is_locked_by_started_list_or_open_vote(database):
    scenario = build_scenario()
    member_id = scenario.member_ids[0]
    start_list = (open_list_for_editing, scenario.signatories[member_id], scenario.campaign_id, member_id)
    assert not set_collects_works(scenario, False).collects_works
    with pytest.raises(Conflict, match="are not collected"):
        db.run(*start_list)
    for operation in (works_api.list_submissions, works_api.list_claims):
        with pytest.raises(Conflict, match="are not collected"):
            db.read(operation, scenario.staff, scenario.campaign_id, Paging())
    assert not list(exports._iter_table_items(scenario.staff, "submissions", None)), (
        "exports skip the campaign"
    )
    scenario.open()
    with pytest.raises(ValidationError) as error:
        set_collects_works(scenario, True)
    assert "out for signature" in str(error.value.problems[0].message)
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Lists are needed.")
    set_collects_works(scenario, True)
    db.run(*start_list)
    with pytest.raises(ValidationError) as error:
        set_collects_works(scenario, False)
    assert "has started a list" in str(error.value.problems[0].message)
    assert not {"schedule", "recipients", "cc"} & {*scenario.open().frame, *scenario.round.frame["addressee"]}


@pytest.mark.variation
def test_settings_page_saves_recipients(app, sqlite_database):
    actor = create_actors().staff
    staff = client_with_new_seat(app, actor)
    fields = {"title_en": "Duty", "addressee_ja": "経済産業省", "order_rule": "gojuon"}

    values = campaigns_api.CampaignEntry(**DETAILS).values("gojuon")
    campaign = db.run(service.create_campaign, actor, **values)
    assert campaign.collects_works

    def post(**extra):
        assert submit(staff, f"/campaigns/{campaign.id}/edit", **fields, **extra).status_code == 303
        return db.read(service.get_campaign, actor, campaign.id)

    campaign = post(recipients=" A \r\n\r\nB", cc="C")
    assert not campaign.collects_works
    assert get_recipient_lists(campaign.addressee) == {"recipients": ["A", "B"], "cc": ["C"]}
    assert "cc" not in post(cc="").addressee


def test_unprintable_or_oversized_recipient_lists_are_rejected(sqlite_database):
    actor = create_actors().staff
    for key, lines, message in (
        ("cc", ["Minister \U00020000"], "U+20000"),
        ("cc", ["x" * 201], "no more than 200 characters"),
    ):
        with pytest.raises(ValidationError) as error:
            db.run(
                service.create_campaign, actor, **DETAILS | {"addressee": DETAILS["addressee"] | {key: lines}}
            )
        (problem,) = error.value.problems
        assert problem.where == key
        assert message in str(problem.message)


def test_member_among_recipients_is_reported_before_vote(sqlite_database):
    scenario = build_scenario()
    start_own_letter(scenario, "de", {"names": {"en": "Ministry"}, "cc": ["Company 1, Inc."]})
    assert "Company 1, Inc." in next(
        str(item.located_message) for item in check_before_sending(scenario) if item.fix == "addressee"
    )
