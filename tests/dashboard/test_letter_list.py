"""The staff's list of letters."""

import re

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.correspondence import service as correspondence
from portal.correspondence.models import DeliveryChannel
from portal.dashboard.views import home
from portal.signoffs import service as signoffs
from tests.application.html_checks import page, text_of
from tests.bench.query_counter import count_queries
from tests.correspondence.conftest import app_and_letter
from tests.signoffs.scenario import build_scenario, create_test_campaign
from tests.support.sessions import client_for

__all__ = ["app_and_letter"]


def add_campaign(staff, title):
    return db.run(
        campaigns.create_campaign, staff, title={"en": title}, summary={}, addressee={"names": {"en": "Labs"}}
    )


def list_rows(client, path="/"):
    return [text_of(row) for row in page(client.get(path).text).iterfind(".//ul[@class='letters']/li")]


def test_row_shows_stage_progress_and_one_button(app):
    scenario = build_scenario(3)
    scenario.submissions.clear()
    scenario.open("2/3")
    scenario.sign(0)
    add_campaign(scenario.staff, "Harbour fees")
    staff = client_for(app, scenario.staff.person_id)
    draft, signing = sorted(list_rows(staff), reverse=True)
    assert re.search("Harbour fees.*Labs.*Draft.*Write letter", draft)
    assert re.search("Out for signature.*1 of 3 signed.*Quorum: 2", signing)
    assert "View status" not in draft
    assert signing.endswith("View status")


def test_discarded_letter_is_not_listed_and_queries_are_bounded_by_page(app, monkeypatch):
    monkeypatch.setattr(home, "_LETTERS_PER_PAGE", 1)
    scenario = build_scenario(2)
    staff = client_for(app, scenario.staff.person_id)
    list_rows(staff)  # The first request of a session runs additional statements.
    with count_queries() as one_letter:
        list_rows(staff)
    _, letter_id = db.run(create_test_campaign, scenario.staff, member_ids=[])
    assert "page=2" in staff.get("/").text
    db.run(signoffs.abandon_letter, scenario.staff, letter_id=letter_id)
    with count_queries() as two_letters:
        [first] = list_rows(staff)
    assert "Discarded" not in first
    assert "page=2" not in staff.get("/").text
    assert two_letters.statements == one_letter.statements


@pytest.mark.integration
def test_issued_letter_is_finished_once_it_is_delivered(app_and_letter):
    app, letter = app_and_letter
    staff = client_for(app, letter.scenario.staff.person_id)
    assert "Finished" not in staff.get("/").text
    act = letter.scenario.staff
    delivery = letter.run(correspondence.prepare_delivery, channel=DeliveryChannel.courier, to_text="Labs")
    db.run(correspondence.dispatch_delivery, act, delivery_id=delivery.id, at=act.at, tracking="123-456")
    assert letter.letter.reference in staff.get("/").text.partition("Finished")[2]
