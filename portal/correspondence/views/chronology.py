"""Pages for a case's chronology, with its responses, notes and corrections.

Every contact with the recipient is under Correspondence, because an association often makes contact before it
writes. Nobody would look for those notes, or a response, under a Delivery tab that appears only after issue.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns.service import get_campaign
from portal.campaigns.sources import list_linked_ids
from portal.campaigns.views import is_hidden_from_members
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import (
    case_demands,
    chronology,
    entries,
    file_sharing,
    forms,
    response_sharing,
    service,
    text_review,
)
from portal.correspondence.dto import Attachment, ResponseView
from portal.correspondence.escalation import mandates
from portal.correspondence.models import MemberAccess
from portal.correspondence.views.base import (
    STATE_LABELS,
    STATE_TONES,
    bp,
    form_time_to_utc,
    send_attachment,
    store_upload,
)
from portal.correspondence.visibility import may_pursue_case, set_member_access
from portal.members.views.association import get_default_time_zone
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.installation import current_files
from portal.web.jinja.filters import get_user_timezone
from portal.web.responses import flash_and_redirect

# --- Campaign correspondence ---


@route(bp, "/campaigns/<campaign_id>/correspondence", Permission.correspondence_read)
def index(campaign_id: str) -> ResponseReturnValue:
    """Show a campaign's letters, deliveries, demands, chronology and inquiries."""
    return render_case_page(campaign_id)


def render_case_page(campaign_id: str, problems: Sequence[FieldError] = ()) -> str:
    """Render Correspondence, with the *problems* of an action whose own page is no longer available."""
    actor, zone = current_actor(), get_default_time_zone()
    case = db.read(chronology.get_chronology, actor, campaign_id=campaign_id, zone=zone)
    campaign = db.read(get_campaign, actor, campaign_id)
    linked_ids = db.fetch(list_linked_ids, campaign_id) if actor.is_staff else ()
    return render_template(
        "correspondence/index.html",
        problems=problems,
        case=case,
        view=case.view,
        list_repeatable=case_demands.list_repeatable,
        actor=actor,
        tones=STATE_TONES,
        state_labels=STATE_LABELS,
        assessments=forms.ASSESSMENT_LABELS,
        P=Permission,
        access_form=forms.MemberAccessForm(sight=case.view.member_access.value),
        is_addressed=not campaign.is_statement,
        linked_cases=[db.read(get_campaign, actor, key) for key in linked_ids],
        collects_works=campaign.collects_works,
        can_pursue=not (actor.is_staff or campaign.is_statement)
        and db.read(may_pursue_case, actor, campaign_id),
        is_mandate_requested=not actor.is_staff
        and any(db.fetch(mandates.list_awaited_members, campaign_id, [actor.member_id]).values()),
        hidden_entry_ids={
            event.entry_id
            for event in case.events
            if not event.void_reason and is_hidden_from_members(campaign_id, event.entry_id)
        },
    )


@route(bp, "/campaigns/<campaign_id>/correspondence/sight", Permission.campaign_edit, methods=("POST",))
def sight(campaign_id: str) -> ResponseReturnValue:
    """Set how much of the correspondence members may see."""
    form = forms.MemberAccessForm()
    if not form.validate_on_submit():
        raise ValidationError([], msg("Select what members can see."))
    db.run(
        set_member_access,
        current_actor(),
        campaign_id=campaign_id,
        member_access=MemberAccess(form.sight.data),
    )
    return flash_and_redirect(msg("Visibility setting saved."), ".index", campaign_id=campaign_id)


