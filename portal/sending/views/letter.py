"""Step 1: paste, upload or copy a letter, or start the template, and name its recipients."""

import re
from collections.abc import Callable
from functools import partial

from flask import g, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.service import CampaignView, get_campaign
from portal.core.actor import Actor
from portal.core.digest import digest_of
from portal.core.errors import ValidationError
from portal.core.i18n.messages import get_localized_text
from portal.core.permissions import Permission
from portal.drafting.imports.service import REMOVED_LINES_MESSAGE
from portal.drafting.service import LetterView
from portal.evidence.copies import list_own_exhibits
from portal.members.registry.service import get_association, list_members, set_association
from portal.sending import copies
from portal.sending.drafts import create_campaign, create_letter, save_signers, suggest_signers
from portal.sending.forms import LetterForm
from portal.sending.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.installation import current_files
from portal.web.responses import flash_problem
from portal.web.submissions.resume import resumes_draft
from portal.web.unsent_forms import discard_form, load_form, store_form


@route(bp, "/letters/new", Permission.campaign_create, methods=("GET", "POST"))
@resumes_draft
def new() -> ResponseReturnValue:
    """Show New letter or, for the campaign ``source``, Write to someone else."""
    return serve_new_letter(request.args.get("source"))


def serve_new_letter(source_id: str | None) -> ResponseReturnValue:
    """Start a letter and its campaign. A POST with ``keep`` only keeps the entries for a reload.

    They belong to the form ID in the URL, so that another New letter starts empty.
    """
    actor, form, key = current_actor(), LetterForm(), digest_of([request.path, g.get("form_id")])
    if form.is_submitted():
        if "form_id" in g and not form.was_reviewed:
            store_form(key, omit="file")
        if "keep" in request.args:
            return "", 204
    elif entries := load_form(key):
        form = LetterForm(formdata=entries)
        form.from_editor.data = "1" if entries.get("text_document") else form.from_editor.data
    form.offer_copies(actor)
    if source_id:
        form.source = db.read(get_campaign, actor, source_id)
        form.exhibits.choices = [
            (exhibit.id, get_localized_text(exhibit.title, actor.language))
            for exhibit in db.read(list_own_exhibits, actor, source_id)
        ]
    if form.is_submitted():
        with form.catch_errors(ValidationError, inline=False):
            if url := _start_letter(actor, form):
                discard_form(key)
                return redirect(url, 303)
    offers_members = form.pending and not form.source and actor.may(Permission.round_open)
    page = render_template(
        "sending/parts.html" if form.pending else "sending/letter.html",
        form=form,
        problems=form.problems,
        member_count=len(db.read(list_members, actor)) if offers_members else 0,
    )
    return page, form.status_code


def _start_letter(actor: Actor, form: LetterForm) -> str | None:
    """Start the letter as chosen. Return the next page's URL, or None if the form needs more input."""
    if form.start.data not in {"template", "copy"}:
        return _import_letter(actor, form)
    if not form.validate():
        return None
    values = form.get_campaign_values()
    if form.start.data == "template":
        campaign = _start_case(actor, form, partial(create_campaign, **values))
        return url_for("drafting.brief", campaign_id=campaign.id, start="yes")
    letter = _start_case(
        actor, form, partial(copies.copy_with_settings, letter_id=form.copy.data or "", **values)
    )
    if letter.brief.get("has_removed_lines"):
        flash_problem(REMOVED_LINES_MESSAGE)
    return url_for("drafting.edit", letter_id=letter.id)


def _start_case[Made: (CampaignView, LetterView)](
    actor: Actor, form: LetterForm, create: Callable[[Session, Actor], Made]
) -> Made:
    """Run *create*, and link its campaign to any source in the same transaction."""
    files = current_files()

    def start(session: Session, actor: Actor) -> Made:
        made = create(session, actor)
        if form.source:
            campaign_id = made.id if isinstance(made, CampaignView) else made.campaign_id
            copies.link_case(
                session, actor, campaign_id, form.source, exhibit_ids=form.exhibits.data or (), files=files
            )
        return made

    return db.run(start, actor)


def _import_letter(actor: Actor, form: LetterForm) -> str | None:
    if (imported := form.confirm_import(form.read_file())) is None:
        return None
    create = partial(
        create_letter,
        imported=imported,
        files=current_files(),
        reports_left_out=not form.was_reviewed,
        **form.get_campaign_values(),
    )
    letter = _start_case(actor, form, create)
    form.discard_pdf()
    if form.confirmed_address:
        _save_address(actor, form.confirmed_address)
    if "all_members" in request.form and actor.may(Permission.round_open):
        return _list_all_members(actor, letter.id)
    return url_for("sending.signers", letter_id=letter.id)


def _save_address(actor: Actor, lines: list[str]) -> None:
    current = db.fetch(get_association)
    is_japanese = current.uses_japanese and re.search("[ぁ-鿿]", "".join(lines))
    db.run(
        set_association,
        actor,
        names=current.names,
        code=current.code,
        address={"ja" if is_japanese else "en": lines},
        contact=current.contact,
        language=current.language,
        order_rule=current.order_rule,
        expected_digest=current.digest,
    )


def _list_all_members(actor: Actor, letter_id: str) -> str:
    """List every member's signer. Return the URL of Review, or of Signers if a row needs attention."""
    signers = db.read(suggest_signers, actor, letter_id=letter_id)
    try:
        db.run(save_signers, actor, letter_id=letter_id, signers=signers)
    except ValidationError:
        return url_for("sending.signers", letter_id=letter_id, all_members=1)
    return url_for("sending.review", letter_id=letter_id)
