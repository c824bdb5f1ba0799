"""The background job that delivers queued mail."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from portal.jobs.registry import JobRegistry, Lane
from portal.notifications import delivery


def register_jobs(jobs: JobRegistry) -> None:
    jobs.add_periodic(
        Lane.mail,
        "notifications.deliver",
        every=timedelta(seconds=1),
        run=lambda act: delivery.deliver_due(act.at, clock=lambda: datetime.now(UTC)) > 0,
        due=delivery.can_deliver,
    )
