"""Helpers for tests of sessions, password reset and timing, on either database."""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

import sqlalchemy as sa

from portal import db
from portal.core.actor import Actor, StepUpProof, system_actor
from portal.core.permissions import Role
from portal.identity.login.password_reset import JOB, send_reset_link
from portal.members.seats.service import add_seat
from portal.notifications import mailer
from portal.notifications.models import Message
from tests.support.actors import make_actor, system_now
from tests.support.factories import make_account
from tests.support.sessions import AccountBrowser, two_factors

NEW_PASSWORD = "seven crows above the harbour"


def make_staff_account(email: str, *roles: Role) -> tuple[Any, Any]:
    """Create a staff user with these roles and return the person and the seat."""
    user = make_account(email, email.partition("@")[0])
    return user, db.run(add_seat, system_now(), person_id=user.id, member_id=None, roles=roles)


def make_stepped_up_actor(who: Any, *roles: Role, at: datetime | None = None) -> Actor:
    """Return an actor for *who* with a step-up proof that covers every action."""
    actor = make_actor(*roles, person_id=who.id, at=at)
    return Actor(**{**actor.__dict__, "proof": StepUpProof(None, "", actor.at, two_factors(actor.at)[:1])})


@dataclass(frozen=True)
class RenderedMail:
    """A rendered email."""

    to: str
    template: str
    subject: str
    text: str
    link: str


def list_identity_mails(template: str | None = None) -> list[RenderedMail]:
    """Return the queued and sent identity emails, oldest first. ``link`` is empty once it has been wiped."""

    def find(session, _actor):
        rows = session.scalars(sa.select(Message).order_by(Message.id)).all()
        return [(row.recipient, row.template, row.language, row.context, row.secret) for row in rows]

    rendered = []
    for to, name, language, context, secret in db.read(find, system_now()):
        if not name.startswith("identity/") or template not in {None, name.removeprefix("identity/")}:
            continue
        from portal.notifications.content.rendering import render_email

        secret_context = mailer.get_mailer().decrypt(secret) if secret else {"path": ""}
        subject, text = render_email(name, language, {**context, **secret_context}, mailer.get_mailer())
        rendered.append(
            RenderedMail(to, name.removeprefix("identity/"), subject, text, secret_context["path"])
        )
    return rendered


def run_reset_jobs(at: datetime | None = None) -> None:
    """Run pending password reset jobs without delivering mail, which would wipe the links."""
    from portal.jobs.models import Job, JobState

    def due(session, _actor):
        rows = session.scalars(sa.select(Job).where(Job.kind == JOB, Job.state == JobState.ready))
        return [(row.id, row.payload) for row in rows]

    actor = system_actor(at or datetime.now(UTC))
    for job_id, payload in db.read(due, actor):
        send_reset_link(actor, payload)
        db.run(
            lambda s, _a, i=job_id: s.execute(sa.update(Job).where(Job.id == i).values(state=JobState.done)),
            actor,
        )


def request_reset_link(browser: AccountBrowser, email: str = "aya@mizuki.example") -> str:
    """Request a password reset in *browser* and return the path in the newest email."""
    browser.post("/reset", email=email)
    run_reset_jobs()
    return list_identity_mails("reset")[-1].link


def update_row(model: type, key: str, **values: Any) -> None:
    db.run(lambda s, _a: s.execute(sa.update(model).where(model.id == key).values(**values)), system_now())
