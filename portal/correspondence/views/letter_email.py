"""The page that emails an issued letter to its recipient."""

from __future__ import annotations

from flask import render_template
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import forms, letter_email
from portal.correspondence.views.base import bp
from portal.notifications import mailer
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import FormRedisplay, submit_form
from portal.web.installation import current_installation
from portal.web.responses import flash_and_redirect


@route(bp, "/issues/<issue_id>/send", Permission.delivery_record, methods=("GET", "POST"))
def send(issue_id: str) -> ResponseReturnValue:
    """Show the email as it will arrive, and send it."""
    act, house = current_actor(), current_installation().current()
    draft = db.read(letter_email.build_draft, act, issue_id=issue_id, house=house)
    form = forms.LetterEmailForm(data=_get_defaults(draft))
    email = letter_email.LetterEmail(
        [form.to.data or ""], [form.cc.data or ""], form.subject.data, form.note.data
    )
    result = submit_form(
        form,
        lambda: db.run(
            letter_email.send_letter, act, issue_id=issue_id, email=email, house=house, seen=form.seen.data
        ),
    )
    if isinstance(result, FormRedisplay):
        form.seen.data = draft.version
        mail = mailer.refresh_mailer()
        page = render_template(
            "correspondence/send.html",
            draft=draft,
            form=form,
            problems=result.problems,
            mail=mail,
            branding=mail.branding(),
        )
        return page, result.status
    message = (
        msg("The letter is being sent.")
        if draft.has_mail_server
        else msg("The email will be sent once an email server is set up.")
        if house.settings.lacks_mail_server
        else msg("The email will appear in the test inbox.")
    )
    return flash_and_redirect(message, "signoffs.show", round_id=draft.issue.round_id)


def _get_defaults(draft: letter_email.EmailDraft) -> dict[str, str | None]:
    """After a failure, start from that email, so that only the address needs correcting."""
    last = [delivery for delivery in draft.earlier if delivery.prepared_at == draft.earlier[-1].prepared_at]
    if failed := next((delivery for delivery in last if delivery.subject and delivery.failed_at), None):
        return {"to": failed.to_text, "subject": failed.subject, "note": failed.cover_note}
    return {"to": draft.to, "subject": draft.subject, "note": draft.note}
