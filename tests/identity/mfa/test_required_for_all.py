"""The association asks everybody for a second factor: nobody comes past the page on which it is set up."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.members import service as members
from tests.identity.pages import Browser, small_app
from tests.members.conftest import ASSOCIATION, PASSWORD
from tests.support.sessions import client_for

EMAIL = "reader@mizuki.example"


def now():
    return system_actor(datetime.now(UTC))


def for_all(wanted: bool) -> None:
    db.run(members.set_association, now(), **ASSOCIATION, choices={"second_factor_for_all": wanted})


@pytest.fixture
def app(database, tmp_path):
    made = small_app(tmp_path)
    for_all(False)
    row = members.member_row({"name_en": "Mizuki Music Inc.", "category": "music", "country": "JP"})
    member = db.run(members.create_member, now(), row=row)
    person = db.run(identity.create_person, now(), email=EMAIL, name="Aya", language="en", password=PASSWORD)
    given = {"person_id": person.id, "member_id": member.id, "roles": [Role.viewer]}
    made.seat = db.run(members.add_seat, now(), **given)
    return made


@pytest.fixture
def browser(app):
    """A reader, whose role asks for one factor."""
    made = Browser(app)
    made.post("/sign-in", email=EMAIL, password=PASSWORD)
    return made


@pytest.mark.asvs("6.3.3")
def test_everybody_is_led_to_set_one_up_at_the_next_page(browser):
    browser.get("/campaigns")
    for_all(True)
    assert browser.where("/campaigns") == "/account/second-factor?next=/campaigns"
    assert browser.sets_up_a_second_factor("/account/second-factor?next=/campaigns") == "/campaigns"
    browser.get("/campaigns")
    again = Browser(browser.client.application)
    page = again.post("/sign-in", 200, email=EMAIL, password=PASSWORD)
    assert 'name="code"' in page
    assert "/sign-in" in again.where("/campaigns")


@pytest.mark.asvs("6.3.3")
def test_a_form_that_is_sent_meanwhile_is_kept_and_does_nothing(browser):
    token = browser.token("/account")
    for_all(True)
    answer = browser.client.post("/work/none/seen", data={"csrf_token": token})
    assert answer.status_code == 403
    assert "Your changes were not applied, but you do not need to re-enter them" in answer.text


def test_without_the_setting_one_factor_is_enough_for_who_only_reads(browser):
    browser.get("/campaigns")
    for_all(True)
    for_all(False)
    browser.get("/campaigns")


def test_the_last_factor_stays_while_everybody_needs_one(app):
    browser = Browser(app)
    browser.client = client_for(app, app.seat.person_id, app.seat.id)
    browser.sets_up_a_second_factor()
    for_all(True)
    text = browser.post("/account/app/remove", 409, page="/account")
    assert "Two-step verification is required for your account. Add another" in text
    for_all(False)
    assert browser.post("/account/app/remove", page="/account") == "/account"


def test_whoever_sits_nowhere_is_not_asked(app):
    for_all(True)
    db.run(members.end_seat, now(), seat_id=app.seat.id)
    browser = Browser(app)
    browser.post("/sign-in", email=EMAIL, password=PASSWORD)
    assert browser.where("/campaigns").startswith("/seats")


def test_an_administrator_sets_it_on_the_association_s_page(app):
    person = db.run(identity.create_person, now(), email="s@a.example", name="S", language="en")
    roles = [Role.administrator, Role.case_manager]
    seat = db.run(members.add_seat, now(), person_id=person.id, member_id=None, roles=roles)
    staff = Browser(app)
    staff.client = client_for(app, person.id, seat.id)
    text = staff.get("/association/edit")
    assert "Staff and officers must always use" in staff.get("/settings/rules")
    shown = text.split('name="shown"')[1].split('value="')[1].split('"')[0]
    fields = {"name_en": "Fictional Content Alliance", "code": "FCA", "contact": "a@alliance.example",
              "language": "en", "order_rule": "gojuon"}  # fmt: skip
    staff.post("/association/edit", **fields, shown=shown, second_factor_for_all="y")
    assert db.read(members.find_association, now()).second_factor_for_all
    shown = staff.get("/association/edit").split('name="shown"')[1].split('value="')[1].split('"')[0]
    staff.post("/association/edit", **fields, shown=shown)
    assert not db.read(members.find_association, now()).second_factor_for_all
