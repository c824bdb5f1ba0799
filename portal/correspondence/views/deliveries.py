"""Pages for sending a letter and recording its delivery."""

from __future__ import annotations

from math import ceil
from typing import Any

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns.secrets import list_terms
from portal.core.errors import ValidationError
from portal.core.i18n.messages import get_localized_text, msg
from portal.core.letter.recipient_lines import join_address_blocks, list_recipient_blocks
from portal.core.permissions import Permission
from portal.correspondence import email_draft, forms, labels, letter_email, service
from portal.correspondence.cover_note import carry_note_edits
from portal.correspondence.dto import DeliveryView, IssueCorrespondence, ManualDelivery
from portal.correspondence.edition_files import EditionFile, list_edition_files
from portal.correspondence.models import DeliveryChannel, DeliveryState
from portal.correspondence.views.base import (
    STATE_LABELS,
    STATE_TONES,
    ask_if_hidden,
    bp,
    form_time_to_utc,
    get_association_date,
    send_attachment,
    store_upload,
)
from portal.identity.people.service import get_people
from portal.letters.dto import IssueView
from portal.letters.record.schema import EditionKind
from portal.letters.register.case_names import list_removed_ids
from portal.notifications import mailer
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.forms import FormRedisplay, submit_form
from portal.web.installation import current_installation
from portal.web.jinja.filters import get_user_timezone
from portal.web.responses import flash_and_redirect
from portal.web.unsent_forms import load_form, store_form


@bp.app_template_global()
def describe_delivery(view: DeliveryView) -> dict[str, object]:
    """Return a delivery's ``method``, its ``state`` with a ``tone``, and its ``note``, for display."""
    if view.is_outcome_unknown:
        method = forms.CHANNEL_LABELS[view.channel]
        return {"method": method, "state": labels.UNKNOWN_OUTCOME_LABEL, "tone": "wait", "note": None}
    is_posted = view.state is DeliveryState.dispatched and view.channel in {
        "post",
        "registered_post",
        "courier",
    }
    return {
        "method": forms.CHANNEL_LABELS[view.channel],
        "state": msg("Dispatched") if is_posted else STATE_LABELS[view.state],
        "tone": STATE_TONES[view.state],
        "note": labels.FAILURE_REASONS.get(view.note or "", view.note),
    }


def get_letter_deliveries(issue_id: str) -> IssueCorrespondence:
    """Return a letter with its deliveries."""
    return db.read(
        service.get_issue_correspondence, current_actor(), issue_id=issue_id, today=get_association_date()
    )


@route(bp, "/issues/<issue_id>/send", Permission.delivery_record, methods=("GET", "POST"))
def send(issue_id: str) -> ResponseReturnValue:
    """Show the email as it will arrive, and send it. A POST with ``keep`` only keeps the entries.

    With ``again``, the page proposes a further email about a letter that has been sent.
    """
    act, installation = current_actor(), current_installation().current()
    edition = request.args.get("edition", type=_parse_edition)
    again = "again" in request.args
    draft = db.read(
        email_draft.build_draft, act, issue_id=issue_id, house=installation, edition=edition, again=again
    )
    # Once the letter is sent, the next email starts afresh.
    key = f"{issue_id}:{len(draft.earlier)}:{draft.is_further}"
    if "default_note" in request.form and request.form.get("seen") == draft.version:
        store_form(key)
    if request.method == "POST" and "keep" in request.args:
        return "", 204
    defaults = email_draft.propose_email(draft)
    defaults |= {name: ", ".join(defaults[name]) for name in ("to", "cc")}
    defaults["to"] = defaults["to"] or email_draft.find_printed_address(draft)
    form = forms.LetterEmailForm(
        data=defaults | _restore_email(key, draft) | {"default_note": draft.main.note}
    )
    form.to.flags.required = not draft.earlier  # Afterwards, a copy can go alone.
    form.exhibits.choices = [(number, _label_file(file)) for number, file in draft.main.attachable.items()]
    email = letter_email.LetterEmail(
        to=[form.to.data or ""],
        cc=[form.cc.data or ""],
        subject=form.subject.data,
        note=form.note.data,
        edition=edition,
        exhibits=form.exhibits.data or (),
        copy_note=form.copy_note.data,
    )
    result = submit_form(
        form,
        lambda: db.run(
            letter_email.send_letter,
            act,
            issue_id=issue_id,
            email=email,
            house=installation,
            seen=form.seen.data,
            again=draft.is_further or form.again.data,
        ),
    )
    if isinstance(result, FormRedisplay):
        form.seen.data = draft.version
        mail = mailer.refresh_mailer()
        page = render_template(
            "correspondence/send.html",
            draft=draft,
            has_secrets=bool(db.fetch(list_terms, draft.issue.campaign_id)[0]),
            has_removed_names=bool(db.fetch(list_removed_ids, draft.issue.campaign_id)),
            form=form,
            problems=result.problems,
            mail=mail,
            branding=mail.branding(),
        )
        return page, result.status
    message = (
        (msg("The email is queued.") if draft.is_further else msg("The letter is being sent."))
        if draft.has_mail_server
        else msg("The email will be sent once an email server is set up.")
        if installation.settings.lacks_mail_server
        else msg("The email will appear in the test inbox.")
    )
    return flash_and_redirect(message, "status.show", round_id=draft.issue.round_id)


