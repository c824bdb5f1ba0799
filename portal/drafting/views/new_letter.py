"""The "New letter" page: paste, upload, use the template, or copy an earlier letter."""

from __future__ import annotations

import re
from typing import Final

from flask import redirect, render_template, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.composition.brief import FORMAT, brief_from_toml
from portal.drafting.forms.letters import NewLetterForm
from portal.drafting.imports import service as imports
from portal.drafting.views.base import bp
from portal.drafting.views.wizard import redirect_after_compose
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.installation import current_installation
from portal.web.responses import flash_and_redirect

_BRIEF_MARK: Final = re.compile(rf"(?m)^\W?format\s*=\s*[\"']{re.escape(FORMAT)}")


@route(bp, "/campaigns/<campaign_id>/letters/new", Permission.letter_create, methods=("GET", "POST"))
def new(campaign_id: str) -> ResponseReturnValue:
    """Start a letter. Saved answers to the template's questionnaire (TOML) are accepted too."""
    act = current_actor()
    campaign = db.read(campaigns.get_campaign, act, campaign_id)
    form = NewLetterForm()
    form.offer_copies(act)
    if form.is_submitted():
        with form.catch_errors(ValidationError, inline=False):
            if response := _create_letter(act, campaign_id, form):
                return response
    template = "drafting/parts.html" if form.pending else "drafting/new.html"
    return render_template(template, campaign=campaign, form=form, problems=form.problems), form.status_code


def _create_letter(act: Actor, campaign_id: str, form: NewLetterForm) -> ResponseReturnValue | None:
    """Start the letter and redirect to it, or return None if the form needs more input."""
    if form.start.data == "template":
        return redirect(url_for("drafting.brief", campaign_id=campaign_id, start="yes"), 303)
    # Released clients send ``copy`` without ``start``.
    if form.start.data == "copy" or (form.copy.data and not form.start.raw_data):
        letter = db.run(imports.copy_letter, act, campaign_id=campaign_id, letter_id=form.copy.data or "")
        return flash_and_redirect(msg("Letter copied."), "drafting.edit", letter_id=letter.id)
    upload = form.read_file()
    if brief := _find_brief(upload, form.pasted_text):
        brief_letter = db.run(
            service.create_letter, act, campaign_id=campaign_id, brief=brief_from_toml(brief)
        )
        return redirect_after_compose(brief_letter)
    if (imported := form.confirm_import(upload)) is None:
        return None
    files = current_installation().files
    letter = db.run(
        imports.create_imported_letter, act, campaign_id=campaign_id, imported=imported, files=files
    )
    message = msg("Letter imported. Check the subject, salutation and closing.")
    return flash_and_redirect(message, "drafting.edit", letter_id=letter.id)


def _find_brief(upload: tuple[bytes, str] | None, text: str) -> bytes | None:
    """Return the submitted TOML, if that is what was submitted."""
    if upload is None:
        return text.encode() if _BRIEF_MARK.search(text) else None
    data, name = upload
    return (
        data if name.lower().endswith(".toml") or _BRIEF_MARK.search(data.decode(errors="replace")) else None
    )
