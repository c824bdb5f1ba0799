"""Helpers for tests of sessions, password reset and timing, on either database."""

from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any

import sqlalchemy as sa

from portal import db
from portal.core.actor import Actor, StepUpProof, system_actor
from portal.core.permissions import Role
from portal.identity.login.password_reset import JOB, send_reset_link
from portal.jobs.models import Job, JobState
from portal.members.seats.service import add_seat
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from tests.support.actors import make_actor, system_now
from tests.support.factories import make_account
from tests.support.queued_mail import get_values, list_message_rows
from tests.support.rows import update_row
from tests.support.sessions import AccountBrowser, two_factors

NEW_PASSWORD = "seven crows above the harbour"


def make_staff_account(email: str, *roles: Role) -> tuple[Any, Any]:
    """Create a staff user with these roles and return the person and the seat."""
    user = make_account(email, email.partition("@")[0])
    return user, db.run(add_seat, system_now(), person_id=user.id, member_id=None, roles=roles)


def make_stepped_up_actor(who: Any, *roles: Role) -> Actor:
    """Return an actor for *who* with a step-up proof that covers every action."""
    actor = make_actor(*roles, person_id=who.id)
    return replace(actor, proof=StepUpProof(None, "", actor.at, two_factors(actor.at)[:1]))


@dataclass(frozen=True)
class RenderedMail:
    """A rendered email."""

    to: str
    template: str
    subject: str
    text: str
    link: str


def list_identity_mails(template: str = "") -> list[RenderedMail]:
    """Return the queued and sent identity emails, oldest first. ``link`` is empty once it has been wiped."""
    rendered = []
    for row in list_message_rows(Message.template.like(f"identity/{template or '%'}")):
        values = {"path": "", **get_values(row)}
        subject, text = render_email(row.template, row.language, values, mailer.get_mailer())
        name = row.template.removeprefix("identity/")
        rendered.append(RenderedMail(row.recipient, name, subject, text, values["path"]))
    return rendered


def run_reset_jobs(at: datetime | None = None) -> None:
    """Run pending password reset jobs without delivering mail, which would wipe the links."""
    due = sa.select(Job).where(Job.kind == JOB, Job.state == JobState.ready)
    for job in db.fetch(lambda session: session.scalars(due).all()):
        send_reset_link(system_actor(at or datetime.now(UTC)), job.payload)
        update_row(Job, job.id, state=JobState.done)


def request_reset_link(browser: AccountBrowser, email: str = "aya@mizuki.example") -> str:
    """Request a password reset in *browser* and return the path in the newest email."""
    browser.post("/reset", email=email)
    run_reset_jobs()
    return list_identity_mails("reset")[-1].link
