"""Staff asks of a running vote what it would come to if some members approved."""

from __future__ import annotations

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.permissions import Permission
from portal.signoffs import service
from portal.signoffs.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor


@route(bp, "/rounds/<round_id>/what-if", Permission.countersignature_read)
def what_if(round_id: str) -> ResponseReturnValue:
    """The vote counted as if the members that are ticked had approved; nothing is kept."""
    act = current_actor()
    view = db.read(service.get_round, act, round_id=round_id)
    supposed = db.read(service.suppose, act, round_id=round_id, approving=request.args.getlist("approves"))
    return render_template("signoffs/what_if.html", round=view, supposed=supposed)
