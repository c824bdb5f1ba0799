"""Open a portal's settings as its administrator."""

from datetime import UTC, datetime

import pytest

from portal.core.actor import system_actor
from portal.core.permissions import Role
from tests.support.app import create_test_app
from tests.support.factories import PASSWORD, add_staff, create_association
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
    create_association(language="en", settings={"assurance": "standard"})
    add_staff(ADMIN, Role.administrator, Role.case_manager, password=PASSWORD)
    return lambda **changes: sign_in_as_administrator(create_test_app(tmp_path, **changes))


@pytest.fixture
def administrator(open_portal) -> AccountBrowser:
    return open_portal()


def get_current(browser: AccountBrowser):
    """Return the installation with its stored settings applied."""
    return browser.client.application.extensions["rensho-installation"].current()


def sign_in_as_administrator(app) -> AccountBrowser:
    browser = AccountBrowser(app).sign_in(ADMIN, PASSWORD)
    browser.post("/language", page="/settings", language="en")
    return browser
