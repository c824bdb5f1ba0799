"""Sign a test client in, with a prepared session or through the pages."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Self

import sqlalchemy as sa
from flask import Flask
from flask.testing import FlaskClient
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, Factor, FactorKind, StepUpProof, system_actor
from portal.core.permissions import Permission
from portal.identity.mfa import service as mfa
from portal.identity.mfa import totp
from portal.identity.models import Person, Totp
from portal.identity.people.service import find_person
from portal.identity.sessions import SessionGrant, open_session
from portal.web.hooks import EXTENSION_KEY
from portal.wiring.hooks import create_hooks
from tests.support.actors import system_now
from tests.support.client import Browser, Page, read_authenticator
from tests.support.html_checks import ValidatingClient


def two_factors(at: datetime) -> tuple[Factor, Factor]:
    """Return a password factor and a TOTP factor, both given at *at*."""
    return Factor(FactorKind.password, at), Factor(FactorKind.totp, at)


def start_test_session(
    person_id: str, seat_id: str | None = None, *, at: datetime | None = None
) -> SessionGrant:
    """Open a session for this user, authenticated with two factors."""
    actor = system_actor(at or datetime.now(UTC))
    return db.run(open_session, actor, person_id=person_id, seat_id=seat_id, factors=two_factors(actor.at))


APP_SECRET = "JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP"
"""The TOTP secret that `ensure_authenticator` enrols."""


def ensure_authenticator(person_id: str) -> None:
    """Enrol an authenticator app for the user, unless they already have a second factor."""
    if not db.fetch(mfa.enrolled_factors, person_id).has_second_factor:
        db.run(mfa.store_totp_secret, system_now(), person_id=person_id, secret=APP_SECRET)


def next_code(email: str) -> str:
    """Return an unused TOTP code for the user, rewinding the replay counter if necessary."""
    now = totp.get_time_step(datetime.now(UTC))

    def find(session: Session, _actor: Actor) -> str:
        row = session.scalars(
            sa.select(Totp).join(Person, Person.id == Totp.person_id).where(Person.email == email)
        ).one()
        row.last_step = min(row.last_step, now)
        secret = mfa.decrypt_totp_secret(row)
        assert secret
        return totp.generate_code(secret, max(now, row.last_step + 1))

    return db.run(find, system_actor(datetime.now(UTC)))


def encode_cookie(app: Flask, token: str, **values: str) -> str:
    """Return the cookie of a browser that is signed in to the session with *token*."""
    signer = app.session_interface.get_signing_serializer(app)
    return str(signer.dumps({"_user_id": token, "_fresh": True, **values}))


def client_with(app: Flask, session: SessionGrant, **values: str) -> FlaskClient:
    """Return a test client that is signed in to *session*, and has *values* in its cookie."""
    client = app.test_client()
    with client.session_transaction() as cookie:
        cookie.update(_user_id=session.token, _fresh=True, **values)
    return client


def client_for(app: Flask, person_id: str, seat_id: str | None = None) -> FlaskClient:
    """Return a test client with the cookie of a new two-factor session."""
    return client_with(app, start_test_session(person_id, seat_id))


class AccountBrowser(Browser):
    """The browser of a user with a password, who goes through the sign-in pages. It validates every page."""

    def __init__(self, app: Flask) -> None:
        super().__init__(ValidatingClient(app))

    def sign_in(self, email: str, password: str) -> Self:
        """Sign in with the password and a TOTP code, enrolling an authenticator app if necessary."""
        person = db.fetch(find_person, email)
        ensure_authenticator(person.id)
        page = self.post("/sign-in", 200, email=email, password=password)
        self.second_step(page, code=next_code(person.email))
        return self

    def second_step(self, page: str, status: int = 303, **fields: str) -> str:
        """Submit the second-factor form on *page*."""
        form = Page(page).find_form(action="^/sign-in/second")
        return self.post(form.url, status, **form.fill(**fields))

    def set_up_second_factor(self, path: str = "/account/second-factor") -> str:
        """Enrol an authenticator app through the setup page, and return where that leads."""
        page = Page(self.get(path))
        form = page.find_form("new_code").fill(new_code=read_authenticator(page).now())
        return self.post("/account/second-factor", **form)


def bypass_step_up(app: Flask) -> None:
    """Treat every action as having passed step-up authentication, for tests of other things."""

    def accept_step_up(_token: str, permission: Permission, about: str, actor: Actor) -> StepUpProof:
        return StepUpProof(permission, about, actor.at, two_factors(actor.at)[:1])

    app.extensions[EXTENSION_KEY] = replace(app.extensions[EXTENSION_KEY], find_recent_step_up=accept_step_up)


def restore_step_up(app: Flask) -> None:
    """Undo `bypass_step_up`, so that binding actions require step-up authentication again."""
    app.extensions[EXTENSION_KEY] = create_hooks(app.extensions["rensho-installation"])
