"""Register the background job that sends password reset links."""

from __future__ import annotations

from portal.identity import service as identity
from portal.jobs.registry import JobRegistry, Lane


def register_jobs(jobs: JobRegistry) -> None:
    jobs.add_handler(Lane.fast, identity.RESET_JOB, identity.send_reset_link)
