"""The staff page for simulating a round's result."""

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
    """Show the result as if the selected members had approved. Nothing is stored."""
    act = current_actor()
    view = db.read(service.get_round, act, round_id=round_id)
    outcome = db.read(
        service.simulate_approvals, act, round_id=round_id, approving=request.args.getlist("approves")
    )
    return render_template("signoffs/what_if.html", round=view, supposed=outcome)
