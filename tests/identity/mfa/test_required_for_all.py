"""If the association requires a second factor of all users, nobody gets past the setup page without one."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.registry.service import create_member, find_association, set_association
from portal.members.registry.validation import member_row
from portal.members.seats.service import add_seat, end_seat
from tests.support.factories import ASSOCIATION, PASSWORD
from tests.support.sessions import AccountBrowser, client_for

EMAIL = "reader@mizuki.example"


def make_system_actor():
    return system_actor(datetime.now(UTC))


def require_second_factor(required: bool) -> None:
    db.run(
        set_association,
        make_system_actor(),
        **ASSOCIATION,
        choices={"second_factor_for_all": required},
    )


@pytest.fixture
def viewer_app(app):
    require_second_factor(False)
    row = member_row({"name_en": "Mizuki Music Inc.", "category": "music", "country": "JP"})
    member = db.run(create_member, make_system_actor(), row=row)
    person = db.run(
        create_person, make_system_actor(), email=EMAIL, name="Aya", language="en", password=PASSWORD
    )
    seat_fields = {"person_id": person.id, "member_id": member.id, "roles": [Role.viewer]}
    app.seat = db.run(add_seat, make_system_actor(), **seat_fields)
    return app


@pytest.fixture
def browser(viewer_app):
    """A signed-in viewer, whose role requires only one factor."""
    viewer = AccountBrowser(viewer_app)
    viewer.post("/sign-in", email=EMAIL, password=PASSWORD)
    return viewer


@pytest.mark.asvs("6.3.3")
def test_requiring_second_factor_redirects_signed_in_user_to_setup(browser):
    browser.get("/search")
    require_second_factor(True)
    assert browser.where("/search") == "/account/second-factor?next=/search"
    assert browser.set_up_second_factor("/account/second-factor?next=/search") == "/search"
    browser.get("/search")
    new_browser = AccountBrowser(browser.client.application)
    page = new_browser.post("/sign-in", 200, email=EMAIL, password=PASSWORD)
    assert 'name="code"' in page
    assert "/sign-in" in new_browser.where("/search")


@pytest.mark.variation
@pytest.mark.asvs("6.3.3")
def test_form_sent_without_required_second_factor_is_retained_but_not_applied(browser):
    token = browser.token("/account")
    require_second_factor(True)
    response = browser.client.post("/work/none/seen", data={"csrf_token": token})
    assert response.status_code == 403
    assert "Your changes were not applied, but you do not need to re-enter them" in response.text


@pytest.mark.variation
def test_viewer_needs_no_second_factor_when_setting_is_off(browser):
    browser.get("/search")
    require_second_factor(True)
    require_second_factor(False)
    browser.get("/search")


def test_last_second_factor_cannot_be_removed_while_required_for_all(viewer_app):
    browser = AccountBrowser(viewer_app)
    browser.client = client_for(viewer_app, viewer_app.seat.person_id, viewer_app.seat.id)
    browser.set_up_second_factor()
    require_second_factor(True)
    text = browser.post("/account/app/remove", 409, page="/account")
    assert "Two-step verification is required for your account. Add another" in text
    require_second_factor(False)
    assert browser.post("/account/app/remove", page="/account") == "/account"


@pytest.mark.variation
def test_user_without_seat_is_not_prompted_for_second_factor(viewer_app):
    require_second_factor(True)
    db.run(end_seat, make_system_actor(), seat_id=viewer_app.seat.id)
    browser = AccountBrowser(viewer_app)
    browser.post("/sign-in", email=EMAIL, password=PASSWORD)
    # The redirect leads to the seat chooser instead of second-factor enrolment.
    assert browser.where("/search").startswith("/seats")


def test_administrator_toggles_second_factor_requirement_on_association_page(viewer_app):
    person = db.run(create_person, make_system_actor(), email="s@a.example", name="S", language="en")
    roles = [Role.administrator, Role.case_manager]
    seat = db.run(add_seat, make_system_actor(), person_id=person.id, member_id=None, roles=roles)
    staff = AccountBrowser(viewer_app)
    staff.client = client_for(viewer_app, person.id, seat.id)
    text = staff.get("/settings/rules")
    assert "Staff and officers must always use" in text
    form_version = text.split('name="shown"')[1].split('value="')[1].split('"')[0]
    staff.post("/settings/rules", shown=form_version, second_factor_for_all="y")
    assert db.read(find_association, make_system_actor()).second_factor_for_all
    form_version = staff.get("/settings/rules").split('name="shown"')[1].split('value="')[1].split('"')[0]
    staff.post("/settings/rules", shown=form_version)
    assert not db.read(find_association, make_system_actor()).second_factor_for_all
