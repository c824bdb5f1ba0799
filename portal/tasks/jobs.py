"""The background jobs that run users' tasks and notify them of the result."""

from __future__ import annotations

from collections.abc import Mapping

from portal.jobs.registry import JobRegistry, Lane
from portal.tasks import service as tasks
from portal.tasks.runner import Work


def register_jobs(jobs: JobRegistry, task_handlers: Mapping[str, Work]) -> None:
    jobs.add_handler(Lane.slow, tasks.DO, tasks.doer(task_handlers))
    jobs.add_handler(Lane.fast, tasks.TELL, tasks.teller())
