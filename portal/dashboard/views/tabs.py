"""The Status and Letter tabs of a campaign, which redirect to whichever page is current."""

from __future__ import annotations

from flask import redirect, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.permissions import Permission
from portal.dashboard import progress
from portal.dashboard.views.base import bp
from portal.drafting import service as drafting
from portal.web.access import route
from portal.web.context import current_actor


@route(bp, "/campaigns/<campaign_id>/status", Permission.board_read)
def status(campaign_id: str) -> ResponseReturnValue:
    """Redirect to the status page of the current vote, or to the overview if nothing has been sent."""
    round_ = db.read(progress.get_campaign_status, current_actor(), campaign_id).round
    if round_ is None:
        return redirect(url_for("desk.board", campaign_id=campaign_id), 303)
    return redirect(url_for("signoffs.show", round_id=round_.id), 303)


@route(bp, "/campaigns/<campaign_id>/letter", Permission.letter_read)
def letter(campaign_id: str) -> ResponseReturnValue:
    """Redirect to the text of the campaign's letter, or to the list unless there is exactly one."""
    act = current_actor()
    letters = db.read(drafting.list_letters, act, campaign_id=campaign_id)
    if len(letters) != 1:
        return redirect(url_for("drafting.letters", campaign_id=campaign_id), 303)
    [only] = letters
    if only.latest is not None:
        return redirect(url_for("drafting.revision", revision_id=only.latest.id), 303)
    can_edit = act.may(Permission.text_edit) and only.abandoned_at is None
    return redirect(url_for("drafting.edit" if can_edit else "drafting.letter", letter_id=only.id), 303)
