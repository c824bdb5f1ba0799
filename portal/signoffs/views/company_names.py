"""The page on which a company that has signed confirms its corrected name."""

from __future__ import annotations

from collections.abc import Mapping

from flask import redirect, render_template, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.members import service as members
from portal.signoffs import service
from portal.signoffs.answers import company_names
from portal.signoffs.forms.answers import ConfirmNameForm
from portal.signoffs.rounds.frame import list_issuer_ids
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.views.base import bp, refresh_shown_field
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.responses import flash_and_redirect


@bp.app_template_global("current_issuer_names")
def _list_issuer_names(view: service.RoundView) -> list[Mapping[str, str]]:
    """Return the joint issuers' current names, which do not reveal whether they have signed."""
    issuer_ids = list_issuer_ids(view.frame)
    names = db.fetch(members.member_names, issuer_ids)
    return [names[member_id] for member_id in issuer_ids]


@route(bp, "/rounds/<round_id>/name", Permission.signoff_place, methods=("GET", "POST"))
def confirm_name(round_id: str) -> ResponseReturnValue:
    """Confirm the company's corrected name."""
    form = ConfirmNameForm().bind_to(round_id)
    if form.validate_on_submit():
        with form.catch_errors(PortalError, excluding=NotFound, inline=False):
            shown = form.shown.data or ""
            db.run(company_names.confirm_name, form.verify_step_up(), round_id=round_id, shown=shown)
            return flash_and_redirect(msg("Company name confirmed."), "signoffs.sign", round_id=round_id)
    ballot = db.read(service.get_ballot, current_actor(), round_id=round_id)
    lines = db.fetch(company_names.load_names, round_id, ballot.line)
    signed, current = (company_names.format_name(ballot.round, line) for line in lines)
    if signed == current:
        return redirect(url_for("signoffs.sign", round_id=round_id), 303)
    refresh_shown_field(
        form, company_names.digest_name(ballot.round, lines[1]), company_names.NAME_CHANGED_MESSAGE
    )
    page = render_template(
        "signoffs/confirm_name.html", round=ballot.round, signed=signed, current=current, form=form
    )
    return page, form.status_code


@bp.app_template_global("roll_member_ids")
def _get_roll_member_ids(round_id: str) -> set[str]:
    return {line.member_id for line in db.fetch(get_roll, round_id)}
