"""Open a portal's settings as its administrator."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.registry.service import set_association
from tests.support.app import create_test_app
from tests.support.factories import ASSOCIATION, PASSWORD, add_staff
from tests.support.servers import free_port
from tests.support.sessions import AccountBrowser

SYSTEM = system_actor(datetime.now(UTC))
ADMIN = "hana@alliance.example"
SECRET = "hunter2-secret"
MAIL = {
    "host": "127.0.0.1",
    "port": str(free_port()),  # Saving tests the server.
    "encryption": "smtp",
    "sender": "Office <office@alliance.example>",
}
ACCOUNT = {**MAIL, "user": "office@alliance.example", "smtp_password": SECRET}


@pytest.fixture
def open_portal(sqlite_database, tmp_path):
    db.run(set_association, SYSTEM, **ASSOCIATION, language="en", settings={"assurance": "standard"})
    add_staff(ADMIN, Role.administrator, Role.case_manager, password=PASSWORD)

    def open_with(**changes) -> AccountBrowser:
        browser = AccountBrowser(create_test_app(tmp_path, **changes))
        browser.sign_in(ADMIN, PASSWORD)
        browser.post("/language", page="/settings", language="en")
        return browser

    return open_with


@pytest.fixture
def administrator(open_portal) -> AccountBrowser:
    return open_portal()


def get_current(browser: AccountBrowser):
    """Return the installation with its stored settings applied."""
    return browser.client.application.extensions["rensho-installation"].current()
