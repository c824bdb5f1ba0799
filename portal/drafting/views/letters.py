"""Views for listing letters, and for reading and comparing their revisions."""

import io
from collections.abc import Mapping, Sequence

from flask import Response, render_template, request, send_file
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.sharing import is_withheld
from portal.campaigns.short_names import load_short_names
from portal.campaigns.views import filter_shared
from portal.core.actor import Actor
from portal.core.i18n.default_reasons import translate_default_reason
from portal.core.permissions import Permission
from portal.document.diff import DiffKind
from portal.document.redline import RedlineGroup, group_redline_rows
from portal.drafting import service
from portal.drafting.discussion.proposal_queries import count_open_by_passage
from portal.drafting.readdressing import get_letter_addressee
from portal.drafting.recipient_names import name_recipients
from portal.drafting.service import RevisionView, order_languages
from portal.drafting.views.base import bp, is_letter_numbered
from portal.drafting.views.hooks import issue_hook, signed_revision_hook
from portal.drafting.working_copy import find_draft_for_officer
from portal.members.registry.service import get_association
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.installation import current_files, current_settings
from portal.web.jinja.filters import get_date_style
from portal.web.page_pictures import send_page_picture
from portal.web.responses import make_download_response
lazy from portal.document.redline_pdf import ComparedRevision, RedlinePdfContent, render_redline_pdf

# --- Letters ---


@route(bp, "/campaigns/<campaign_id>/letters", Permission.letter_read)
def letters(campaign_id: str) -> ResponseReturnValue:
    """List the campaign's letters."""
    actor = current_actor()
    campaign = db.read(campaigns.get_campaign, actor, campaign_id)
    campaign_letters = db.read(service.list_letters, actor, campaign_id=campaign_id)
    return render_template(
        "drafting/letters.html",
        campaign=campaign,
        letters=campaign_letters,
        issues={view.id: issue_hook()(view.id) for view in campaign_letters},
    )


@route(bp, "/drafts/<letter_id>", Permission.letter_read)
def letter(letter_id: str) -> ResponseReturnValue:
    """Show a letter's revisions. Editors get a link to its working copy, and officers its text."""
    actor = current_actor()
    view = db.read(service.get_letter, actor, letter_id=letter_id)
    campaign = db.read(campaigns.get_campaign, actor, view.campaign_id)
    text = (
        None
        if actor.may(Permission.text_edit)
        else db.read(find_draft_for_officer, actor, letter_id=letter_id)
    )
    return render_template(
        "drafting/letter.html",
        letter=view,
        campaign=campaign,
        text=text,
        notes={entry.id: filter_shared(entry.note, view.campaign_id) for entry in view.revisions},
        can_discard=actor.may(Permission.letter_abandon)
        and not view.abandoned_at
        and not issue_hook()(letter_id),
    )


# --- Revisions ---


@route(bp, "/revisions/<revision_id>", Permission.revision_read)
def revision(revision_id: str) -> ResponseReturnValue:
    """Show a revision with its languages side by side."""
    actor = current_actor()
    view = db.read(service.get_revision, actor, revision_id=revision_id)
    letter_view = db.read(service.get_letter, actor, letter_id=view.letter_id)
    addressee = db.fetch(get_letter_addressee, letter_view)
    return render_template(
        "drafting/revision.html",
        revision=view,
        letter=letter_view,
        recipients=name_recipients(addressee, db.fetch(load_short_names, letter_view.campaign_id)),
        codes=order_languages(view.document.languages, current_language()),
        open_counts=db.read(count_open_by_passage, actor, revision_id=revision_id),
        numbered=is_letter_numbered(view.letter_id),
        note=filter_shared(view.note, letter_view.campaign_id),
        signed_id=signed_revision_hook()(view.letter_id),
    )


def send_image(file: str) -> Response:
    """Respond with the body image or finished PDF that has the digest *file*, or with a ``page`` of the PDF.

    The caller must check access.
    """
    files = current_files()
    if "page" in request.args:
        return send_page_picture(file, lambda: files.get(file))
    data = files.get(file)
    if data.startswith(b"%PDF"):
        return make_download_response(data, "letter.unsealed.pdf", "application/pdf")
    return Response(data, mimetype="image/png" if data.startswith(b"\x89PNG") else "image/jpeg")


# --- Redlines ---


@bp.app_template_filter("list_changed_languages")
def _list_changed_languages(redlines: Mapping[str, Sequence[RedlineGroup]], first: str) -> list[str]:
    return [
        code
        for code in order_languages(tuple(redlines), first)
        if any(row.change is not DiffKind.same for group in redlines[code] for row in group.lines)
    ]


@route(bp, "/revisions/<revision_id>/changes/<since>", Permission.revision_read)
def changes(revision_id: str, since: str) -> ResponseReturnValue:
    """Show the redline between two revisions. Unchanged text is collapsed unless ``?whole=yes``."""
    actor = current_actor()
    old, new, lines = db.read(service.compare_revisions, actor, old_id=since, new_id=revision_id)
    return render_template(
        "drafting/changes.html",
        campaign_id=db.read(service.get_letter, actor, letter_id=new.letter_id).campaign_id,
        old=old,
        new=new,
        notes=_list_revision_notes(actor, old, new),
        show_unchanged="whole" in request.args,
        lines=lines,
        row_groups={code: group_redline_rows(rows) for code, rows in lines.items()},
        codes=order_languages(tuple(lines), current_language()),
    )


@route(bp, "/revisions/<revision_id>/changes/<since>.pdf", Permission.revision_read)
def changes_paper(revision_id: str, since: str) -> ResponseReturnValue:
    """Download the full redline as a PDF."""
    actor = current_actor()
    old, new, lines = db.read(service.compare_revisions, actor, old_id=since, new_id=revision_id)
    content = RedlinePdfContent(
        association=db.fetch(get_association).names,
        subject=new.subject,
        old=ComparedRevision(old.number, old.digest, old.published_at),
        new=ComparedRevision(new.number, new.digest, new.published_at),
        notes=_list_revision_notes(actor, old, new),
        lines={code: lines[code] for code in order_languages(tuple(lines), current_language())},
        style=get_date_style(),
        rehearsal=current_settings().rehearsal,
    )
    name = f"changes-{old.number}-{new.number}.pdf"
    data = io.BytesIO(render_redline_pdf(content))
    return send_file(data, mimetype="application/pdf", as_attachment=True, download_name=name, max_age=0)


def _list_revision_notes(actor: Actor, old: RevisionView, new: RevisionView) -> tuple[tuple[int, str], ...]:
    """Return (number, note) for each revision after *old*, up to and including *new*."""
    letter = db.read(service.get_letter, actor, letter_id=new.letter_id)
    revisions = [
        revision for revision in reversed(letter.revisions) if old.number < revision.number <= new.number
    ]
    return tuple(
        (revision.number, translate_default_reason(revision.note, current_language()))
        for revision in revisions
        if not db.read(is_withheld, actor, letter.campaign_id, revision.note)
    )
