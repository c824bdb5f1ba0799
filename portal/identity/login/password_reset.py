"""A forgotten password: a link by mail to the account's own address sets another.

Whoever asks learns nothing: the request does the same work for every address, an account's or not. It
leaves a job, and the worker, whose time nobody can measure, finds out whether there is an account and
writes the mail. The link is good once and for 30 minutes, only the newest counts, and it takes no second
factor away and signs nobody in: after it, one signs in as always (OWASP ASVS 5.0 V6.4.3, NIST SP
800-63B-4 §4.2).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.identity import challenges, rate_limits
from portal.identity.login.service import RESET
from portal.identity.mfa.service import enrolled_factors
from portal.identity.models import Challenge, Person, SignInSession
from portal.identity.people import activity, emails, passwords
from portal.identity.people.activity import EventKind
from portal.identity.people.email_addresses import address_key, address_problem
from portal.identity.sessions import revoke
from portal.jobs import queue

VALID_FOR: Final = timedelta(minutes=30)
"""How long the link in the mail is good."""
MOST_MAILS: Final = 3
"""Mails to one account in an hour; what is asked beyond is passed over without telling."""
JOB: Final = "identity.reset"
_ASKED: Final = "reset-asked"
_ASKED_FOR: Final = timedelta(hours=1)


@dataclass(frozen=True)
class ResetView:
    """Whose password the link sets."""

    person_id: str
    email: str
    name: str
    shortest: int
    """Characters that the password needs at least: fewer where there is a second factor."""


def ask_for_reset(act: Actor, *, email: str) -> None:
    """Have a link sent to *email*, if it is an account's. Runs its own transactions.

    Raises `ValidationError` for what is no address, `TooMany` after many requests. What it does, and how long
    that takes, is the same for every address.
    """
    if problem := address_problem(email):
        raise ValidationError([FieldError("email", problem)])
    db.run(rate_limits.enter, act, limits=rate_limits.limits("reset", act, account=address_key(email)))

    def leave_a_job(session: Session, act: Actor) -> None:
        asked = {"email": email.strip(), "address": act.address, "user_agent": act.user_agent}
        token = challenges.issue(session, act, kind=_ASKED, valid_for=_ASKED_FOR, data=asked)
        # The token is no secret here: it only names the row, from which the address is deleted in a day.
        queue.add(session, JOB, f"{JOB}:{token}", {"asked": token}, act.at)

    db.run(leave_a_job, act)


def mail_link(act: Actor, payload: Mapping[str, Any]) -> None:
    """The worker's part: find out whether there is an account, and write to it."""
    db.run(_mail_link, act, asked=payload["asked"])


def _mail_link(session: Session, act: Actor, *, asked: str) -> None:
    found = challenges.look(session, act, kind=_ASKED, token=asked)
    if found is None:
        return  # done before, or too late
    challenges.take(session, act, kind=_ASKED, token=asked, refusal=NotFound())
    key = address_key(found.data["email"])
    person = session.scalars(sa.select(Person).where(Person.email_key == key).with_for_update()).first()
    if person is None or person.disabled_at is not None or _had_enough(session, act, person.id):
        return
    act = replace(  # the worker writes it down as what it is: asked for by whoever came from there
        act,
        person_id=person.id,
        roles=frozenset(),
        address=found.data["address"],
        user_agent=found.data["user_agent"],
    )
    if person.password_hash is None:
        # A password would be a way in past the company's own sign-in, which it never had.
        challenges.issue(session, act, kind=RESET, valid_for=timedelta(), person_id=person.id)
        emails.tell(session, act, person, "no_password", **emails.place(act, person.language))
        return
    challenges.drop(session, act, kind=RESET, person_id=person.id)
    token = challenges.issue(session, act, kind=RESET, valid_for=VALID_FOR, person_id=person.id)
    activity.note(session, act, person.id, EventKind.reset_asked)
    log.append(session, act, "identity:reset:asked", "account", {})
    emails.tell(
        session,
        act,
        person,
        "reset",
        secret={"path": f"/reset/{token}"},
        expires_at=(act.at + VALID_FOR).isoformat(),
        **emails.place(act, person.language),
    )


def _had_enough(session: Session, act: Actor, person_id: str) -> bool:
    query = sa.select(sa.func.count()).select_from(Challenge)
    within = (Challenge.person_id == person_id, Challenge.created_at > act.at - timedelta(hours=1))
    return (session.scalar(query.where(Challenge.kind == RESET, *within)) or 0) >= MOST_MAILS


def _refusal() -> NotFound:
    return NotFound(
        msg("This link is not (or no longer) valid: it works once, for 30 minutes. Ask for a new one.")
    )


def read_reset(session: Session, act: Actor, *, token: str) -> ResetView:
    """Whose password the link sets. Changes nothing. Raises `NotFound` for a link that is worth nothing."""
    found = challenges.look(session, act, kind=RESET, token=token)
    person = session.get(Person, found.person_id) if found and found.person_id else None
    if person is None or person.disabled_at is not None:
        raise _refusal()
    shortest = passwords.shortest(second_factor=enrolled_factors(session, person.id).has_second)
    return ResetView(person.id, person.email, person.name, shortest)


def reset(act: Actor, *, token: str, new: str) -> None:
    """Set another password by the link; every session of the person ends, and nobody is signed in.

    Runs its own transactions. Raises `NotFound` for a link that is worth nothing (any more), `ValidationError` for
    a password that is not good enough; the link can then be used again.
    """
    view = db.read(read_reset, act, token=token)
    second = db.read(lambda session, _act: enrolled_factors(session, view.person_id).has_second, act)
    problem = passwords.problem(new, (view.email, view.name), second_factor=second)
    if problem is None and _is_the_present_one(act, view, new):
        problem = msg("The new password is the old one.")
    if problem is not None:
        raise ValidationError([FieldError("new", problem)])
    new_hash = passwords.hashed(new)

    def store(session: Session, act: Actor) -> None:
        challenges.take(session, act, kind=RESET, token=token, refusal=_refusal())
        person = db.lock(session, Person, view.person_id)
        if person.disabled_at is not None:
            raise _refusal()
        person.password_hash, person.password_short = new_hash, passwords.is_short(new)
        challenges.drop_all(session, act, person_id=person.id)  # a sign-in half done with the old one, too
        revoke(session, act, SignInSession.person_id == person.id)
        activity.note(session, act, person.id, EventKind.password_reset)
        log.append(session, act, "identity:password:reset", "account", {})
        emails.password_changed(session, act, person, by_reset=True)

    db.run(store, act)


def _is_the_present_one(act: Actor, view: ResetView, new: str) -> bool:
    present = db.read(lambda s, _act: s.get_one(Person, view.person_id).password_hash, act)
    return passwords.matches(present, new)
