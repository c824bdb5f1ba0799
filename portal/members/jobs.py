"""Background jobs for members: expiry warnings and invitation reminders."""

from __future__ import annotations

from datetime import timedelta
from functools import partial

from portal import db
from portal.core.actor import Actor
from portal.jobs.registry import JobRegistry, Lane
from portal.members import service as members


def register_jobs(jobs: JobRegistry) -> None:
    jobs.add_periodic(
        Lane.fast,
        "members.warn",
        every=timedelta(hours=1),
        run=_warn_of_expiry,
        due=partial(db.read, members.has_expiring_authority),
    )
    jobs.add_periodic(
        Lane.slow,
        "members.remind",
        every=timedelta(minutes=10),
        run=lambda act: members.send_due_invitation_reminders(act) > 0,
        due=lambda act: bool(db.read(members.list_due_invitation_reminders, act)),
    )


def _warn_of_expiry(act: Actor) -> None:
    db.run(members.send_expiry_warnings, act)
