"""Ask for a new emailed code when a signer submits a binding form more than 15 minutes after the last one."""

from flask import render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import FieldError, PortalError
from portal.notifications.views import is_mail_paused
from portal.signoffs.answers.signing_page import load_signing_page
from portal.signoffs.forms.answers import SignoffForm
from portal.signoffs.forms.links import LinkTask, RepeatedAnswerForm, RepeatedForm
from portal.signoffs.requests import codes
from portal.signoffs.requests.links import mask_email
from portal.signoffs.views import unsent_answers
from portal.signoffs.views.base import bp
from portal.web.context import current_actor, get_signed_in_user
from portal.web.form_errors import to_form_errors
from portal.web.forms import CodeRequiredError, wants_new_code


@bp.app_errorhandler(CodeRequiredError)
def _ask_for_code(error: CodeRequiredError) -> ResponseReturnValue:
    """Show the code page, which submits the interrupted form again. Email a code unless one was rejected."""
    actor, problems = current_actor(), error.problems or _send_code(isinstance(error.form, SignoffForm))
    link: dict[str, object] = {"subject": None, "masked_email": mask_email(get_signed_in_user().email)}
    if isinstance(answer := error.form, SignoffForm):
        page = db.read(load_signing_page, actor, source=str(answer.parts[0]))
        unsent_answers.save_answer(
            page, answer
        )  # A phone may close this page while its user reads the email.
        link |= {"subject": page.round.subject, "member_names": page.line.names, "round": page.round}
        form: RepeatedForm = RepeatedAnswerForm()
        form.decision.data, form.submission.data = answer.decision.data, answer.submission.data
        action = url_for("signoffs.sign", round_id=page.round.id)
    else:
        form, action = RepeatedForm(), request.full_path.rstrip("?")
        form.task.data = LinkTask.view
    form.email_code.data = ""
    html = render_template(
        form.template,
        link=link,
        action=action,
        form=form,
        problems=tuple(FieldError("email_code", problem.message) for problem in problems),
        resent=wants_new_code(),
        is_delayed=is_mail_paused(),
        at=actor.at,
    )
    return html, 422 if problems else 200


def _send_code(names_letter: bool) -> tuple[FieldError, ...]:
    """Email a code, and return what prevented that, if anything."""
    actor = current_actor()
    try:
        with db.guard_use_cases(None):  # The form counts as submitted only when its own use case commits.
            request_id = actor.grant.request_id if actor.grant else None
            db.run(codes.send_request_code, actor, request_id=request_id, names_letter=names_letter)
    except PortalError as error:
        return to_form_errors(error)
    return ()
