"""Browsers in which somebody has signed in, without the pages of sign-in."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import sqlalchemy as sa
from flask import Flask
from sqlalchemy.orm import Session

from portal import db, hooks
from portal.core.actor import Actor, Factor, FactorKind, StepUpProof, system_actor
from portal.core.permissions import Permission
from portal.identity import service as identity
from portal.identity.mfa import service as mfa
from portal.identity.mfa import totp
from portal.identity.models import Person, Totp
from portal.web.hooks import EXTENSION_KEY


def two_factors(at: datetime) -> tuple[Factor, Factor]:
    """A password and a code, given at *at*."""
    return Factor(FactorKind.password, at), Factor(FactorKind.totp, at)


def begin(person_id: str, seat_id: str | None = None, *, at: datetime | None = None) -> identity.SessionGrant:
    """A session of this person, begun with two factors."""
    act = system_actor(at or datetime.now(UTC))
    return db.run(
        identity.open_session, act, person_id=person_id, seat_id=seat_id, factors=two_factors(act.at)
    )


APP_SECRET = "JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP"
"""That of the authenticator apps which `with_an_app` gives."""


def with_an_app(person_id: str) -> None:
    """Let the person have an authenticator app, unless there is one."""
    act = system_actor(datetime.now(UTC))
    if not db.read(lambda session, _act: mfa.enrolled_factors(session, person_id).has_second, act):
        db.run(identity.keep_app, act, person_id=person_id, secret=APP_SECRET)


def next_code(email: str) -> str:
    """A code of the person's app that was not used yet; where all of now were, time passes for them."""
    now = totp.step_of(datetime.now(UTC))

    def find(session: Session, _act: Actor) -> str:
        row = session.scalars(
            sa.select(Totp).join(Person, Person.id == Totp.person_id).where(Person.email == email)
        ).one()
        row.last_step = min(row.last_step, now)
        secret = mfa.secret_of(row)
        assert secret
        return totp.code_of_step(secret, max(now, row.last_step + 1))

    return db.run(find, system_actor(datetime.now(UTC)))


def client_for(app: Flask, person_id: str, seat_id: str | None = None) -> Any:
    """A test client with the cookie of such a session."""
    entered = begin(person_id, seat_id)
    client = app.test_client()
    with client.session_transaction() as cookie:
        cookie["_user_id"], cookie["_fresh"] = entered.token, True
    return client


def vouch(app: Flask) -> None:
    """Whatever is done on the pages counts as proven: for tests whose matter is another."""

    def vouched(_token: str, permission: Permission, about: str, act: Actor) -> StepUpProof:
        return StepUpProof(permission, about, act.at, two_factors(act.at)[:1])

    app.extensions[EXTENSION_KEY] = replace(app.extensions[EXTENSION_KEY], find_recent_step_up=vouched)


def ask_for_proofs(app: Flask) -> None:
    """Take `vouch` back: every act that binds asks for its proof, as it does for everybody."""
    app.extensions[EXTENSION_KEY] = hooks.create_hooks(app.extensions["rensho-house"])
