"""A member's home page and its links, when invited, taking part, declined or left."""

import re

import pytest
import sqlalchemy as sa

from portal import db
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.html_checks import page, text_of
from tests.support.works.sample_lists import MIST, WorksScenario, make_works_scenario

pytestmark = pytest.mark.variation


def set_participation_state(scenario: WorksScenario, member_id: str, state: str) -> None:
    change = sa.text("UPDATE participation SET state = :state WHERE member_id = :member")
    db.run(lambda s, _a: s.execute(change, {"state": state, "member": member_id}) and None, scenario.staff)


def open_home(client):
    """Return the response and text of the page that the only row of Your letters opens."""
    response = client.get(re.search(r'class="letters-title" href="(.*?)"', client.get("/").text)[1])
    assert response.status_code == 200, response.text
    return response, text_of(page(response.text))


def test_invited_member_provides_works_without_joining_and_can_open_every_link(app):
    scenario = make_works_scenario()
    client = client_with_new_seat(app, scenario.asked)
    response, text = open_home(client)
    assert "Open works list" in text
    assert "Take part" not in text
    calendar = client.get("/calendar.ics")
    assert calendar.status_code == 200
    assert calendar.text.startswith("BEGIN:VCALENDAR")
    links = set(re.findall(r'href="(/campaigns/[^"#]*)"', response.text))
    assert f"/campaigns/{scenario.campaign_id}" in links
    for link in links:
        assert client.get(link, follow_redirects=True).status_code == 200, link
    url = f"/campaigns/{scenario.campaign_id}"
    assert "Open works list" in client.get("/").text
    scenario.fill(scenario.asked, MIST)
    after, _ = open_home(client)
    assert f"{url}/exhibits" not in links
    assert "Offer evidence" in client.get(f"{url}/exhibits").text
    for tab in ("works", "exhibits"):
        assert f'href="{url}/{tab}"' in after.text
        assert client.get(f"{url}/{tab}").status_code == 200


@pytest.mark.parametrize(
    ("state", "message"),
    [
        ("declined", "Rejoin"),
        ("left", "No longer taking part"),
    ],
)
def test_home_page_works_for_member_that_declined_or_left(app, state, message):
    scenario = make_works_scenario()
    set_participation_state(scenario, scenario.one.member_id, state)
    client = client_with_new_seat(app, scenario.one)
    response, text = open_home(client)
    assert message in text
    assert "Open works list" not in text + client.get("/").text
    assert client.get("/calendar.ics").status_code == 200
    for link in set(re.findall(r'href="(/campaigns/[^"#]*)"', response.text)):
        assert client.get(link, follow_redirects=True).status_code == 200, link
    assert client.get(f"/campaigns/{scenario.campaign_id}/exhibits").status_code == 404


def test_campaign_pages_return_404_to_uninvited_member(app):
    scenario = make_works_scenario()
    client = client_with_new_seat(app, scenario.stranger)
    assert "No letters yet." in client.get("/").text
    for suffix in ("", "/letter", "/letters", "/exhibits", "/works"):
        assert client.get(f"/campaigns/{scenario.campaign_id}{suffix}").status_code == 404, suffix


def test_participant_can_leave_from_campaign_page(app):
    scenario = make_works_scenario()
    client = client_with_new_seat(app, scenario.one)
    url = f"/campaigns/{scenario.campaign_id}"
    assert "Stop taking part" in client.get(url).text
    response = submit(client, f"{url}/leave", on=url, reason="Other plans.")
    assert response.status_code == 303
    after = client.get(url)
    assert "No longer taking part" in after.text
    assert "Stop taking part" not in after.text
