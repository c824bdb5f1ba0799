"""Helpers for tests of sessions, password reset and timing, on either database."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.core.actor import Actor, StepUpProof, system_actor
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.identity.models import Person
from portal.jobs.worker import Worker
from portal.members import service as members
from portal.members.models import Seat
from portal.notifications import mailer
from portal.notifications.models import Message
from tests.conftest import make_act
from tests.identity.pages import Browser, small_app
from tests.support.sessions import two_factors

PASSWORD = "four ginkgo leaves on my desk"
NEW = "seven crows above the harbour"


def now() -> Actor:
    return system_actor(datetime.now(UTC))


def person(email: str = "aya@mizuki.example", name: str = "水城 彩", password: str | None = PASSWORD) -> Any:
    return db.run(identity.create_person, now(), email=email, name=name, language="en", password=password)


def staff(email: str, *roles: Role) -> tuple[Any, Any]:
    """Create a staff user with these roles and return the person and the seat."""
    user = person(email, email.partition("@")[0])
    return user, db.run(members.add_seat, now(), person_id=user.id, member_id=None, roles=roles)


def proven(who: Any, *roles: Role, at: datetime | None = None) -> Actor:
    """Return an actor for *who* with a step-up proof that covers every action."""
    act = make_act(*roles, person_id=who.id, at=at)
    return Actor(**{**act.__dict__, "proof": StepUpProof(None, "", act.at, two_factors(act.at)[:1])})


def work(app: Flask) -> None:
    """Run the worker until all due jobs and emails are processed."""
    worker: Worker = app.extensions["rensho-worker"]()
    worker.drain()


@dataclass(frozen=True)
class Mail:
    """A rendered email."""

    to: str
    template: str
    subject: str
    text: str
    link: str


def mails(template: str | None = None) -> list[Mail]:
    """Return the queued and sent identity emails, oldest first. ``link`` is empty once it has been wiped."""

    def find(session, _act):
        rows = session.scalars(sa.select(Message).order_by(Message.id)).all()
        return [(row.recipient, row.template, row.language, row.context, row.secret) for row in rows]

    rendered = []
    for to, name, language, context, secret in db.read(find, now()):
        if not name.startswith("identity/") or template not in {None, name.removeprefix("identity/")}:
            continue
        from portal.notifications import delivery

        secret_context = mailer.current().decrypt(secret) if secret else {"path": ""}
        subject, text = delivery.written(name, language, {**context, **secret_context}, mailer.current())
        rendered.append(Mail(to, name.removeprefix("identity/"), subject, text, secret_context["path"]))
    return rendered


def do_jobs(at: datetime | None = None) -> None:
    """Run pending password reset jobs without delivering mail, which would wipe the links."""
    from portal.jobs.models import Job, JobState

    def due(session, _act):
        rows = session.scalars(
            sa.select(Job).where(Job.kind == identity.RESET_JOB, Job.state == JobState.ready)
        )
        return [(row.id, row.payload) for row in rows]

    act = system_actor(at or datetime.now(UTC))
    for job_id, payload in db.read(due, act):
        identity.mail_link(act, payload)
        db.run(
            lambda s, _a, i=job_id: s.execute(sa.update(Job).where(Job.id == i).values(state=JobState.done)),
            act,
        )


def reset_link(browser: Browser, email: str = "aya@mizuki.example") -> str:
    """Request a password reset in *browser* and return the path in the newest email."""
    browser.post("/reset", email=email)
    do_jobs()
    return mails("reset")[-1].link


def change(model: type, key: str, **values: Any) -> None:
    db.run(lambda s, _a: s.execute(sa.update(model).where(model.id == key).values(**values)), now())


__all__ = [
    "NEW",
    "PASSWORD",
    "Browser",
    "Mail",
    "Path",
    "Permission",
    "Person",
    "Seat",
    "change",
    "do_jobs",
    "mails",
    "new_id",
    "now",
    "person",
    "proven",
    "re",
    "reset_link",
    "small_app",
    "staff",
    "timedelta",
    "work",
]
