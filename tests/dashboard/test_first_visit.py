"""A member's home and every page it leads to: just asked, taking part, having said no, having left."""

import re

import pytest
import sqlalchemy as sa

from portal import db
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, submit
from tests.works.sample_lists import WorksScenario, make_works_scenario


def become(stage: WorksScenario, member_id: str, state: str) -> None:
    change = sa.text("UPDATE participation SET state = :state WHERE member_id = :member")
    db.run(lambda s, _a: s.execute(change, {"state": state, "member": member_id}) and None, stage.staff)


def visit(client):
    """The home (a redirect to the only campaign's steps), and what it says."""
    answer = client.get("/", follow_redirects=True)
    assert answer.status_code == 200, answer.text
    return answer, text_of(page(answer.text))


def test_an_invited_member_sees_its_steps_and_can_go_everywhere_they_lead(app):
    stage = make_works_scenario()
    client = client_with_new_seat(app, stage.asked)
    answer, text = visit(client)
    (steps,) = re.findall(r'<ol class="tasks">(.*?)</ol>', answer.text, re.DOTALL)
    assert steps.index("Decide whether to take part") < steps.index("Upload your works list")
    assert steps.count("To do") == 1
    assert "Only members taking part can read the draft." in text
    calendar = client.get("/calendar.ics")
    assert calendar.status_code == 200
    assert calendar.text.startswith("BEGIN:VCALENDAR")
    links = set(re.findall(r'href="(/campaigns/[^"#]*)"', answer.text))
    assert f"/campaigns/{stage.campaign_id}" in links
    for link in (*links, "/campaigns"):
        assert client.get(link).status_code == 200, link
    home = f"/campaigns/{stage.campaign_id}"
    assert submit(client, f"{home}/answer", on=home, answer="join").status_code == 303
    after, _ = visit(client)
    assert f"{home}/exhibits" in after.text
    assert client.get(f"{home}/exhibits").status_code == 200


@pytest.mark.parametrize(
    ("state", "says"),
    [
        ("declined", "Your company has declined the invitation but can still take part."),
        ("left", "Your company has left this campaign."),
    ],
)
def test_who_said_no_or_left_still_has_a_home(app, state, says):
    stage = make_works_scenario()
    become(stage, stage.one.member_id, state)
    client = client_with_new_seat(app, stage.one)
    answer, text = visit(client)
    assert says in text
    assert "To do" not in text
    assert client.get("/calendar.ics").status_code == 200
    for link in set(re.findall(r'href="(/campaigns/[^"#]*)"', answer.text)):
        assert client.get(link).status_code == 200, link
    assert client.get(f"/campaigns/{stage.campaign_id}/exhibits").status_code == 404


def test_nobody_who_was_not_asked_learns_of_it(app):
    stage = make_works_scenario()
    client = client_with_new_seat(app, stage.stranger)
    visit(client)
    for page_ in ("", "/steps", "/letters", "/exhibits", "/works"):
        assert client.get(f"/campaigns/{stage.campaign_id}{page_}").status_code == 404, page_


def test_a_member_that_takes_part_can_leave_on_the_campaigns_page(app):
    stage = make_works_scenario()
    client = client_with_new_seat(app, stage.one)
    home = f"/campaigns/{stage.campaign_id}"
    assert "Leave campaign" in client.get(home).text
    gone = submit(client, f"{home}/leave", on=home, reason="Other plans.")
    assert gone.status_code == 303
    after = client.get(home)
    assert "Left campaign" in after.text
    assert "Leave campaign" not in after.text
