"""A simulated authenticator app for the demo's fictional users.

Their TOTP secrets are derived from the installation's secret key. A person's code is shown only while their
enrolled secret is the derived one. Never use this on an installation with real users.
"""

from __future__ import annotations

import base64
import hmac
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.encryption import first
from portal.core.errors import NotFound
from portal.identity.mfa import totp
from portal.identity.mfa.service import keep_app, secret_of
from portal.identity.models import Person, Totp
from portal.identity.people import passwords
from portal.notifications import mailer

_BYTES: Final = 20


@dataclass(frozen=True)
class Shown:
    """A demo user's next valid code. ``code`` is None if all currently valid codes have been used."""

    name: str
    email: str
    code: str | None


def _secret(person_id: str) -> str:
    key = f"rensho/demonstration/1\n{first(mailer.current().secret_key)}".encode()
    return base64.b32encode(hmac.digest(key, person_id.encode(), "sha256")[:_BYTES]).decode()


def give_app(session: Session, act: Actor, *, person_id: str) -> None:
    """Enrol the demo authenticator as this person's app."""
    keep_app(session, act, person_id=person_id, secret=_secret(person_id))


def codes_of_now(session: Session, act: Actor) -> tuple[Shown, ...]:
    """Return the current code of each person with the demo authenticator, oldest account first.

    Codes are single-use. If the current one has been used, the next is returned, which is already valid.
    """
    rows = session.execute(
        sa.select(Person, Totp).join(Totp, Totp.person_id == Person.id).order_by(Person.id)
    ).tuples()
    now = totp.step_of(act.at)
    codes = []
    for person, app in rows:
        secret = _secret(person.id)
        if secret_of(app) != secret:
            continue
        step = max(now, app.last_step + 1)
        code = totp.code_of_step(secret, step) if step <= now + totp.DRIFT else None
        codes.append(Shown(person.name, person.email, code))
    return tuple(codes)


def issue_demo_code(session: Session, act: Actor, *, person_id: str) -> str:
    """Return the current one-time code of a demo account, and make it usable again if it was used.

    Otherwise a visitor who switches users quickly would run out of codes after two sign-ins in 30 seconds.
    Raises `NotFound` unless the person has the demo authenticator, so real users' codes stay single-use.
    """
    app, secret = session.get(Totp, person_id, with_for_update=True), _secret(person_id)
    if app is None or secret_of(app) != secret:
        raise NotFound
    step = totp.step_of(act.at)
    app.last_step = min(app.last_step, step - 1)
    return totp.code_of_step(secret, step)


def has_published_password(session: Session, person_id: str, published: str) -> bool:
    """Return True if the account's password is *published*.

    The check is cached and not rate-limited: never pass it user input.
    """
    password_hash = session.scalar(sa.select(Person.password_hash).where(Person.id == person_id))
    return _matches_published(password_hash, published)


@lru_cache(maxsize=64)
def _matches_published(password_hash: str | None, published: str) -> bool:
    return passwords.matches(password_hash, published)


def seconds_left(act: Actor) -> int:
    """Return the number of seconds until the current codes change."""
    return totp.STEP - int(act.at.timestamp()) % totp.STEP