@route(bp, "/issues/<issue_id>/responses/new", Permission.response_record, methods=("GET", "POST"))
def respond(issue_id: str) -> ResponseReturnValue:
    """Record a response and how it addresses each demand. ``?replaces=`` edits an earlier one."""
    issue = db.read(service.get_correspondence_issue, current_actor(), issue_id=issue_id)
    demands = db.read(service.list_issue_demands, current_actor(), issue_id=issue_id)
    old_id = request.args.get("replaces")
    old = db.read(service.get_response, current_actor(), response_id=old_id) if old_id else None
    form = forms.build_response_form(demands, **(_to_form_data(old) if old else {}))
    old_file = replace(old.file, name=form.file_name.data or old.file.name) if old and old.file else None
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, Conflict, inline=False):
            saved = db.run(
                entries.record_response,
                current_actor(),
                replaces=old_id,
                issue_id=issue_id,
                received_at=form_time_to_utc(form.received_at.data),
                from_text=form.from_text.data or "",
                summary=form.summary.data or "",
                assessed=form.get_assessments(),
                file=store_upload(form.file.data) or old_file,
            )
            message = msg("Response recorded. Only staff can see it.")
            if old:  # Staff edit a response in order to share it, or because it was shared.
                return flash_and_redirect(message, ".share_response", response_id=saved.id)
            return flash_and_redirect(message, ".index", campaign_id=issue.campaign_id)
    page = render_template(
        "correspondence/respond.html",
        form=form,
        issue=issue,
        demands=demands,
        old_file=old_file,
        problems=form.problems,
    )
    return page, form.status_code


def _to_form_data(old: ResponseView) -> dict[str, Any]:
    return {
        "received_at": old.received_at.astimezone(get_user_timezone()),
        "from_text": old.from_text,
        "summary": old.summary,
        "file_name": old.file and old.file.name,
        **{f"demand_{number}": outcome for number, outcome in old.assessed.items()},
    }


def _extract_text(file: Attachment) -> str:
    return file_sharing.extract_text(file.name, current_files().get(file.digest))


@route(bp, "/responses/<response_id>/share", Permission.response_record, methods=("GET", "POST"))
def share_response(response_id: str) -> ResponseReturnValue:
    """Show who would be emailed about a response and what they could read, and share it."""
    actor, form = current_actor(), forms.ResponseSharingForm()
    preview = db.read(response_sharing.preview_sharing, actor, response_id=response_id)
    file, campaign_id = preview.response.file, preview.issue.campaign_id
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, Conflict, inline=False):
            text = _extract_text(file) if file and form.is_file_shared.data else None
            db.run(response_sharing.share_response, actor, response_id=response_id, file_text=text)
            return flash_and_redirect(msg("The response is now shared."), ".index", campaign_id=campaign_id)
    elif preview.response.is_shared or preview.response.void_reason:
        return redirect(url_for(".index", campaign_id=campaign_id), 303)
    page = render_template(
        "correspondence/share_response.html", form=form, preview=preview, assessments=forms.ASSESSMENT_LABELS
    )
    return page, form.status_code


@route(bp, "/responses/<response_id>/unshare", Permission.response_record, methods=("POST",))
def unshare_response(response_id: str) -> ResponseReturnValue:
    """Make a response staff-only again."""
    actor = current_actor()
    issue_id = db.read(service.get_response, actor, response_id=response_id).issue_id
    issue = db.read(service.get_correspondence_issue, actor, issue_id=issue_id)
    db.run(response_sharing.unshare_response, actor, response_id=response_id)
    return flash_and_redirect(
        msg("Only staff can see this response."), ".index", campaign_id=issue.campaign_id
    )