def _label_file(file: EditionFile) -> str:
    label = msg("%(name)s (%(size)s KB)", name=file.name, size=ceil(file.exhibit.size / 1024))
    return label.render(current_language())


def _restore_email(key: str, draft: email_draft.EmailDraft) -> dict[str, Any]:
    """Return the unsent entries, with the cover note adapted to the edition that is now attached."""
    if request.method == "POST" or not (entries := load_form(key)):
        return {}
    typed = entries.get("note", "")
    note = carry_note_edits(typed, entries.get("default_note", ""), draft.main.note)
    notes = {"note": draft.main.note, "earlier_note": typed} if note is None else {"note": note}
    ticked = entries.getlist("exhibits", int)
    if entries.get("default_note", "").split() != draft.main.note.split():
        # The entries are for the other edition, whose page did not offer these.
        ticked += [
            number
            for number, file in draft.main.attachable.items()
            if file.is_printed and file.exhibit.is_enclosure and number not in draft.copy.attachable
        ]
    return {**entries.to_dict(), **notes, "exhibits": ticked}


def _parse_edition(name: str) -> EditionKind:
    return EditionKind.addressee if name == EditionKind.addressee else EditionKind.public


@route(bp, "/issues/<issue_id>/deliveries/new", Permission.delivery_record, methods=("GET", "POST"))
def prepare(issue_id: str) -> ResponseReturnValue:
    """Record that staff sent the letter themselves."""
    act = current_actor()
    issue = db.read(service.get_correspondence_issue, act, issue_id=issue_id, for_delivery=True)
    form = forms.DeliveryForm(at=act.at.astimezone(get_user_timezone()), to_text=_format_addressee(issue))
    result = submit_form(form, lambda: _save_delivery(issue, form))
    if not isinstance(result, FormRedisplay):
        return result
    files = {view.edition: db.fetch(list_edition_files, issue, view) for view in issue.editions}
    page = render_template(
        "correspondence/record.html",
        form=form,
        issue=issue,
        files=files,
        has_removed_names=bool(db.fetch(list_removed_ids, issue.campaign_id)),
        problems=result.problems,
    )
    return page, result.status


def _format_addressee(issue: IssueView) -> str:
    if not issue.editions or issue.is_statement:
        return ""
    addressee, language = issue.editions[0].projection["addressee"], current_language()
    lines = get_localized_text(addressee.get("address"), language) or ()
    first = [get_localized_text(addressee["names"], language), *lines]
    return "\n".join(join_address_blocks([first, *list_recipient_blocks(addressee)]))


def _save_delivery(issue: IssueView, form: forms.DeliveryForm) -> ResponseReturnValue:
    sent = ManualDelivery(
        channel=DeliveryChannel(form.channel.data),
        to_text=form.to_text.data,
        note=form.note.data,
        at=form_time_to_utc(form.at.data),
        tracking=form.tracking.data,
        slip=store_upload(form.slip.data),
    )
    saved = db.run(service.record_delivery, current_actor(), issue_id=issue.id, sent=sent)
    return ask_if_hidden(
        saved, flash_and_redirect(msg("Dispatch recorded."), "status.show", round_id=issue.round_id)
    )


