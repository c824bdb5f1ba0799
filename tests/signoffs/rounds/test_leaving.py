"""Leaving a campaign after the vote: not behind one's own approval, and without losing what was answered."""

import html
import re

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.signoffs import service as signoffs
from tests.signoffs.views import test_voting
from tests.signoffs.views.test_voting import SIGN, open_vote

site = test_voting.site  # the fixture


def leave(stage, member=0):
    act = stage.signatories[stage.member_ids[member]]
    return db.run(signoffs.leave_campaign, act, campaign_id=stage.campaign_id).state


def test_nobody_leaves_behind_an_approval_with_which_the_letter_goes_out(stage):
    stage.open("1/3")
    stage.sign(1, "decline", reason="No.")
    stage.carry(0, 2)
    with pytest.raises(Conflict, match="Withdraw your approval before leaving"):
        leave(stage)
    assert leave(stage, 1) == "left"  # it is not behind the letter
    stage.countersign()
    with pytest.raises(Conflict):
        leave(stage)
    stage.withdraw(0)
    assert leave(stage) == "left"
    assert [one.member_id for one in stage.freeze().signoffs] == [stage.member_ids[2]]
    assert leave(stage, 2) == "left"  # the letter has its number: it stays as it is


@pytest.mark.parametrize("ends", ["refused", "passed over"])
def test_a_vote_that_leads_to_no_letter_keeps_nobody(lite, ends):
    lite.open()
    lite.carry()
    if ends == "refused":
        db.run(
            signoffs.return_letter_to_drafting,
            lite.officers[0],
            round_id=lite.round.id,
            reason="A wrong name.",
        )
    else:
        lite.publish(change=lambda _code, text: text.replace("Service", "Newcomer"))
    assert leave(lite) == "left"


def lead_somewhere(site, me, *pages):
    """Every link of these pages, but those that end the session, leads to a page."""
    for page in pages:
        for href in set(re.findall(r'<a [^>]*?href="(/[^"#]*)"', site.get(me, page))):
            assert site.client(me).get(html.unescape(href)).status_code < 400, f"{page}: {href}"


def test_the_campaigns_page_leads_from_leaving_to_withdrawing(site):
    round_id, me, home = open_vote(site), site.member(0), f"/campaigns/{site.stage.campaign_id}"
    page = site.get(me, home)
    assert "To leave the campaign, answer “Decline” and wait for the vote to end." in page
    assert f'href="/rounds/{round_id}/sign"' in page
    for n in range(3):
        site.post(site.member(n), f"/rounds/{round_id}/sign", **SIGN)
    site.post(site.stage.staff, f"/rounds/{round_id}/close", page=f"/rounds/{round_id}")
    page = site.get(me, home)
    assert "Withdraw your approval before leaving" in page
    assert f'href="/rounds/{round_id}/withdraw"' in page
    assert f'action="{home}/leave"' not in page
    refused = site.post(me, f"{home}/leave", 409, page=home).text
    assert "Withdraw your approval before leaving" in refused
    site.post(me, f"/rounds/{round_id}/withdraw")
    site.post(me, f"{home}/leave", page=home)


def test_who_has_left_keeps_the_text_its_answer_and_its_receipt_and_can_withdraw(site):
    stage, round_id, me = site.stage, open_vote(site), site.member(0)
    here, home = f"/rounds/{round_id}", f"/campaigns/{stage.campaign_id}"
    mine, *_ = [site.post(site.member(n), f"{here}/sign", **SIGN).location for n in range(3)]
    stage.round = db.run(signoffs.close_round, stage.staff, round_id=round_id)
    stage.countersign()
    stage.freeze()
    site.post(me, f"{home}/leave", page=home)
    page = site.get(me, f"{here}/sign")
    assert "Example Motion Labs" in page
    assert "answer: </strong>Approved" in page
    assert f'href="{here}/withdraw"' in page
    steps = site.get(me, f"{home}/steps")
    assert "Your company has answered." in steps
    assert f'href="{here}/sign"' in steps
    lead_somewhere(site, me, f"{here}/sign", mine, f"{here}/withdraw", f"{home}/steps", home)
    site.post(me, f"{here}/withdraw")
    assert "after the letter was given a reference number. The letter is unchanged" in site.get(
        me, f"{here}/sign"
    )
