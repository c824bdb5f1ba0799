"""Views for listing and creating letters, and for reading their revisions."""

from __future__ import annotations

from flask import render_template
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import read_confirmations, service
from portal.drafting.discussion.proposal_queries import count_open_by_passage
from portal.drafting.service import order_languages
from portal.drafting.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.responses import flash_and_redirect

# --- Letters ---


@route(bp, "/campaigns/<campaign_id>/letters", Permission.letter_read)
def letters(campaign_id: str) -> ResponseReturnValue:
    """List the campaign's letters."""
    act = current_actor()
    campaign = db.read(campaigns.get_campaign, act, campaign_id)
    campaign_letters = db.read(service.list_letters, act, campaign_id=campaign_id)
    return render_template("drafting/letters.html", campaign=campaign, letters=campaign_letters)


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
        addressee=db.read(campaigns.get_campaign, act, letter_view.campaign_id).addressee,
        codes=order_languages(view.document.languages, current_language()),
        read_at=db.read(read_confirmations.get_read_time, act, revision_id=revision_id),
        said=db.read(count_open_by_passage, act, revision_id=revision_id),
    )


@route(bp, "/revisions/<revision_id>/read", Permission.reading_confirm, methods=("POST",))
def read(revision_id: str) -> ResponseReturnValue:
    """Confirm that the user has read the revision."""
    act = current_actor()
    db.run(read_confirmations.confirm_read, act, revision_id=revision_id)
    view = db.read(service.get_revision, act, revision_id=revision_id)
    campaign_id = db.read(service.get_letter, act, letter_id=view.letter_id).campaign_id
    return flash_and_redirect(msg("Revision marked as read."), "desk.campaign", campaign_id=campaign_id)
