"""The readings that a list lacks, on one page."""

from __future__ import annotations

from flask import request, url_for
from flask.typing import ResponseReturnValue
from wtforms import IntegerField, StringField
from wtforms.validators import InputRequired, Length, Optional
from wtforms.widgets import HiddenInput

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, StaleDataError, ValidationError
from portal.core.extras import READINGS
from portal.core.i18n.messages import msg_plural
from portal.core.permissions import Permission
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.responses import done_for_now
from portal.works import service
from portal.works.lists import missing_readings
from portal.works.views.base import bp, member_scope, render_page


def _form(page: missing_readings.UnreadPage, version: int) -> Form:
    """A field for each work, with the suggestion in it; ``version`` is the list's on the screen."""

    class ReadingsForm(Form):
        version = IntegerField(widget=HiddenInput(), validators=[InputRequired()])

    for one in page.works:
        field = StringField(one.title, default=one.suggestion, validators=[Optional(), Length(max=500)])
        setattr(ReadingsForm, f"work-{one.number}", field)
    return ReadingsForm(data={"version": version})


@route(bp, "/campaigns/<campaign_id>/works/readings", Permission.works_edit, methods=("GET", "POST"))
def readings(campaign_id: str) -> ResponseReturnValue:
    """Works without a reading, 50 at a time, each with a suggestion to be corrected or taken."""
    act = current_actor()
    here, after = member_scope(act, campaign_id), request.args.get("after", "")
    first = int(after) if after.isascii() and after.isdigit() and len(after) < 9 else 0
    found = db.read(missing_readings.without_reading, act, **here, after=first)
    version = db.read(service.works_list, act, **here).version
    form = _form(found, version)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        fields = {one.number: form[f"work-{one.number}"] for one in found.works}
        # A suggestion that was not on the screen is not taken.
        given = {number: field.data or "" for number, field in fields.items() if field.raw_data}
        try:
            count = db.run(
                missing_readings.give_readings, act, **here, given=given, shown=form["version"].data
            )
        except ValidationError as error:
            problems = tuple(
                FieldError(one.where and f"work-{one.where}", one.sentence) for one in error.problems
            )
        except StaleDataError as error:  # what was typed stays, and can be sent for the list as it is now
            problems = (FieldError("", error.sentence),)
            form["version"].raw_data, form["version"].data = None, version
        else:
            return _done(count, act, campaign_id, first)
    onward = found.following and url_for(".readings", campaign_id=campaign_id, after=found.following)
    hint = None if READINGS.is_installed() else READINGS.install_hint
    page = render_page(
        "readings",
        act,
        campaign_id,
        found=found,
        form=form,
        problems=problems,
        onward=onward,
        install_hint=hint,
    )
    return page, 422 if form.errors or problems else 200


def _done(count: int, act: Actor, campaign_id: str, first: int) -> ResponseReturnValue:
    """To what is still missing, with the way back."""
    said = msg_plural("%(n)s work has a reading now.", "%(n)s works have a reading now.", count)
    view = db.read(service.works_list, act, **member_scope(act, campaign_id))
    undo = url_for(".undo", campaign_id=campaign_id)
    there = {"campaign_id": campaign_id, "after": first or None}
    return done_for_now(said, undo, {"version": str(view.version)}, ".readings", **there)
