"""Leaving a campaign after the vote: a pending approval must be withdrawn first, and past answers stay accessible."""

import html
import re

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict
from portal.signoffs import service as signoffs
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.signoffs.rounds.closing import close_due_rounds, close_round
from tests.support.scenarios.voting_site import SIGN, open_vote


def leave(scenario, member=0):
    actor = scenario.signatories[scenario.member_ids[member]]
    return db.run(signoffs.leave_campaign, actor, campaign_id=scenario.campaign_id).state


def test_member_cannot_leave_while_its_approval_backs_unnumbered_letter(scenario):
    scenario.open("1/3")
    scenario.sign(1, "decline", reason="No.")
    scenario.carry(0, 2)
    with pytest.raises(Conflict, match="Withdraw your signature before you stop"):
        leave(scenario)
    assert leave(scenario, 1) == "left"  # It declined.
    scenario.countersign()
    with pytest.raises(Conflict):
        leave(scenario)
    scenario.withdraw(0)
    assert leave(scenario) == "left"
    assert [signoff.member_id for signoff in scenario.freeze().signoffs] == [scenario.member_ids[2]]
    assert leave(scenario, 2) == "left"  # The numbered letter no longer changes.


@pytest.mark.variation
@pytest.mark.parametrize("outcome", ["refused", "superseded"])
def test_member_can_leave_after_letter_is_returned_or_superseded(scenario, outcome):
    scenario.open()
    scenario.carry()
    if outcome == "refused":
        db.run(
            return_letter_to_drafting,
            scenario.officers[0],
            round_id=scenario.round.id,
            reason="A wrong name.",
        )
    else:
        scenario.publish(change=lambda _code, text: text.replace("Service", "Newcomer"))
    assert leave(scenario) == "left"


def assert_links_work(site, signatory, *pages):
    """Assert that every local link on these pages works."""
    for page in pages:
        for href in set(re.findall(r'<a [^>]*?href="(/[^"#]*)"', site.get(signatory, page))):
            assert site.client(signatory).get(html.unescape(href)).status_code < 400, f"{page}: {href}"


@pytest.mark.integration
def test_campaign_page_directs_leaving_member_to_withdraw_first(site):
    round_id, signatory, home = open_vote(site), site.member(0), f"/campaigns/{site.scenario.campaign_id}"
    page = site.get(signatory, home)
    assert "To stop taking part, answer “Decline” and wait for signing to close." in page
    assert f'href="/rounds/{round_id}/sign"' in page
    for n in range(3):
        site.post(site.member(n), f"/rounds/{round_id}/sign", **SIGN)
    site.post(site.scenario.staff, f"/rounds/{round_id}/close", page=f"/rounds/{round_id}")
    page = site.get(signatory, home)
    assert "Withdraw your signature before you stop" in page
    assert f'href="/rounds/{round_id}/withdraw"' in page
    assert f'action="{home}/leave"' not in page
    error_page = site.post(signatory, f"{home}/leave", 409, page=home).text
    assert "Withdraw your signature before you stop" in error_page
    site.post(signatory, f"/rounds/{round_id}/withdraw")
    site.post(signatory, f"{home}/leave", page=home)


@pytest.mark.integration
def test_departed_member_keeps_text_answer_and_receipt_and_can_withdraw(site):
    scenario, round_id, signatory = site.scenario, open_vote(site), site.member(0)
    round_path, home = f"/rounds/{round_id}", f"/campaigns/{scenario.campaign_id}"
    receipt_path, *_ = [site.post(site.member(n), f"{round_path}/sign", **SIGN).location for n in range(3)]
    scenario.round = db.run(close_round, scenario.staff, round_id=round_id)
    scenario.countersign()
    scenario.freeze()
    site.post(signatory, f"{home}/leave", page=home)
    page = site.get(signatory, f"{round_path}/sign")
    assert "Example Motion Labs" in page
    assert "answer: </strong>Signed" in page
    assert f'href="{round_path}/withdraw"' in page
    assert f'href="/drafts/{scenario.letter_id}/current"' in site.get(signatory, "/")
    assert_links_work(
        site, signatory, f"{round_path}/sign", receipt_path, f"{round_path}/withdraw", "/", home
    )
    site.post(signatory, f"{round_path}/withdraw")
    assert "after the letter was given a reference number. The letter is unchanged" in site.get(
        signatory, f"{round_path}/sign"
    )


def test_member_leaving_a_paused_round_is_not_told_to_decline(scenario):
    close_due_rounds(system_actor(scenario.open(pause_at_deadline=True).deadline))
    with pytest.raises(Conflict, match="Answers are not being accepted"):
        leave(scenario)
