"""Download the changes since the previous submission as CSV. Long lists use a background task."""

from __future__ import annotations

from typing import Any

from flask import request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.permissions import Permission
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.responses import make_download_response
from portal.works.submissions import changes
from portal.works.views.base import bp, member_scope, redirect_to_task, render_page


def _send_changes(act: Actor, campaign_id: str, **source: Any) -> ResponseReturnValue:
    scope = {"campaign_id": campaign_id, **source}
    list_changes = db.read(changes.get_list_changes, act, **scope)
    listed = () if list_changes is None else list_changes.listed
    if listed is not None:
        return make_download_response(
            changes.write_changes_csv(listed, current_language()), "changes.csv", "text/csv"
        )
    if request.method == "POST":
        return redirect_to_task(db.run(changes.enqueue_changes_export, act, **scope))
    return render_page("changes", act, campaign_id, changes=list_changes)


@route(bp, "/campaigns/<campaign_id>/works/changes.csv", Permission.works_read, methods=("GET", "POST"))
def own_changes(campaign_id: str) -> ResponseReturnValue:
    """Download the changes in the acting member's draft since its last submission."""
    act = current_actor()
    return _send_changes(act, **member_scope(act, campaign_id))


@route(
    bp,
    "/campaigns/<campaign_id>/works/members/<member_id>/submissions/<submission_id>/changes.csv",
    Permission.works_read,
    methods=("GET", "POST"),
)
def submitted_changes(campaign_id: str, member_id: str, submission_id: str) -> ResponseReturnValue:
    """Download the changes in a submission since the previous one."""
    return _send_changes(current_actor(), campaign_id, member_id=member_id, submission_id=submission_id)
