"""Jobs for emailed letters and announcements, and the background task that exports a case file."""

from datetime import timedelta
from functools import partial

from portal import db
from portal.campaigns.sharing import MENTIONS_JOB
from portal.config.settings import Settings
from portal.core.actor import Actor
from portal.correspondence import announcements, email_outcomes, emails, text_review
from portal.correspondence.escalation import case_file
from portal.jobs.registry import JobRegistry, Lane, throttle_check
from portal.letters.installation import Installation
from portal.tasks.runner import TaskHandler


def register_jobs(jobs: JobRegistry) -> None:
    jobs.add_handler(
        Lane.slow,
        emails.REPLIES_JOB,
        lambda actor, payload: db.run(announcements.announce_response, actor, **payload),
    )
    jobs.add_handler(Lane.slow, MENTIONS_JOB, text_review.report_mentions)
    jobs.add_periodic(
        Lane.fast,
        "correspondence.record_outcomes",
        every=timedelta(seconds=2),
        run=partial(db.run, email_outcomes.record_outcomes),
        due=partial(db.read, email_outcomes.has_new_outcome),
    )


def register_overdue_job(jobs: JobRegistry, settings: Settings) -> None:
    def announce(actor: Actor) -> None:
        for campaign_id in db.read(announcements.list_overdue_cases, actor, settings):
            db.run(announcements.announce_overdue, actor, campaign_id=campaign_id, settings=settings)

    hour = timedelta(hours=1)
    due = throttle_check(hour, lambda actor: bool(db.read(announcements.list_overdue_cases, actor, settings)))
    jobs.add_periodic(Lane.slow, "correspondence.announce_overdue", every=hour, run=announce, due=due)


def get_task_handlers(installation: Installation) -> dict[str, TaskHandler]:
    return {case_file.CASE_FILE_TASK: case_file.make_case_file_handler(installation)}
