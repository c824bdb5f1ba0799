"""Step 1: paste, upload or copy a letter, or start the template, and name its recipients."""

from __future__ import annotations

from flask import redirect, render_template, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.permissions import Permission
from portal.drafting.text.validation import list_exceeded_limits
from portal.sending import service
from portal.sending.forms import LetterForm
from portal.sending.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor


@route(bp, "/letters/new", Permission.campaign_create, methods=("GET", "POST"))
def new() -> ResponseReturnValue:
    """Start a letter and its campaign."""
    act, form = current_actor(), LetterForm()
    form.offer_copies(act)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            return redirect(_start_letter(act, form), 303)
        except ValidationError as error:
            problems = error.problems
    page = render_template("sending/letter.html", form=form, problems=problems)
    return page, 422 if problems or form.errors else 200


def _start_letter(act: Actor, form: LetterForm) -> str:
    """Start the letter in the chosen way, and return the URL of the next page."""
    values, start = form.get_campaign_values(), form.start.data
    if start == "template":
        campaign = db.run(service.create_campaign, act, **values)
        return url_for("drafting.brief", campaign_id=campaign.id, start="yes")
    if start == "copy":
        letter = db.run(service.copy_letter, act, letter_id=form.copy.data or "", **values)
        return url_for("drafting.edit", letter_id=letter.id)
    upload = form.read_file()
    imported = form.import_letter(upload)
    if messages := list(list_exceeded_limits(imported.to_document(""))):
        raise ValidationError([FieldError("file" if upload else "text", message) for message in messages])
    letter = db.run(service.create_letter, act, imported=imported, **values)
    return url_for("sending.signers", letter_id=letter.id)
