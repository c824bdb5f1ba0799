"""Pages for raising, forwarding and answering members' inquiries."""

from flask import render_template
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns.sharing import list_secret_terms
from portal.campaigns.views import is_hidden_from_members
from portal.core.errors import ValidationError
from portal.core.i18n.messages import get_localized_text, msg
from portal.core.permissions import Permission
from portal.correspondence import forms
from portal.correspondence.file_sharing import extract_text
from portal.correspondence.inquiries import (
    answer_inquiry,
    forward_inquiry,
    get_inquiry,
    get_inquiry_exhibits,
    raise_inquiry,
    require_inquirer,
)
from portal.correspondence.signatories import find_naming, list_signatory_members
from portal.correspondence.views.base import STATE_LABELS, STATE_TONES, bp, send_attachment, store_upload
from portal.members.registry.service import roll_members
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.installation import current_files
from portal.web.responses import flash_and_redirect


@route(bp, "/campaigns/<campaign_id>/inquiries/new", Permission.inquiry_raise, methods=("GET", "POST"))
def inquire(campaign_id: str) -> ResponseReturnValue:
    """Submit an inquiry on behalf of the user's member or, as staff, of a signatory member."""
    db.read(require_inquirer, current_actor(), campaign_id)
    form = _build_staff_inquiry_form(campaign_id) if current_actor().is_staff else forms.InquiryForm()
    if form.validate_on_submit():
        exhibits = [*filter(None, map(store_upload, form.exhibits.data or ()))]
        files, searched = current_files(), exhibits if current_actor().is_staff else ()
        with form.catch_errors(ValidationError, inline=False):
            created = db.run(
                raise_inquiry,
                current_actor(),
                campaign_id=campaign_id,
                text=form.text.data or "",
                url=form.url.data,
                member_id=form.data.get("member"),
                exhibits=exhibits,
                file_texts={one.digest: extract_text(one.name, files.get(one.digest)) for one in searched},
            )
            return flash_and_redirect(
                msg("Enquiry recorded.") if created.by_staff else msg("Enquiry sent to the association."),
                ".inquiry",
                inquiry_id=created.id,
            )
    page = render_template(
        "correspondence/inquire.html", form=form, campaign_id=campaign_id, problems=form.problems
    )
    return page, form.status_code


def _build_staff_inquiry_form(campaign_id: str) -> forms.StaffInquiryForm:
    form = forms.StaffInquiryForm()
    signatories = db.fetch(roll_members, db.fetch(list_signatory_members, campaign_id))
    form.member.choices = [
        ("", "—"),
        *((member.member_id, get_localized_text(member.names, current_language())) for member in signatories),
    ]
    return form


@route(bp, "/inquiries/<inquiry_id>", Permission.correspondence_read)
def inquiry(inquiry_id: str) -> ResponseReturnValue:
    """Show an inquiry and its answer."""
    return _render_inquiry_page(inquiry_id, forms.InquiryAnswerForm(formdata=None))


def _render_inquiry_page(inquiry_id: str, form: forms.InquiryAnswerForm) -> ResponseReturnValue:
    view = db.read(get_inquiry, current_actor(), inquiry_id=inquiry_id)
    page = render_template(
        "correspondence/inquiry.html",
        view=view,
        form=form,
        tones=STATE_TONES,
        state_labels=STATE_LABELS,
        exhibits=db.read(get_inquiry_exhibits, current_actor(), inquiry_id=inquiry_id),
        member=db.fetch(roll_members, [view.member_id])[0],
        can_handle=current_actor().may(Permission.inquiry_handle),
        naming=db.fetch(find_naming, view.campaign_id, view.member_id),
        withheld=current_actor().is_staff and db.fetch(list_secret_terms, view.campaign_id, view.text),
        is_hidden=view.answered_at and is_hidden_from_members(view.campaign_id, view.id),
    )
    return page, form.status_code


@route(bp, "/inquiries/<inquiry_id>/exhibits/<int:number>", Permission.correspondence_read)
def inquiry_exhibit(inquiry_id: str, number: int) -> ResponseReturnValue:
    """Download a file attached to an inquiry."""
    return send_attachment(db.read(get_inquiry_exhibits, current_actor(), inquiry_id=inquiry_id).get(number))


@route(bp, "/inquiries/<inquiry_id>/forward", Permission.inquiry_handle, methods=("POST",))
def forward(inquiry_id: str) -> ResponseReturnValue:
    """Record that an inquiry was forwarded to the addressee."""
    db.run(forward_inquiry, current_actor(), inquiry_id=inquiry_id)
    return flash_and_redirect(msg("Enquiry marked as forwarded."), ".inquiry", inquiry_id=inquiry_id)


@route(bp, "/inquiries/<inquiry_id>/answer", Permission.inquiry_handle, methods=("POST",))
def answer(inquiry_id: str) -> ResponseReturnValue:
    """Record the answer to an inquiry."""
    form = forms.InquiryAnswerForm()
    if form.validate_on_submit():
        with form.catch_errors(ValidationError):
            db.run(answer_inquiry, current_actor(), inquiry_id=inquiry_id, answer=form.answer.data or "")
            return flash_and_redirect(msg("Answer recorded."), ".inquiry", inquiry_id=inquiry_id)
    return _render_inquiry_page(inquiry_id, form)
