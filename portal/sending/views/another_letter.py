"""Write another letter in a case, for its recipients."""

import re
from typing import Final

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.recipient_changes import OtherRecipientError
from portal.campaigns.signing_rounds import count_letters
from portal.core.actor import Actor
from portal.core.errors import ValidationError
from portal.core.i18n.messages import msg
from portal.core.letter.address_blocks import is_same_address
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.composition.brief import FORMAT, brief_from_toml
from portal.drafting.forms.addressed_letter import FurtherLetterForm
from portal.drafting.imports import service as imports
from portal.drafting.readdressing import take_recipient
from portal.drafting.views.wizard import redirect_after_compose
from portal.sending.views.base import bp
from portal.sending.views.letter import serve_new_letter
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.installation import current_files
from portal.web.responses import flash_and_redirect
from portal.web.submissions.resume import resumes_draft

_BRIEF_MARK: Final = re.compile(rf"(?m)^\W?format\s*=\s*[\"']{re.escape(FORMAT)}")


@route(bp, "/campaigns/<campaign_id>/letters/new", Permission.letter_create, methods=("GET", "POST"))
@resumes_draft
def another(campaign_id: str) -> ResponseReturnValue:
    """Add a letter to a case. Saved answers to the template's questionnaire (TOML) are accepted too.

    A text that turns out to be for someone else goes on at this path, to which its files are bound.
    """
    if "someone_else" in request.form:
        return serve_new_letter(campaign_id)
    actor = current_actor()
    campaign = db.read(campaigns.get_campaign, actor, campaign_id)
    form = FurtherLetterForm()
    form.offer_copies(actor)
    if form.is_submitted():
        try:
            with form.catch_errors(ValidationError, excluding=OtherRecipientError, inline=False):
                if response := _create_letter(actor, campaign_id, form):
                    return response
        except OtherRecipientError:
            return serve_new_letter(campaign_id)
    written = form.read_addressee() if form.pending else campaign.addressee
    is_readdressed = written["names"] and not is_same_address(written, campaign.addressee)
    page = render_template(
        "drafting/parts.html" if form.pending else "sending/another_letter.html",
        campaign=campaign,
        form=form,
        problems=form.problems,
        asks_recipient=is_readdressed and db.fetch(count_letters, campaign_id),
    )
    return page, form.status_code


def _create_letter(actor: Actor, campaign_id: str, form: FurtherLetterForm) -> ResponseReturnValue | None:
    """Start the letter and redirect to it, or return None if the form needs more input."""
    if form.start.data == "template":
        return redirect(url_for("drafting.brief", campaign_id=campaign_id, start="yes"), 303)
    if form.start.data == "copy":
        letter = db.run(imports.copy_letter, actor, campaign_id=campaign_id, letter_id=form.copy.data or "")
        message = (
            imports.REMOVED_LINES_MESSAGE if "has_removed_lines" in letter.brief else msg("Letter copied.")
        )
        return flash_and_redirect(message, "drafting.edit", letter_id=letter.id)
    upload = form.read_file()
    if brief := _find_brief(upload, form.pasted_text):
        brief_letter = db.run(
            service.create_letter, actor, campaign_id=campaign_id, brief=brief_from_toml(brief)
        )
        return redirect_after_compose(brief_letter)
    if (imported := form.confirm_import(upload)) is None:
        return None
    files = current_files()

    def create(session: Session, actor: Actor) -> service.LetterView:
        letter = imports.create_imported_letter(
            session, actor, campaign_id=campaign_id, imported=imported, files=files
        )
        answer = form.same_recipient_answer
        take_recipient(session, actor, letter.id, form.read_addressee(), is_same_recipient=answer)
        return letter

    letter = db.run(create, actor)
    if imported.pdf:
        form.discard_pdf()
        return redirect(url_for("drafting.edit", letter_id=letter.id), 303)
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
