"""Setting up an empty installation from the one-time link."""

import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.assurance import Assurance
from portal.core.digest import hash_token
from portal.core.errors import Forbidden, NotFound, ValidationError
from portal.core.permissions import Role
from portal.home.getting_started import list_setup_steps
from portal.identity.models import Challenge
from portal.identity.people.service import create_person
from portal.members.dto import SeatView
from portal.members.invitations.service import list_invitations
from portal.members.registry.service import find_association
from portal.members.seats.service import add_seat, list_seats
from portal.members.setup.defaults import derive_reference_code
from portal.members.setup.first_run import (
    SetupAnswers,
    check_setup_link,
    complete_setup,
    create_setup_link,
    needs_setup,
)
from tests.support.app import create_test_app
from tests.support.factories import PASSWORD, create_association, make_person
from tests.support.sessions import AccountBrowser

pytestmark = pytest.mark.both_databases

NOW = datetime.now(UTC)
SYSTEM = system_actor(NOW)
VISITOR = replace(SYSTEM, roles=frozenset())
FIELDS = {
    "name": "Hana Sato",
    "email": "hana@jara.example",
    "password": PASSWORD,
    "association": "Japan Animation Rights Association",
    "language": "en",
    "timezone": "Europe/Paris",
    "officer_title": "Secretary General",
}
ANSWERS = SetupAnswers(**FIELDS)


def create_link() -> str:
    return db.run(create_setup_link, SYSTEM)


def list_staff() -> tuple[SeatView, ...]:
    return db.read(list_seats, SYSTEM, member_id=None)


def test_setup_page_creates_association_and_administrator_with_second_factor(sqlite_database, tmp_path):
    browser = AccountBrowser(create_test_app(tmp_path))
    assert "Setup is not complete" in browser.get("/")
    path = f"/setup/{create_link()}"
    assert browser.client.get(path).headers["Referrer-Policy"] == "strict-origin"
    assert "Set up your portal" in browser.get(path)
    assert "Enter a job title" in browser.post(path, 422, **{**FIELDS, "officer_title": ""})

    second_factor = browser.post(path, **FIELDS)
    assert browser.where("/settings").startswith("/account/second-factor")
    setup_page = browser.get(second_factor)
    assert 'name="password"' not in setup_page
    assert "Finish setup on this page." in setup_page
    assert browser.set_up_second_factor(second_factor) == "/letters/new"

    home = browser.get("/")
    assert re.search(r">Send your first letter</a>\s+<small>You can first import and invite", home)
    assert ">Choose who countersigns</a>" not in home
    association = db.read(find_association, SYSTEM)
    assert (association.code, association.assurance) == ("JARA", Assurance.standard)
    [seat] = list_staff()
    assert seat.roles == {Role.administrator, Role.case_manager, Role.officer}
    assert seat.title == {"en": "Secretary General"}
    assert "(Europe/Paris)" in browser.get("/account")
    AccountBrowser(browser.client.application).get(path, 404)


def test_checklist_suggests_second_administrator_only_while_other_steps_remain(sqlite_database, tmp_path):
    browser = AccountBrowser(create_test_app(tmp_path))
    browser.set_up_second_factor(browser.post(f"/setup/{create_link()}", **FIELDS))
    link = '<a href="/association/invite?role=administrator">Invite a second administrator</a>'
    assert link in browser.get("/")

    [seat] = list_staff()
    actor = replace(SYSTEM, person_id=seat.person_id, roles=seat.roles)
    assert db.read(list_setup_steps, actor, [SimpleNamespace(issue=True)]) == ()

    deputy = db.run(
        create_person, SYSTEM, email="k@jara.example", name="Ken", language="en", password=PASSWORD
    )
    db.run(add_seat, SYSTEM, person_id=deputy.id, member_id=None, roles=[Role.administrator])
    assert "Done</span> Invite a second administrator" in browser.get("/")


