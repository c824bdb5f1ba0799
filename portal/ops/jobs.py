"""The background job that deletes stored files that no row refers to."""

from __future__ import annotations

from datetime import timedelta
from functools import partial

from portal import db
from portal.core.actor import Actor
from portal.jobs.registry import JobRegistry, Lane, throttle_check
from portal.letters.installation import Installation
from portal.ops.backup.file_refs import list_referenced_digests
from portal.ops.backup.ownership import owns_file_stores


def register_jobs(jobs: JobRegistry, installation: Installation) -> None:
    jobs.add_periodic(
        Lane.slow,
        "files.sweep",
        every=timedelta(days=1),
        run=partial(_delete_orphans, installation),
        due=throttle_check(timedelta(hours=1), installation.files.may_have_orphans),
    )


def _delete_orphans(installation: Installation, act: Actor) -> None:
    if owns_file_stores(act, house=installation):
        installation.files.sweep(
            partial(db.read, list_referenced_digests, act, where=db.PERMANENT_FILES), act.at
        )
        installation.passing.sweep(
            partial(db.read, list_referenced_digests, act, where=db.TEMPORARY_FILES), act.at
        )
