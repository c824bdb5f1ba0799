"""What a signer has entered survives a visit to another page, without JavaScript."""

import io
import random

import pytest

from portal import db
from portal.signoffs.rounds.closing import cancel_round
from tests.signoffs.views.browsing import open_link, sign
from tests.support.scenario import create_test_campaign
from tests.support.scenarios import voting_site
from tests.support.scenarios.link_signer import (
    expire_sessions,
    get_answer,
    read_secrets,
    request_signer,
    start_session,
)

TYPED = {"title": "Director", "naming": "unnamed", "listing": "withheld", "corrections": None}


@pytest.fixture
def link(site, round_id):
    request_signer(site, round_id)
    return open_link(site)


def read_input(page):
    return {name: page.value(name) for name in TYPED}


def press_primary(page, **typed):
    return page.press(page.html.xpath("//main//button[@class='btn']")[0].text_content().strip(), **typed)


@pytest.mark.integration
def test_input_survives_upload_and_is_discarded_once_sent(site, round_id, link):
    page = link.press("Upload your works list", **TYPED).press("Send a new code").enter_code("Continue")
    page = press_primary(page, file=(io.BytesIO(b"Title\nMoon"), "works.csv"))
    page = page.press("Submit this list")
    assert read_input(page) == TYPED
    page.press("Approve and sign", naming="addressee")
    assert get_answer(site, round_id).works == 1
    assert page.open(page.path).value("naming") == "addressee"


@pytest.mark.integration
def test_input_survives_each_detour_of_a_session_and_a_new_code(site, round_id, link):
    page = start_session(link)
    for label in ("Upload your works list", "Comment on the letter", "Ask someone else to sign"):
        other = page.press(label, **(typed := TYPED | {"title": label}))
        assert (other.status, other.path == page.path) == (200, False)
        assert read_input(page.open(page.path)) == typed
    expire_sessions()
    page.open(other.path).press("Send a new code").enter_code("Continue")
    assert read_input(page.open(page.path)) == typed
    assert get_answer(site, round_id) is None


@pytest.mark.integration
def test_input_survives_change_of_language_and_is_not_sent(site, round_id, link):
    page = link.switch_language("日本語", **TYPED)
    assert (page.html.get("lang"), read_input(page)) == ("ja", TYPED)
    page.html.find(".//header").drop_tree()  # Its button has the same label as the letter's.
    page = page.switch_language("English")
    assert (page.html.xpath("//article/@lang"), read_input(page)) == (["en"], TYPED)
    assert not read_secrets("signoffs/code")
    page = start_session(page.switch_language("English")).switch_language("日本語", title="Chair")
    assert (page.value("title"), get_answer(site, round_id)) == ("Chair", None)


@pytest.mark.integration
def test_detour_does_not_widen_earlier_choice(site, link):
    sign(link, **TYPED)
    assert read_input(start_session(open_link(site))) == TYPED
    page = open_link(site).press("View your company’s answer", naming="public").enter_code("Continue")
    assert "chose differently last time" in page.press("Approve and sign").text


@pytest.mark.variation
@pytest.mark.parametrize(("naming", "listing"), [("unnamed", "withheld"), ("addressee", "addressee")])
def test_detour_does_not_let_a_restricted_list_follow_a_wider_name(site, round_id, link, naming, listing):
    sign(link, title="Director", naming=naming, listing=listing)
    empty = {"reason": "", "reservation": ""}  # As a browser sends them, without a line break.
    page = open_link(site).press("View your company’s answer", naming=naming, **empty).enter_code("Continue")
    page = page.press("Approve and sign", naming="public")
    assert "chose differently last time" in page.text
    assert page.value("listing") == listing


@pytest.mark.variation
@pytest.mark.parametrize("detour", ["Comment on the letter", "Ask someone else to sign"])
def test_long_list_survives_a_detour(link, detour):
    text = "\n".join(map(chr, random.Random(0).sample(range(0x4E00, 0x9FA0), 2_000)))
    assert link.press(detour, works_titles=text).enter_code("Continue").status == 200
    assert link.open(link.path).value("works_titles").strip() == text


@pytest.mark.integration
def test_input_survives_leaving_the_confirmation_page(site, round_id, link):
    sign(link, title="Chair", naming="unnamed")
    page = open_link(site).press("Approve and sign", **TYPED | {"naming": "public"})
    page = page.enter_code("Confirm and sign")
    assert "chose differently last time" in page.text
    assert read_input(page.open(f"/rounds/{round_id}/sign")) == TYPED


def send_second_letter(site):
    scenario = site.scenario
    scenario.campaign_id, scenario.letter_id = db.run(
        create_test_campaign, scenario.staff, member_ids=scenario.member_ids
    )
    scenario.publish()
    request_signer(site, round_id := voting_site.open_vote(site, requests=False))
    return round_id


def test_input_survives_answering_another_letter(site, link):
    link.press("Upload your works list", **TYPED).enter_code("Continue")
    second_id = send_second_letter(site)
    second = open_link(site, beside=link)
    second.press("Comment on the letter", title="Chair", naming="public")
    second.open(second.path).press("Approve and sign")
    assert get_answer(site, second_id)
    assert read_input(link.open(link.path)) == TYPED


@pytest.mark.variation
def test_code_on_an_old_link_points_to_the_waiting_letter_without_opening_it(site, round_id, link):
    db.run(cancel_round, site.scenario.staff, round_id=round_id, reason="No longer needed.")
    second_id = send_second_letter(site)
    assert "Another letter is waiting" not in link.open(link.path).text
    assert "Looking for a newer letter?" in link.open(link.path).text
    assert "Another letter is waiting" in start_session(link).text
    assert link.open(f"/rounds/{second_id}/sign").path == "/sign-in"
