"""Views for listing and creating letters, and for reading their revisions."""

from __future__ import annotations

from flask import render_template, request
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import FileField, TextAreaField
from wtforms.validators import Length, Optional

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.composition.brief import MAX_BYTES, brief_from_toml
from portal.drafting.discussion.proposal_queries import count_open_by_passage
from portal.drafting.service import order_languages
from portal.drafting.views.base import bp
from portal.drafting.views.wizard import redirect_after_compose
from portal.drafting.wizard import examples
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.forms import Form
from portal.web.responses import flash_and_redirect


class BriefForm(Form):
    """A brief, uploaded as a file or entered as text."""

    file = FileField(_l("A brief as a file (brief.toml)"), validators=[Optional()])
    text = TextAreaField(
        _l("Or its text"), validators=[Optional(), Length(max=MAX_BYTES)], render_kw={"spellcheck": "false"}
    )


# --- Letters ---


@route(bp, "/campaigns/<campaign_id>/letters", Permission.letter_read)
def letters(campaign_id: str) -> ResponseReturnValue:
    """List the campaign's letters."""
    act = current_actor()
    campaign = db.read(campaigns.get_campaign, act, campaign_id)
    campaign_letters = db.read(service.list_letters, act, campaign_id=campaign_id)
    return render_template("drafting/letters.html", campaign=campaign, letters=campaign_letters)


@route(bp, "/campaigns/<campaign_id>/letters/new", Permission.letter_create, methods=("GET", "POST"))
def new(campaign_id: str) -> ResponseReturnValue:
    """Compose a letter from a brief."""
    act = current_actor()
    campaign = db.read(campaigns.get_campaign, act, campaign_id)
    form, problems = BriefForm(), ()
    if form.validate_on_submit():
        upload = request.files.get("file")
        data = upload.read(MAX_BYTES + 1) if upload is not None and upload.filename else b""
        try:
            brief = brief_from_toml(data or (form.text.data or "").encode(), "brief.toml")
            letter = db.run(service.create_letter, act, campaign_id=campaign_id, brief=brief)
        except ValidationError as error:
            problems = error.problems  # type: ignore[assignment]  # the tuple's length differs
        else:
            return redirect_after_compose(letter)
    elif request.method == "GET":
        form.text.data = examples.load_example_brief("brief.toml", act.at.date())
    status = 422 if problems or form.errors else 200
    return render_template("drafting/new.html", campaign=campaign, form=form, problems=problems), status


@route(bp, "/drafts/<letter_id>", Permission.letter_read)
def letter(letter_id: str) -> ResponseReturnValue:
    """Show a letter's revisions and, for staff, a link to its working copy."""
    act = current_actor()
    view = db.read(service.get_letter, act, letter_id=letter_id)
    campaign = db.read(campaigns.get_campaign, act, view.campaign_id)
    return render_template("drafting/letter.html", letter=view, campaign=campaign)


# --- Revisions ---


@route(bp, "/revisions/<revision_id>", Permission.revision_read)
def revision(revision_id: str) -> ResponseReturnValue:
    """Show a revision with its languages side by side."""
    act = current_actor()
    view = db.read(service.get_revision, act, revision_id=revision_id)
    letter_view = db.read(service.get_letter, act, letter_id=view.letter_id)
    return render_template(
        "drafting/revision.html",
        revision=view,
        letter=letter_view,
        codes=order_languages(view.document.languages, current_language()),
        read_at=db.read(service.get_read_time, act, revision_id=revision_id),
        said=db.read(count_open_by_passage, act, revision_id=revision_id),
    )


@route(bp, "/revisions/<revision_id>/read", Permission.reading_confirm, methods=("POST",))
def read(revision_id: str) -> ResponseReturnValue:
    """Confirm that the user has read the revision."""
    act = current_actor()
    db.run(service.confirm_read, act, revision_id=revision_id)
    view = db.read(service.get_revision, act, revision_id=revision_id)
    campaign_id = db.read(service.get_letter, act, letter_id=view.letter_id).campaign_id
    return flash_and_redirect(
        msg("Noted: you have read this revision."), "desk.campaign", campaign_id=campaign_id
    )
