"""The page that emails a letter: Send to recipient, or Write again."""

from contextlib import suppress
from math import ceil
from typing import Any

from flask import render_template, request
from flask.typing import ResponseReturnValue
from wtforms import Field

from portal import db
from portal.audit.views import get_recoveries
from portal.core.errors import Conflict, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import email_draft, forms, letter_email, service, validators
from portal.correspondence.cover_note import carry_note_edits
from portal.correspondence.edition_files import EditionFile
from portal.correspondence.views.base import bp
from portal.correspondence.views.chronology import render_case_page
from portal.letters.current_copy import render_copy
from portal.letters.record.schema import EditionKind
from portal.letters.views.installation import current_installation
from portal.notifications import mailer
from portal.notifications.views import lacks_mail_server
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.form_errors import to_form_errors
from portal.web.forms import FormRedisplay, submit_form
from portal.web.responses import flash_and_redirect, make_download_response
from portal.web.unsent_forms import load_form, store_form


@route(bp, "/issues/<issue_id>/send", Permission.delivery_record, methods=("GET", "POST"))
def send(issue_id: str) -> ResponseReturnValue:
    """Show the email as it will arrive, and send it. A POST with ``keep`` only keeps the entries.

    With ``again``, the page proposes a further email about a letter that has been sent.
    With ``copy``, download the unsealed copy that Cc would get.
    """
    actor, installation = current_actor(), current_installation().current()
    edition = request.args.get("edition", type=_parse_edition)
    again = "again" in request.args
    try:
        draft = db.read(
            email_draft.build_draft,
            actor,
            issue_id=issue_id,
            installation=installation,
            edition=edition,
            again=again,
        )
    except Conflict as error:
        forms.LetterEmailForm()  # The page shows what was typed under this form's labels.
        issue = db.read(service.get_correspondence_issue, actor, issue_id=issue_id, for_delivery=True)
        return render_case_page(issue.campaign_id, to_form_errors(error)), error.status
    if "copy" in request.args:
        data, name = render_copy(draft.copy.current_copy, installation.files.get)
        return make_download_response(data, name, "application/pdf")
    # Once the letter is sent, the next email starts afresh.
    key = f"{issue_id}:{len(draft.earlier)}:{draft.is_further}"
    if request.form.get("seen", "").startswith(f"{len(draft.earlier)}:"):
        store_form(key)
    if request.method == "POST" and "keep" in request.args:
        return "", 204
    form = forms.LetterEmailForm(data=_load_entries(key, draft))
    form.to.flags.required = not draft.earlier  # Afterwards, a copy can go alone.
    form.exhibits.choices = [(number, _label_file(file)) for number, file in draft.main.attachable.items()]
    email = _read_email(form, edition)
    result = submit_form(
        form,
        lambda: db.run(
            letter_email.send_letter,
            actor,
            issue_id=issue_id,
            email=email,
            installation=installation,
            expected_version=form.seen.data,
            again=draft.is_further or form.again.data,
        ),
    )
    if isinstance(result, FormRedisplay):
        _update_form(form, draft)
        return _render_page(form, draft, result), result.status
    message = (
        (msg("The email is queued.") if draft.is_further else msg("The letter is being sent."))
        if draft.has_mail_server
        else msg("The email will be sent once an email server is set up.")
        if installation.settings.lacks_mail_server
        else msg("The email will appear in the test inbox.")
    )
    return flash_and_redirect(message, "status.show", round_id=draft.issue.round_id)


def _render_page(form: forms.LetterEmailForm, draft: email_draft.EmailDraft, result: FormRedisplay) -> str:
    mail = mailer.refresh_mailer()
    return render_template(
        "correspondence/send.html",
        draft=draft,
        form=form,
        problems=result.problems,
        mail=mail,
        branding=mail.branding(),
        recoveries=get_recoveries(),
        is_mail_held=not draft.has_mail_server and lacks_mail_server(),
    )


def _read_email(form: forms.LetterEmailForm, edition: EditionKind | None) -> letter_email.LetterEmail:
    return letter_email.LetterEmail(
        to=[form.to.data or ""],
        cc=[form.cc.data or ""],
        subject=form.subject.data,
        note=_read_note(form.note, form.default_note, form.to),
        edition=edition,
        exhibits=form.exhibits.data or (),
        copy_note=_read_note(form.copy_note, form.default_copy_note, form.cc),
        new_readers=form.new_readers.data or (),
        accept_withheld=form.accept_withheld.data,
    )


def _read_note(note: Field, default: Field, addresses: Field) -> str:
    """Return the note, or "" if it has no addresses and is as the page offered it."""
    is_unused = (
        not (addresses.data or "").strip() and (note.data or "").split() == (default.data or "").split()
    )
    return "" if is_unused else note.data or ""


def _label_file(file: EditionFile) -> str:
    label = msg("%(name)s (%(size)s KB)", name=file.name, size=ceil(file.exhibit.size / 1024))
    return label.render(current_language())


def _load_entries(key: str, draft: email_draft.EmailDraft) -> dict[str, Any]:
    """Return the form's defaults, overridden by any unsent entries. A confirmation is never restored."""
    values = email_draft.propose_email(draft)
    values |= {name: ", ".join(values[name]) for name in ("to", "cc")}
    values["to"] = values["to"] or email_draft.find_printed_address(draft)
    if request.method != "POST" and (entries := load_form(key)):
        texts = ("to", "cc", "subject", "note", "copy_note", "default_note", "default_copy_note")
        values |= {name: entries[name] for name in texts if name in entries}
        offered = entries.get("offered", "").split()
        unseen = [number for number in values["exhibits"] if str(number) not in offered]
        values["exhibits"] = entries.getlist("exhibits", int) + unseen
    values["exhibits"] += request.args.getlist("added", int)
    return values


def _update_form(form: forms.LetterEmailForm, draft: email_draft.EmailDraft) -> None:
    """Bring the entries up to date with the *draft* that the page is about to show, and add its questions."""
    for field, shown, email in (
        (form.note, form.default_note, draft.main),
        (form.copy_note, form.default_copy_note, draft.copy),
    ):
        if field.data and shown.data and shown.data.split() != email.note.text.split():
            field.data, field.raw_data = carry_note_edits(field.data, shown.data, email.note.text), None
        shown.data = email.note.text
    if form.seen.data != draft.version:
        form.accept_withheld.data = False
    form.seen.data, form.offered.data = draft.version, " ".join(map(str, draft.main.attachable))
    with suppress(ValidationError):  # The field shows that error.
        to = validators.validate_addresses("to", [form.to.data or ""])
        form.new_readers.choices = draft.list_new_readers(to, form.exhibits.data or ())


def _parse_edition(name: str) -> EditionKind:
    return EditionKind.addressee if name == EditionKind.addressee else EditionKind.public
