"""A passkey that was created before the portal moved to another host name."""

import re
from dataclasses import replace
from datetime import UTC, datetime

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import Factor, FactorKind, StepUpProof, step_up_binding, system_actor
from portal.core.errors import Conflict
from portal.core.permissions import Permission, Role
from portal.identity import sessions
from portal.identity.login.service import sign_in_with_passkey
from portal.identity.login.step_up import get_step_up_factors
from portal.identity.mfa import service as mfa
from portal.identity.mfa import totp
from portal.identity.mfa.verification import SIGN_IN, create_authentication_options
from portal.identity.models import Passkey, Person
from portal.identity.people.credentials import has_password_or_passkey
from portal.identity.people.service import create_person
from portal.members.seats.service import add_seat
from portal.notifications import mailer
from tests.identity.mfa.authenticator import SoftwareAuthenticator
from tests.support.actors import make_actor
from tests.support.sessions import AccountBrowser, restore_step_up

pytestmark = pytest.mark.both_databases

EMAIL, PASSWORD = "aya@mizuki.example", "paper boats under the bridge"
OLD_HOST = "old.mizuki.example"
EXPLANATION = f"Your passkey was created for {OLD_HOST} and does not work at this address."


@pytest.fixture
def browser(app):
    return AccountBrowser(app)


@pytest.fixture
def actor(browser):
    """Return an administrator who has just confirmed their identity to change their factors."""
    system = system_actor(datetime.now(UTC))
    person = db.run(create_person, system, email=EMAIL, name="Aya", language="en", password=PASSWORD)
    db.run(add_seat, system, person_id=person.id, member_id=None, roles=[Role.administrator])
    proof = StepUpProof(Permission.factor_change, step_up_binding(person.id), system.at)
    return replace(make_actor(at=system.at, person_id=person.id), proof=proof)


def open_session(actor):
    factors = [Factor(FactorKind.password, actor.at)]
    return db.run(sessions.open_session, actor, person_id=actor.person_id, factors=factors)


def add_passkey(actor, host, recovery=()):
    """Register a passkey while the portal is at *host*."""
    current, grant = mailer.get_mailer(), open_session(actor)
    origin = current.base_url if host == "localhost" else f"https://{host}"
    device = SoftwareAuthenticator(rp_id=host, origin=origin)
    mailer.configure_mailer(replace(current, base_url=origin))
    options = db.run(mfa.create_registration_options, actor, session_id=grant.session_id)
    answer = device.create(options)
    db.run(mfa.add_passkey, actor, token=grant.token, answer=answer, name="Phone", recovery=recovery)
    mailer.configure_mailer(current)
    return device


def enter_password(browser):
    return browser.post("/sign-in", 200, email=EMAIL, password=PASSWORD)


def test_sign_in_explains_passkey_and_still_requires_second_factor(browser, actor):
    add_passkey(actor, OLD_HOST)
    page = enter_password(browser)
    assert EXPLANATION in page
    assert "rensho person forget-factors EMAIL" in page
    assert "Use your passkey" not in page
    assert "Enter a code below" not in page
    assert browser.where("/account").startswith("/sign-in")


def test_recovery_code_signs_in_and_later_pages_explain_passkey(browser, actor):
    codes = totp.new_recovery_codes()
    add_passkey(actor, OLD_HOST, codes)
    page = enter_password(browser)
    assert re.search(r"<details open>\s*<summary>Use a recovery code", page)
    assert browser.second_step(page, recovery=codes[0]).startswith("/account/second-factor")
    assert f"Created for {OLD_HOST}." in browser.get("/account")

    restore_step_up(browser.client.application)
    step_up = browser.get("/account/email")
    assert EXPLANATION in step_up
    assert "Confirm with passkey" not in step_up
    assert "Your password" in step_up


def test_password_cannot_replace_passkey_of_former_host(actor):
    add_passkey(actor, OLD_HOST, totp.new_recovery_codes())
    token = open_session(actor).token
    ways = db.read(get_step_up_factors, actor, token=token, permission=Permission.factor_change)
    assert ways == {FactorKind.recovery}


def test_new_passkey_is_offered_and_cannot_be_removed_before_former_one(browser, actor):
    add_passkey(actor, OLD_HOST)
    add_passkey(actor, "localhost")
    page = enter_password(browser)
    assert "Use your passkey" in page
    assert OLD_HOST not in page

    ids = {key.former_host: key.id for key in db.read(mfa.get_own_factors, actor).passkeys}
    args = {"session_id": open_session(actor).session_id, "needed": True}
    with pytest.raises(Conflict, match="only method that works"):
        db.run(mfa.remove_passkey, actor, passkey_id=ids[None], **args)
    db.run(mfa.remove_passkey, actor, passkey_id=ids[OLD_HOST], **args)
    assert [key.id for key in db.read(mfa.get_own_factors, actor).passkeys] == [ids[None]]


def test_passkey_of_former_host_is_not_a_way_to_sign_in_without_password(actor, database):
    add_passkey(actor, OLD_HOST)
    with database.write.begin() as connection:
        connection.execute(sa.update(Person).values(password_hash=None))
    assert not db.fetch(has_password_or_passkey, actor.person_id)


def test_passkey_of_earlier_release_is_offered_and_learns_host_when_used(browser, actor, database):
    device = add_passkey(actor, "localhost")
    with database.write.begin() as connection:
        connection.execute(sa.update(Passkey).values(host=None))
    assert "Use your passkey" in enter_password(browser)

    options = db.run(create_authentication_options, actor, purpose=SIGN_IN)
    sign_in_with_passkey(actor, answer=device.sign(options))
    assert [row.host for row in db.fetch(mfa.list_active_passkeys, actor.person_id)] == ["localhost"]