def test_setup_invites_officer_if_administrator_does_not_countersign(sqlite_database):
    token = create_link()
    answers = replace(ANSWERS, countersigns=False, officer_name="Ken Baba", officer_email="HANA@jara.example")
    with pytest.raises(ValidationError) as error:
        db.run(complete_setup, VISITOR, token=token, answers=answers)
    assert [problem.where for problem in error.value.problems] == ["officer_email"]

    db.run(complete_setup, VISITOR, token=token, answers=replace(answers, officer_email="k@jara.example"))
    [invitation] = db.read(list_invitations, SYSTEM, member_id=None)
    assert (invitation.email, set(invitation.roles)) == ("k@jara.example", {Role.officer})
    assert Role.officer not in list_staff()[0].granted


def test_invalid_setup_reports_all_errors_and_creates_nothing(sqlite_database):
    answers = SetupAnswers(
        name="a\u202eb",
        email="nobody",
        password="short",
        association=" ",
        language="xx",
        timezone="Asia/Atlantis",
    )
    with pytest.raises(ValidationError) as error:
        db.run(complete_setup, VISITOR, token=create_link(), answers=answers)
    assert {problem.where for problem in error.value.problems} == set(FIELDS)
    assert db.read(needs_setup, SYSTEM)


def test_setup_link_is_hashed_expires_and_comes_only_from_command_line(sqlite_database):
    token = create_link()
    assert db.read(
        lambda session, _actor: session.scalar(sa.select(Challenge.token_hash)), SYSTEM
    ) == hash_token(token)
    for actor, candidate in ((VISITOR, "x" * 43), (replace(VISITOR, at=NOW + timedelta(hours=24)), token)):
        with pytest.raises(NotFound):
            db.read(check_setup_link, actor, token=candidate)
        with pytest.raises(NotFound):
            db.run(complete_setup, actor, token=candidate, answers=ANSWERS)
    with pytest.raises(Forbidden):
        db.run(create_setup_link, VISITOR)


@pytest.mark.parametrize("existing", ["administrator", "association"])
def test_setup_link_is_invalid_once_installation_is_in_use(sqlite_database, existing):
    token = create_link()
    if existing == "association":
        create_association()
    else:
        db.run(add_seat, SYSTEM, person_id=make_person().id, member_id=None, roles=[Role.administrator])
    assert create_link() is None
    with pytest.raises(NotFound):
        db.read(check_setup_link, VISITOR, token=token)
    with pytest.raises(NotFound):
        db.run(complete_setup, VISITOR, token=token, answers=ANSWERS)


def test_concurrent_setup_submissions_create_one_administrator(database):
    def submit(token: str) -> bool:
        answers = replace(ANSWERS, email=f"{hash_token(token)[:8]}@jara.example")
        try:
            db.run(complete_setup, VISITOR, token=token, answers=answers)
        except NotFound:
            return False
        return True

    first, second = create_link(), create_link()
    with ThreadPoolExecutor(3) as pool:
        assert sum(pool.map(submit, [first, second, first])) == 1
    assert len(list_staff()) == 1


@pytest.mark.parametrize(
    ("name", "email", "code"),
    [
        ("The Association of Japanese Animations", "a@b.example", "AJA"),
        ("Writers’ Guild, Inc.", "a@b.example", "WG"),
        ("Société des Éditeurs", "a@b.example", "SDE"),
        ("一般社団法人架空協会（ＣＯＤＡ）", "a@b.example", "CODA"),
        ("Island Map Publishers Association CLG", "a@b.example", "IMPA"),
        ("Verband Freier Karten e.V.", "a@b.example", "VFK"),
        ("Publishers", "a@b.example", "PUBL"),
        ("架空協会", "a@kakuu-kyokai.example", "KAKUU"),
        ("架空協会", "a@gmail.example", "REF"),
        ("3 X", "a@9.example", "REF"),
    ],
)
def test_reference_code_is_derived_from_association_name_or_email_domain(name, email, code):
    assert derive_reference_code(name, email) == code
