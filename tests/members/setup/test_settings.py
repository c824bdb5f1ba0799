"""The Settings pages, the assurance level, self-appointment as officer and the time zone."""

import re
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from portal import db
from portal.audit import log
from portal.config.environment import from_environment
from portal.core.actor import Actor, system_actor
from portal.core.assurance import Assurance
from portal.core.errors import Forbidden, StepUpRequiredError
from portal.core.permissions import Role
from portal.members.dto import AssociationView
from portal.members.registry.service import find_association
from portal.members.seats.service import list_seats
from portal.members.setup.officers import appoint_self_as_officer
from portal.members.setup.settings import change_assurance, get_time_zone
from portal.wiring.mail import _get_recipient_preferences
from tests.support.factories import PASSWORD, add_staff, create_association, make_member
from tests.support.ops.settings_pages import sign_in_as_administrator
from tests.support.sessions import AccountBrowser, restore_step_up

NOW = datetime.now(UTC)
SYSTEM = system_actor(NOW)


def load_association() -> AssociationView:
    return db.read(find_association, SYSTEM)


def read_digest(page: str) -> str:
    return re.search(r'name="shown"[^>]*value="([^"]+)"', page)[1]


@pytest.fixture
def admin(sqlite_database) -> Actor:
    create_association(language="en", settings={"assurance": "standard"})
    return add_staff("hana@alliance.example", Role.administrator, Role.case_manager, password=PASSWORD)


@pytest.fixture
def browser(app, admin) -> AccountBrowser:
    return sign_in_as_administrator(app)


@pytest.mark.integration
def test_each_settings_page_changes_only_its_own_settings(browser):
    menu = browser.get("/settings").partition("<main")[2].partition("</main>")[0]
    for path in re.findall(r'href="([^"]+)"', menu):
        browser.get(path)

    def save(path: str, **fields: str) -> None:
        assert browser.post(path, shown=read_digest(browser.get(path)), **fields) == "/settings"

    save("/settings/rules", two_people="y")
    save("/settings/reminders", vote_reminders="2", reminders="")
    save("/association/edit", code="NEW", contact="a@b.example", timezone="America/Lima")
    assert "Another user has changed the association" in browser.post("/settings/rules", 422, shown="0" * 64)
    settings = load_association().settings
    assert (settings["two_people"], settings["vote_reminders"]) == (True, [2])
    assert (settings["assurance"], settings["timezone"]) == ("standard", "America/Lima")


@pytest.mark.variation
def test_invitations_default_to_association_language(browser):
    assert '<option selected value="en">' in browser.get(f"/members/{make_member().id}/invite")


@pytest.mark.variation
def test_changing_the_assurance_level_is_confirmed_and_logged(browser):
    restore_step_up(browser.client.application)
    browser.post("/settings/assurance", 422, level="strict")
    assert load_association().assurance is Assurance.standard
    browser.post("/settings/assurance", level="strict", password=PASSWORD)
    assert load_association().assurance is Assurance.strict
    browser.post("/settings/assurance", 422, level="standard")  # Step-up was for "strict" only.
    [entry] = db.read(log.list_log_entries, SYSTEM, kind="members:assurance:changed")
    assert entry.content["payload"] == {"from": "standard", "to": "strict"}


def test_only_an_administrator_changes_the_assurance_level(admin):
    with pytest.raises(Forbidden):
        db.run(change_assurance, add_staff("k@a.example", Role.case_manager), level=Assurance.strict)


def test_a_sole_administrator_becomes_the_officer(browser):
    restore_step_up(browser.client.application)
    assert ">Choose who countersigns</a>" in browser.get("/")
    browser.post("/settings/officer", 422, title="Secretary General")
    browser.post("/settings/officer", title="Secretary General", password=PASSWORD)
    [seat] = db.read(list_seats, SYSTEM, member_id=None)
    assert (Role.officer in seat.roles, seat.authority) == (True, "Secretary General")
    assert "already an officer" in browser.get("/settings/officer")


@pytest.mark.parametrize("obstacle", ["strict", "colleague", "no proof"])
def test_self_appointment_as_officer_fails_at_strict_with_colleague_or_without_step_up(admin, obstacle):
    if obstacle == "strict":
        db.run(change_assurance, admin, level=Assurance.strict)
    elif obstacle == "colleague":
        add_staff("ken@alliance.example", Role.administrator)
    else:
        admin = replace(admin, proof=None)
    with pytest.raises(StepUpRequiredError if obstacle == "no proof" else Forbidden):
        db.run(appoint_self_as_officer, admin, title="Chair")


@pytest.mark.variation
@pytest.mark.parametrize(
    ("environment", "chosen", "zone"),
    [
        ({}, None, "Asia/Tokyo"),
        ({}, "America/Lima", "America/Lima"),
        ({"RENSHO_TIMEZONE": "Asia/Tokyo"}, "America/Lima", "Asia/Tokyo"),
    ],
)
def test_the_environment_overrides_the_chosen_time_zone(sqlite_database, tmp_path, environment, chosen, zone):
    create_association(settings={"timezone": chosen})
    settings = from_environment({"RENSHO_DATA": str(tmp_path), **environment})
    assert db.read(lambda session, _actor: get_time_zone(session, settings), SYSTEM) == zone
    assert _get_recipient_preferences(settings, "anyone@company.example").zone == zone
