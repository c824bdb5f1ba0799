"""The page that asks for the second factor."""

from datetime import UTC, datetime

import lxml.html

from portal import db
from portal.core.actor import system_actor
from portal.identity.people.service import create_person
from tests.support.app import create_test_app
from tests.support.sessions import AccountBrowser, ensure_authenticator

CREDENTIALS = {"email": "aya@mizuki.example", "password": "paper boats under the bridge"}


def test_rejected_code_is_cleared_so_that_a_recovery_code_can_follow(database, tmp_path):
    browser, system = AccountBrowser(create_test_app(tmp_path)), system_actor(datetime.now(UTC))
    ensure_authenticator(db.run(create_person, system, name="Aya", language="en", **CREDENTIALS).id)
    page = browser.second_step(browser.post("/sign-in", 200, **CREDENTIALS), 422, code="12345")
    (field,) = lxml.html.fromstring(page).xpath("//input[@name='code']")
    assert not field.value