@route(bp, "/deliveries/<delivery_id>", Permission.delivery_record)
def delivery(delivery_id: str) -> ResponseReturnValue:
    """Show a delivery with the forms for its next step."""
    return _render_delivery_page(delivery_id)


def _render_delivery_page(
    delivery_id: str,
    *,
    dispatch_form: forms.DispatchForm | None = None,
    confirm_form: forms.ConfirmDeliveryForm | None = None,
    fail_form: forms.FailDeliveryForm | None = None,
    problems: tuple[object, ...] = (),
) -> ResponseReturnValue:
    view = db.read(service.get_delivery, current_actor(), delivery_id=delivery_id)
    issue = db.read(
        service.get_correspondence_issue, current_actor(), issue_id=view.issue_id, for_delivery=True
    )
    senders = db.fetch(get_people, filter(None, [view.dispatched_by]))
    now = current_actor().at.astimezone(get_user_timezone())
    submitted = [form for form in (dispatch_form, confirm_form, fail_form) if form is not None]
    page = render_template(
        "correspondence/delivery.html",
        view=view,
        issue=issue,
        problems=problems,
        senders=senders,
        dispatch_form=dispatch_form or forms.DispatchForm(formdata=None, at=now),
        confirm_form=confirm_form or forms.ConfirmDeliveryForm(formdata=None),
        fail_form=fail_form or forms.FailDeliveryForm(formdata=None),
    )
    return page, 422 if submitted else 200


@route(bp, "/deliveries/<delivery_id>/dispatch", Permission.delivery_record, methods=("POST",))
def dispatch(delivery_id: str) -> ResponseReturnValue:
    """Record that a delivery was sent."""
    form = forms.DispatchForm()
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, inline=False):
            saved = db.run(
                service.dispatch_delivery,
                current_actor(),
                delivery_id=delivery_id,
                at=form_time_to_utc(form.at.data),
                tracking=form.tracking.data,
                slip=store_upload(form.slip.data),
            )
            return ask_if_hidden(
                saved, flash_and_redirect(msg("Dispatch recorded."), ".delivery", delivery_id=delivery_id)
            )
    return _render_delivery_page(delivery_id, dispatch_form=form, problems=form.problems)


@route(bp, "/deliveries/<delivery_id>/confirm", Permission.delivery_record, methods=("POST",))
def confirm(delivery_id: str) -> ResponseReturnValue:
    """Record that a delivery arrived, with its proof."""
    form = forms.ConfirmDeliveryForm()
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, inline=False):
            saved = db.run(
                service.confirm_delivery,
                current_actor(),
                delivery_id=delivery_id,
                at=form_time_to_utc(form.at.data),
                proof=store_upload(form.proof.data),
            )
            return ask_if_hidden(
                saved, flash_and_redirect(msg("Delivery recorded."), ".delivery", delivery_id=delivery_id)
            )
    return _render_delivery_page(delivery_id, confirm_form=form, problems=form.problems)


@route(bp, "/deliveries/<delivery_id>/fail", Permission.delivery_record, methods=("POST",))
def fail(delivery_id: str) -> ResponseReturnValue:
    """Record that a delivery failed."""
    form = forms.FailDeliveryForm()
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, inline=False):
            db.run(
                service.fail_delivery,
                current_actor(),
                delivery_id=delivery_id,
                at=form_time_to_utc(form.at.data),
                note=form.note.data or "",
            )
            return flash_and_redirect(msg("Failed delivery recorded."), ".delivery", delivery_id=delivery_id)
    return _render_delivery_page(delivery_id, fail_form=form, problems=form.problems)


@route(bp, "/deliveries/<delivery_id>/proof", Permission.correspondence_read)
def proof(delivery_id: str) -> ResponseReturnValue:
    """Download a delivery's proof of arrival or, with ``?of=dispatch``, its proof of dispatch."""
    view = db.read(service.get_delivery, current_actor(), delivery_id=delivery_id)
    return send_attachment(view.slip if request.args.get("of") == "dispatch" else view.proof)
