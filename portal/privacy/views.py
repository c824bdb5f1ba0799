"""Pages about people's data: what is kept, one's own, and an account that is erased."""

from __future__ import annotations

import json
import logging
from functools import cache

from flask import Response, render_template, request, url_for
from flask.typing import ResponseReturnValue
from wtforms import HiddenField, IntegerField
from wtforms.validators import InputRequired, NumberRange

from portal import db
from portal.core.errors import Conflict, FieldError, NotFound, ProofNeeded, RateLimitExceeded, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.dashboard.views.base import bp
from portal.identity.views.base import keep_problems
from portal.members import service as members
from portal.privacy import data_export, erasure, retention
from portal.web.access import public, route
from portal.web.context import current_actor, language
from portal.web.forms import Form, StepUpForm
from portal.web.responses import as_file, flash_and_redirect

log = logging.getLogger(__name__)


@public(bp, "/privacy")
def privacy() -> ResponseReturnValue:
    """What is kept of people, why, and for how long."""
    act = current_actor()
    association = db.read(members.find_association, act)
    chosen = association.settings if association else {}
    return render_template(
        "desk/privacy.html",
        kinds=retention.KINDS,
        association=association,
        periods={one.key: retention.period(one, chosen) for one in retention.KINDS},
        may_change=act.may(Permission.association_edit),
    )


@cache
def _periods_form() -> type[Form]:
    """A number of days for each kind whose period staff chooses."""
    fields = {
        one.setting: IntegerField(one.key, [InputRequired(), NumberRange(*one.choice)])
        for one in retention.CHOSEN
        if one.choice
    }
    return type("PeriodsForm", (Form,), {**fields, "shown": HiddenField()})


@route(bp, "/association/periods", Permission.association_edit, methods=["GET", "POST"])
def periods() -> ResponseReturnValue:
    """For how long things are kept, where law leaves the choice."""
    association = db.read(members.find_association, current_actor())
    if association is None:
        raise NotFound(msg("The association’s name and address have not been entered yet."))
    now = {one.setting: retention.kept_days(one.key, association.settings) for one in retention.CHOSEN}
    form = _periods_form()(shown=association.digest, **now)
    for one in retention.CHOSEN:
        form[one.setting].label.text = one.what.render(language())
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        chosen = {name: form[name].data for name in now}
        try:
            db.run(members.choose, current_actor(), choices=chosen, shown=form["shown"].data or "")
        except Conflict as error:
            problems = (FieldError("", error.sentence),)
        else:
            return flash_and_redirect(msg("The periods have been changed."), "desk.privacy")
    page = render_template("desk/periods.html", form=form, kinds=retention.CHOSEN, problems=problems)
    return page, 422 if request.method == "POST" else 200


@route(bp, "/account/data", Permission.own_account_use)
def own() -> ResponseReturnValue:
    """One's own data: take them along, or ask to have them erased."""
    return render_template("desk/own_data.html")


@route(bp, "/account/data.json", Permission.own_account_use)
def own_file() -> ResponseReturnValue:
    """One's own data as a file."""
    found = db.read(data_export.gather, current_actor())
    text = json.dumps(found, ensure_ascii=False, indent=2)
    return Response(
        text, mimetype="application/json", headers={"Content-Disposition": as_file("my-data.json")}
    )


@route(bp, "/account/data/erasure", Permission.own_account_use, methods=["POST"])
def ask_erasure() -> ResponseReturnValue:
    """Ask the association to erase one's own account."""
    db.run(erasure.ask, current_actor())
    return flash_and_redirect(
        msg("The association has been asked to erase your account. It answers you by mail."), "desk.own"
    )


class EraseForm(StepUpForm):
    """The digest of what was shown about the account."""

    permission = Permission.person_manage
    shown = HiddenField()


@route(bp, "/people/<person_id>/erase", Permission.person_manage, methods=["GET", "POST"])
def erase(person_id: str) -> ResponseReturnValue:
    """Look at what erasing an account would do, and confirm."""
    found = db.read(erasure.plan, current_actor(), person_id=person_id)
    form = EraseForm()
    form.binds(person_id, form.shown.data or found.digest)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            db.run(erasure.erase, form.prove(), person_id=person_id, shown=form.shown.data or "")
        except ValidationError as error:
            problems = keep_problems(form, error)
        except (Conflict, ProofNeeded, RateLimitExceeded) as error:
            problems = (FieldError("", error.sentence),)
        else:
            # After a restore the database's own log does not know of it any more: this line does.
            facts = {"event": "erased", "person": person_id}
            log.warning("erased person %s", person_id, extra={"facts": facts})
            return flash_and_redirect(msg("The account has been erased."), "members.index")
    found = db.read(erasure.plan, current_actor(), person_id=person_id)
    form.shown.data = found.digest
    form.binds(person_id, found.digest)
    page = render_template(
        "desk/erase.html",
        plan=found,
        form=form,
        problems=problems,
        here=url_for("desk.erase", person_id=person_id),
    )
    return page, 422 if request.method == "POST" else 200
