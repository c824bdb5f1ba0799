"""The application and users of the member registry's pages."""

from datetime import UTC, datetime

import pytest

from portal.core.permissions import Role
from tests.support.factories import (
    PASSWORD,
    create_association,
    give_seat,
    make_account,
    make_person,
)
from tests.support.sessions import AccountBrowser

NOW = datetime.now(UTC)


@pytest.fixture
def registry_app(app):
    create_association()
    for email, roles in (
        ("sakura@alliance.example", [Role.administrator, Role.case_manager]),
        ("iris@alliance.example", [Role.auditor, Role.officer]),
    ):
        give_seat(make_account(email, "雲野 さくら"), None, *roles, title={"en": "Secretary General"})
    return app


@pytest.fixture
def registrar(registry_app):
    return AccountBrowser(registry_app).sign_in("sakura@alliance.example", PASSWORD)


def sign_in_member_user(app, member, *roles, email="aya@mizuki.example"):
    give_seat(make_person(email, password=PASSWORD), member, *roles, authority="Director")
    return AccountBrowser(app).sign_in(email, PASSWORD)
