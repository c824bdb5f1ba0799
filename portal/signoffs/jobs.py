"""Background jobs for votes: close them, report their progress and send reminders."""

from __future__ import annotations

from datetime import timedelta

from portal import db
from portal.core.actor import Actor
from portal.jobs.registry import JobRegistry, Lane, throttle_check
from portal.signoffs.requests import dispatch
from portal.signoffs.rounds import closing, deadline_warning, progress, reminders
from portal.signoffs.schedule import confirmation
from portal.works import service as works


def register_jobs(jobs: JobRegistry) -> None:
    jobs.add_handler(Lane.fast, works.LIST_SUBMITTED_JOB, confirmation.handle_list_submitted)
    jobs.add_periodic(
        Lane.fast,
        "signoffs.report",
        every=timedelta(seconds=10),
        run=progress.report_milestones,
        # The check counts the votes of every open round, which is too much work for each poll.
        due=throttle_check(
            timedelta(seconds=10), lambda act: bool(db.read(progress.list_rounds_to_report, act))
        ),
    )
    jobs.add_periodic(
        Lane.fast,
        "signoffs.close",
        every=timedelta(seconds=10),
        run=_close_rounds,
        due=lambda act: bool(db.read(closing.list_due_rounds, act)),
    )
    jobs.add_periodic(
        Lane.slow,
        "signoffs.remind",
        every=timedelta(minutes=10),
        run=lambda act: reminders.send_due_reminders(act) > 0,
        due=lambda act: bool(db.read(reminders.list_rounds_to_remind, act)),
    )
    jobs.add_periodic(
        Lane.slow,
        "signoffs.warn",
        every=timedelta(minutes=10),
        run=deadline_warning.send_warnings,
        due=throttle_check(
            timedelta(minutes=10), lambda act: bool(db.read(deadline_warning.list_rounds_to_warn, act))
        ),
    )
    jobs.add_periodic(
        Lane.slow,
        "signoffs.hand_over",
        every=timedelta(minutes=10),
        run=_hand_over_requests,
        due=throttle_check(timedelta(minutes=10), lambda _act: bool(db.fetch(dispatch.find_replaced))),
    )


def _hand_over_requests(act: Actor) -> None:
    while db.run(dispatch.hand_over_replaced, act):
        pass


def _close_rounds(act: Actor) -> None:
    closing.close_due_rounds(act)
