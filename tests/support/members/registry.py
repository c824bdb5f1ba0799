"""The application and users of the member registry's pages."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.registry.service import set_association
from portal.members.seats.service import add_seat
from tests.support.app import create_test_app
from tests.support.factories import ASSOCIATION, PASSWORD
from tests.support.sessions import AccountBrowser

NOW = datetime.now(UTC)


@pytest.fixture
def registry_app(database, tmp_path):
    actor = system_actor(NOW)
    app = create_test_app(tmp_path)
    db.run(set_association, actor, **ASSOCIATION)
    for email, roles in (
        ("sakura@alliance.example", [Role.administrator, Role.case_manager]),
        ("iris@alliance.example", [Role.auditor, Role.officer]),
    ):
        person = db.run(
            create_person, actor, email=email, name="雲野 さくら", language="en", password=PASSWORD
        )
        db.run(
            add_seat,
            actor,
            person_id=person.id,
            member_id=None,
            roles=roles,
            title={"en": "Secretary General"},
        )
    return app


@pytest.fixture
def registrar(registry_app):
    browser = AccountBrowser(registry_app)
    browser.sign_in("sakura@alliance.example", PASSWORD)
    return browser


def sign_in_member_user(app, member, *roles, email="aya@mizuki.example"):
    actor = system_actor(NOW)
    person = db.run(create_person, actor, email=email, name="水城 彩", language="ja", password=PASSWORD)
    db.run(add_seat, actor, person_id=person.id, member_id=member.id, roles=roles, authority="Director")
    browser = AccountBrowser(app)
    browser.sign_in(email, PASSWORD)
    return browser
