"""A work on two lists is printed as each company signed it, and a withheld entry is never revealed."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.errors import Conflict, Forbidden
from portal.works.claims.emails import ask_claimants, notify_new_claims
from portal.works.claims.service import list_visible_claims, list_work_claims, settle_claims
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import WorkListing, WorkRow
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.scenarios.works_lists import run_as, submit

pytestmark = pytest.mark.scenario(now=True, stub_lists=False)


SONG = WorkRow("Paper Moon Waltz", identifiers=(parse_identifier("isrc", "JPZZ02600017"),))


def sign_with(scenario, member, row=SONG, **choices):
    submit(scenario, member, row)
    scenario.sign(member, consents=CONSENTS | choices)
    notify(scenario, member)


def notify(scenario, member):
    submission = scenario.submissions[scenario.member_ids[member]]
    notify_new_claims(scenario.staff, {"submission_id": submission.id})


def list_keys(scenario):
    return [
        claim.key for claim in db.read(list_work_claims, scenario.staff, campaign_id=scenario.campaign_id)
    ]


def ask(scenario, actor=None):
    return db.run(
        ask_claimants, actor or scenario.staff, campaign_id=scenario.campaign_id, keys=list_keys(scenario)
    )


@pytest.mark.variation
@pytest.mark.parametrize("layout", [8, 9])
def test_shared_identifier_removes_works_and_makes_tasks_only_in_an_earlier_round(
    lists_site, scenario, draft_record, monkeypatch, layout
):
    with monkeypatch.context() as patch:
        patch.setattr("portal.core.letter.layouts.CURRENT", layout)
        scenario.open()
    for member in (0, 1):
        sign_with(scenario, member)
    is_earlier = layout == 8
    status = lists_site.get(scenario.staff, f"/rounds/{scenario.round.id}")
    assert ("is on several members’ lists" in status) is ("/works/claims" in status) is is_earlier
    assert bool(run_as(scenario, 0, list_visible_claims)) is bool(list_mail("works/claimed")) is is_earlier
    before_closing = draft_record()[1]
    scenario.carry(2)
    assert len(before_closing) == len(draft_record()[1]) == (0 if is_earlier else 2)
    claims_page = lists_site.get(scenario.staff, f"/campaigns/{scenario.campaign_id}/works/claims")
    assert ("printed as signed" in claims_page) is not is_earlier


@pytest.mark.variation
@pytest.mark.parametrize(
    "choices",
    [
        None,
        {"naming": "unnamed"},
        {"listing": "addressee"},
        {"row": replace(SONG, consent=WorkListing.withheld)},
    ],
    ids=["unsigned", "unnamed", "list-restricted", "work-withheld"],
)
def test_entry_that_is_not_public_is_not_revealed_by_an_earlier_round_or_by_staff(
    scenario, monkeypatch, choices
):
    monkeypatch.setattr("portal.core.letter.layouts.CURRENT", 8)
    scenario.open()
    if choices:
        sign_with(scenario, 1, **choices)
    else:
        submit(scenario, 1, SONG)
    sign_with(scenario, 0)
    with pytest.raises(Conflict):
        ask(scenario)
    assert not run_as(scenario, 0, list_visible_claims)
    assert not list_mail("works/claimed")
    db.run(settle_claims, scenario.staff, campaign_id=scenario.campaign_id, reason="The credits.")
    assert not run_as(scenario, 0, list_visible_claims)


@pytest.mark.both_databases
def test_asked_companies_can_answer_and_do_not_notice_a_later_withheld_entry(
    lists_site, scenario, draft_record
):
    scenario.open()
    sign_with(scenario, 0)
    sign_with(scenario, 1, WorkRow(SONG.title))
    path = f"/campaigns/{scenario.campaign_id}/works/claims"
    with pytest.raises(Forbidden):
        ask(scenario, lists_site.member(0))
    lists_site.post(scenario.staff, f"{path}/settle", 409, page=path, do="ask")
    lists_site.post(scenario.staff, f"{path}/settle", page=path, do="ask", key=list_keys(scenario))
    assert len(list_mail("works/claimed")) == len(draft_record()[1]) == 2
    [claim] = run_as(scenario, 0, list_visible_claims)

    submit(scenario, 2, replace(SONG, consent=WorkListing.withheld))
    assert list_keys(scenario) != [claim.key]
    assert run_as(scenario, 0, list_visible_claims) == (claim,)
    for member in (0, 1):
        lists_site.post(lists_site.member(member), f"{path}/mark", page=path, do="joint", key=claim.key)
    assert [len(work.owners) for work in draft_record()[1]] == [2]
