"""Pages of the exhibits."""

from __future__ import annotations

import io
from collections.abc import Sequence

from flask import Response, render_template, request, send_file
from flask.typing import ResponseReturnValue
from flask_babel import gettext as _
from wtforms import TextAreaField
from wtforms.validators import Length, Optional

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg, text_in
from portal.core.permissions import Permission
from portal.evidence import service, takedown_formats, takedowns
from portal.evidence.forms import ExhibitForm
from portal.evidence.views.base import bp, files
from portal.members import service as members
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.forms import Form
from portal.web.responses import as_file, flash_and_redirect


def _notice_form(suggested: Sequence[takedowns.Suggested]) -> Form:
    """A field for each exhibit, under its id: the works that it shows."""

    class NoticeForm(Form):
        pass

    for one in suggested:
        label = _("Exhibit %(number)s", number=one.exhibit.number)
        field = TextAreaField(
            f"{label}: {text_in(one.exhibit.title, language())}",
            default="\n".join(one.titles),
            validators=[Optional(), Length(max=10_000)],
            description=one.exhibit.url or "",
        )
        setattr(NoticeForm, one.exhibit.id, field)
    return NoticeForm()


@route(bp, "/campaigns/<campaign_id>/exhibits", Permission.exhibit_read)
def index(campaign_id: str) -> ResponseReturnValue:
    """The campaign's exhibits."""
    act = current_actor()
    found = db.read(service.list_exhibits, act, campaign_id=campaign_id)
    campaign = db.read(campaigns.get, act, campaign_id)
    return render_template("evidence/index.html", campaign=campaign, exhibits=found)


@route(bp, "/campaigns/<campaign_id>/exhibits/new", Permission.exhibit_add, methods=("GET", "POST"))
def new(campaign_id: str) -> ResponseReturnValue:
    """Add an exhibit."""
    act = current_actor()
    campaign = db.read(campaigns.get, act, campaign_id)
    form = ExhibitForm()
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            exhibit = db.run(service.add, act, campaign_id=campaign_id, files=files(), **form.values)
        except ValidationError as error:
            problems = error.problems
        else:
            return flash_and_redirect(
                msg("Exhibit %(n)s is added.", n=exhibit.number), "evidence.index", campaign_id=campaign_id
            )
    page = render_template("evidence/new.html", campaign=campaign, form=form, problems=problems)
    return page, 422 if form.errors or problems else 200


@route(bp, "/exhibits/<exhibit_id>/file", Permission.exhibit_read)
def file(exhibit_id: str) -> ResponseReturnValue:
    """An exhibit's file, always as a download: it may be anything."""
    exhibit = db.read(service.exhibit, current_actor(), exhibit_id=exhibit_id)
    data = io.BytesIO(files().get(exhibit.sha256))
    return send_file(
        data,
        mimetype="application/octet-stream",
        as_attachment=True,
        download_name=exhibit.file_name or "exhibit",
        max_age=0,
    )


@route(
    bp,
    "/campaigns/<campaign_id>/exhibits/notice/<member_id>/<submission_id>",
    Permission.exhibit_read,
    methods=("GET", "POST"),
)
def notice(campaign_id: str, member_id: str, submission_id: str) -> ResponseReturnValue:
    """A notice of infringement to take along, from exhibits and the works of a submission."""
    act = current_actor()
    here = {"campaign_id": campaign_id, "member_id": member_id, "submission_id": submission_id}
    suggested = db.read(takedowns.suggested, act, **here)
    form = _notice_form(suggested)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        fields = [form[one.exhibit.id] for one in suggested]
        # What is filled in for an exhibit that was not on the screen is not taken.
        named = {field.name: field.data or "" for field in fields if field.raw_data}
        try:
            return _sent(db.read(takedowns.notice, act, **here, named=named, form=request.form.get("do", "")))
        except ValidationError as error:
            problems = error.problems
    names = db.read(lambda s, _a: members.member_names(s, [member_id]), act)[member_id]
    page = render_template(
        "evidence/notice.html",
        campaign=db.read(campaigns.get, act, campaign_id),
        form=form,
        suggested=suggested,
        problems=problems,
        names=names,
        left_open=takedown_formats.LEFT_OPEN,
        **here,
    )
    return page, 422 if form.errors or problems else 200


def _sent(file: takedown_formats.Notice) -> Response:
    response = Response(file.data, mimetype=file.mimetype)
    response.headers["Content-Disposition"] = as_file(file.name)
    return response
