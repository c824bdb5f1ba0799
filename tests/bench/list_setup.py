"""Import works into a new installation, and print the campaign's ID and the seconds that the import took.

``list_setup.py FOLDER [LIST]`` creates a member for each file in FOLDER, and enqueues a check against LIST.
The previous release's copy is run too, so keep the arguments and the output.
"""

import os
import sys
import time
from pathlib import Path

from portal import db
from portal.core.actor import Actor
from portal.letters.installation import Installation
from portal.rehearsal import scenario
from portal.worker import make_worker
from portal.works import tasks
from portal.works.lists import uploads
from portal.works.submissions.latest import get_latest_submissions
from portal.works.submissions.review import return_submission
from portal.works.submissions.service import submit_list
from tests.faults.coalition import acting, build_coalition, open_portal
from tests.support.rows import query_column


def _main(folder: Path, published: Path | None = None) -> None:
    files = sorted(folder.iterdir())
    with open_portal(os.environ) as app:
        db.run_migrations(db.get_database())
        installation = app.extensions["rensho-installation"]
        coalition = build_coalition(app, companies=len(files))
        (campaign_id,) = query_column("SELECT id FROM campaign")
        for member_id, submission in db.fetch(get_latest_submissions, campaign_id).items():
            scope = {"campaign_id": campaign_id, "member_id": member_id, "submission_id": submission.id}
            db.run(return_submission, acting(coalition.staff), **scope, reason="Send the full list.")
        make_worker(installation).drain()
        started = time.perf_counter()
        for user, file in zip(coalition.signatories, files, strict=True):
            _import_works(acting(user), installation, campaign_id, file)
        print(campaign_id, time.perf_counter() - started)
        for actor in map(acting, coalition.signatories):
            db.run(submit_list, actor, campaign_id=campaign_id, member_id=actor.member_id, consent="public")
        make_worker(installation).drain()
        if published:
            scenario.enqueue_list_check(
                acting(coalition.staff), installation, campaign_id, published.name, published.read_bytes()
            )


def _import_works(actor: Actor, installation: Installation, campaign_id: str, file: Path) -> None:
    """Upload a file, let the worker read it, and confirm the preview."""
    scope = {"campaign_id": campaign_id, "member_id": actor.member_id}
    digest = installation.passing.put(file.read_bytes())
    db.run(tasks.enqueue_read_upload, actor, **scope, file_name=file.name, given=digest)
    make_worker(installation).drain()
    preview = db.read(uploads.get_upload_preview, actor, **scope)
    db.run(uploads.confirm_upload, actor, **scope, upload_id=preview.upload.id)


if __name__ == "__main__":
    _main(*map(Path, sys.argv[1:]))
