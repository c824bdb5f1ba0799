"""Signing in, in one step or two, and changing the password. Use cases that run their own transactions.

Hashing takes 30 to 50 ms, and on SQLite a write transaction keeps every other writer waiting. So what
checks a password counts the attempt in one transaction, hashes outside, and decides in another.

Whoever has a second factor is signed in only when that is given too; whether there is one is told only to
those who have given the right password.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, Factor, FactorKind
from portal.core.errors import FieldError, Forbidden, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.identity import challenges, rate_limits
from portal.identity.mfa import verification
from portal.identity.mfa.service import enrolled_factors
from portal.identity.mfa.verification import Answer, Purpose
from portal.identity.models import Person, SignInSession
from portal.identity.people import activity, emails, passwords
from portal.identity.people.activity import EventKind
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import current_person
from portal.identity.sessions import SessionGrant, SessionView, load_session, open_session, renew, revoke

RESET: Final = "reset"
"""The kind of challenge whose link sets another password (`portal.identity.login.password_reset`)."""
_STEP: Final = "second-step"
_STEP_LASTS: Final = timedelta(minutes=10)


@dataclass(frozen=True)
class SecondStep:
    """The password was right; a second factor is asked. ``token`` is for the form of the next page only.

    ``passkey``, ``app``, ``recovery``: what the person has to give.
    """

    token: str
    passkey: bool
    app: bool
    recovery: bool


def _wrong() -> Forbidden:
    return Forbidden(msg("The e-mail address and the password do not belong together."))


def sign_in(act: Actor, *, email: str, password: str) -> SessionGrant | SecondStep:
    """A new session, or what is asked next, if address and password belong together. Own transactions.

    Raises `Forbidden` with one and the same sentence, after the same work, whether the account is
    unknown, disabled, without a password, or the password wrong; `TooMany` after many attempts.
    """
    passwords.warm_up()  # else the first unknown account of a process would take twice as long
    limits = rate_limits.limits("sign-in", act, account=address_key(email))
    db.run(rate_limits.enter, act, limits=limits)

    def find(session: Session, _act: Actor) -> tuple[str | None, str | None]:
        row = session.scalars(sa.select(Person).where(Person.email_key == address_key(email))).first()
        usable = row is not None and row.disabled_at is None
        return (row.id, row.password_hash) if usable and row is not None else (None, None)

    person_id, password_hash = db.read(find, act)
    if not passwords.matches(password_hash, password) or person_id is None:
        db.run(activity.failed, act, email=email)
        raise _wrong()

    def enter(session: Session, act: Actor, *, person_id: str) -> SessionGrant | SecondStep:
        rate_limits.succeeded(session, act, limits=limits)
        if session.scalar(sa.select(Person.password_hash).where(Person.id == person_id)) != password_hash:
            raise _wrong()
        if enrolled_factors(session, person_id).has_second:
            return _ask_second(session, act, person_id)
        return open_session(session, act, person_id=person_id, factors=[Factor(FactorKind.password, act.at)])

    return db.run(enter, act, person_id=person_id)


def _ask_second(session: Session, act: Actor, person_id: str) -> SecondStep:
    token = challenges.issue(session, act, kind=_STEP, valid_for=_STEP_LASTS, person_id=person_id)
    return _second_step(session, person_id, token)


def _second_step(session: Session, person_id: str, token: str) -> SecondStep:
    has = enrolled_factors(session, person_id)
    return SecondStep(token, bool(has.passkeys), has.app_since is not None, has.recovery_left > 0)


def look_second_step(session: Session, act: Actor, *, token: str) -> SecondStep | None:
    """What the second step of this token asks; None if it is over."""
    asked = challenges.look(session, act, kind=_STEP, token=token)
    return None if asked is None or asked.person_id is None else _second_step(session, asked.person_id, token)


def _too_late() -> Forbidden:
    return Forbidden(
        msg("This sign-in took too long, or was finished already. Begin with your password again.")
    )


def _step_purpose(session: Session, act: Actor, token: str) -> tuple[Purpose, datetime]:
    asked = challenges.look(session, act, kind=_STEP, token=token)
    if asked is None:
        raise _too_late()
    return Purpose(verification.SECOND_STEP, asked.id, asked.person_id), asked.created_at


def ask_second_passkey(session: Session, act: Actor, *, token: str) -> str:
    """What the browser is given for the second step, as JSON. Raises `Forbidden` if the step is over."""
    return verification.ask(session, act, purpose=_step_purpose(session, act, token)[0])


def take_second_step(act: Actor, *, token: str, answer: Answer) -> SessionGrant:
    """A new session with two factors, if *answer* is the person's. Runs its own transactions.

    Raises `ValidationError` for a wrong answer, `TooMany` after many, `Forbidden` if the step is over.
    """
    purpose, password_at = db.read(lambda session, act: _step_purpose(session, act, token), act)
    try:
        factor = verification.check(act, answer, purpose=purpose, recovery=True)
    except ValidationError:
        assert purpose.person_id is not None
        db.run(activity.note, act, purpose.person_id, EventKind.second_failed)
        raise

    def enter(session: Session, act: Actor) -> SessionGrant:
        asked = challenges.take(session, act, kind=_STEP, token=token, refusal=_too_late())
        assert asked.person_id is not None
        both = [Factor(FactorKind.password, password_at), factor]
        return open_session(session, act, person_id=asked.person_id, factors=both)

    return db.run(enter, act)


def sign_in_with_passkey(act: Actor, *, answer: str) -> SessionGrant:
    """A new session of whoever holds the passkey; that is two factors by itself. Own transactions.

    Raises `ValidationError`.
    """
    person_id, factor = verification.check_passkey(act, answer, purpose=verification.SIGN_IN)
    return db.run(open_session, act, person_id=person_id, factors=[factor])


def strengthen_purpose(view_id: str, person_id: str) -> Purpose:
    """What a second factor is for that is given in a session which was begun with one."""
    return Purpose(verification.STRENGTHEN, view_id, person_id, view_id)


def strengthen(act: Actor, *, token: str, answer: Answer) -> SessionGrant:
    """Give the second factor in a session that was begun without: it has another token then.

    Runs its own transactions. Raises `ValidationError`, `TooMany`, `NotFound` for an ended session.
    """
    view = db.read(_live, act, token=token)
    factor = verification.check(
        act, answer, purpose=strengthen_purpose(view.id, view.person_id), recovery=True
    )
    return db.run(renew, act, token=token, factors=[factor])


def _live(session: Session, act: Actor, *, token: str) -> SessionView:
    view = load_session(session, token, act.at)
    if view is None:
        raise NotFound
    return view


def check_own_password(token: str, password: str, act: Actor) -> SessionView:
    """The live session with this token, if *password* is its person's. Runs its own transactions.

    Raises `ValidationError` for another password, `TooMany` after many attempts, `NotFound` for an ended session.
    """

    def find(session: Session, act: Actor) -> tuple[SessionView, str | None]:
        view = _live(session, act, token=token)
        return view, session.get_one(Person, view.person_id).password_hash

    view, password_hash = db.read(find, act)
    limits = rate_limits.limits("step-up", act, session=view.id)
    db.run(rate_limits.enter, act, limits=limits)
    if not passwords.matches(password_hash, password):
        raise ValidationError([FieldError("password", msg("This is not your password."))])
    db.run(rate_limits.succeeded, act, limits=limits)
    return view


def change_password(act: Actor, *, token: str, old: str, new: str) -> SessionGrant:
    """Set another password and end all other sessions of the person; this one gets another token.

    Runs its own transactions. Raises `ValidationError` if the old one is wrong or the new one not good enough.
    """
    current_person(act)
    view = check_own_password(token, old, act)
    second = db.read(lambda session, _act: enrolled_factors(session, view.person_id).has_second, act)
    problem = passwords.problem(new, (view.email, view.person_name), second_factor=second)
    if problem is None and new == old:
        problem = msg("The new password is the old one.")
    if problem is not None:
        raise ValidationError([FieldError("new", problem)])
    new_hash = passwords.hashed(new)

    def store(session: Session, act: Actor) -> SessionGrant:
        row = db.lock(session, Person, view.person_id)
        row.password_hash, row.password_short = new_hash, passwords.is_short(new)
        for kind in (_STEP, RESET):
            challenges.drop(session, act, kind=kind, person_id=view.person_id)
        activity.note(session, act, row.id, EventKind.password_changed)
        emails.password_changed(session, act, row, by_reset=False)
        revoke(session, act, SignInSession.person_id == view.person_id, SignInSession.id != view.id)
        log.append(session, act, "identity:password:changed", "account", {})
        return renew(session, act, token=token, factors=[Factor(FactorKind.password, act.at)])

    return db.run(store, act)