@route(bp, "/campaigns/<campaign_id>/entries/<entry_id>/share", Permission.campaign_edit, methods=("POST",))
def share_file(campaign_id: str, entry_id: str) -> ResponseReturnValue:
    """Share one file of a response or delivery with members, or stop sharing it."""
    actor, is_shared = current_actor(), request.form.get("do") == "share"
    db.read(entries.get_entry, actor, campaign_id=campaign_id, entry_id=entry_id)  # 404 for another case's.
    file = db.read(file_sharing.get_file, actor, entry_id=entry_id, digest=request.form.get("digest", ""))
    text = _extract_text(file) if is_shared else ""
    db.run(
        file_sharing.set_file_shared,
        actor,
        entry_id=entry_id,
        digest=file.digest,
        is_shared=is_shared,
        text=text,
    )
    message = msg("The file is now shared.") if is_shared else msg("Only staff can download this file.")
    return flash_and_redirect(message, ".index", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/texts", Permission.response_record, methods=("GET", "POST"))
def texts(campaign_id: str) -> ResponseReturnValue:
    """List the texts that are hidden or may mention a secret, or only ``?entry=``. Share or hide one."""
    if request.method == "POST":
        is_shared, digest = request.form.get("do") == "share", request.form.get("item", "")
        db.run(
            text_review.set_text_shared,
            current_actor(),
            campaign_id=campaign_id,
            digest=digest,
            is_shared=is_shared,
        )
        message = msg("The text is now shared.") if is_shared else msg("The text is now hidden.")
        return flash_and_redirect(message, ".texts", campaign_id=campaign_id)
    items = db.read(text_review.list_texts_to_check, current_actor(), campaign_id=campaign_id)
    shown = [item for item in items if request.args.get("entry") in {None, item.text.key}]
    return render_template("correspondence/texts.html", campaign_id=campaign_id, items=shown)


@route(bp, "/responses/<response_id>/file", Permission.correspondence_read)
def response(response_id: str) -> ResponseReturnValue:
    """Download a response's original file."""
    return send_attachment(db.read(service.get_response, current_actor(), response_id=response_id).file)


# --- Notes and corrections ---


@route(bp, "/campaigns/<campaign_id>/notes/new", Permission.response_record, methods=("GET", "POST"))
def add_note(campaign_id: str) -> ResponseReturnValue:
    """Add a dated note to the chronology."""
    actor = current_actor()
    db.read(service.get_correspondence, actor, campaign_id=campaign_id)  # 404 without access.
    form = forms.NoteForm(at=actor.at.astimezone(get_user_timezone()))
    if form.validate_on_submit():
        with form.catch_errors(ValidationError):
            db.run(
                entries.add_note,
                actor,
                campaign_id=campaign_id,
                at=form_time_to_utc(form.at.data),
                text=form.text.data or "",
                file=store_upload(form.file.data),
            )
            return flash_and_redirect(msg("Note added."), ".index", campaign_id=campaign_id)
    return render_template("correspondence/note.html", form=form, campaign_id=campaign_id), form.status_code


@route(bp, "/campaigns/<campaign_id>/entries/<entry_id>/file", Permission.record_read)
def entry_file(campaign_id: str, entry_id: str) -> ResponseReturnValue:
    """Download the file of an entry in the chronology."""
    event = db.read(entries.get_entry, current_actor(), campaign_id=campaign_id, entry_id=entry_id)
    return send_attachment(event.files[0])


@route(
    bp,
    "/campaigns/<campaign_id>/entries/<entry_id>/void",
    Permission.response_record,
    methods=("GET", "POST"),
)
def void_entry(campaign_id: str, entry_id: str) -> ResponseReturnValue:
    """Void a mistaken delivery, response or note."""
    actor, form = current_actor(), forms.VoidEntryForm()
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, Conflict):
            db.run(
                entries.void_entry,
                actor,
                campaign_id=campaign_id,
                entry_id=entry_id,
                reason=form.reason.data or "",
            )
            return flash_and_redirect(msg("Entry voided."), ".index", campaign_id=campaign_id)
    event = db.read(entries.get_entry, actor, campaign_id=campaign_id, entry_id=entry_id)
    page = render_template("correspondence/void.html", form=form, event=event, campaign_id=campaign_id)
    return page, form.status_code


@route(bp, "/issues/<issue_id>/demands/match", Permission.response_record, methods=("POST",))
def link_demand(issue_id: str) -> ResponseReturnValue:
    """Record which earlier demand, if any, a letter's demand repeats."""
    issue = db.read(service.get_correspondence_issue, current_actor(), issue_id=issue_id)
    db.run(
        entries.link_demand,
        current_actor(),
        issue_id=issue_id,
        number=request.form.get("number", 0, type=int),
        repeats=request.form.get("repeats", ""),
    )
    return flash_and_redirect(msg("Match saved."), ".index", campaign_id=issue.campaign_id)
