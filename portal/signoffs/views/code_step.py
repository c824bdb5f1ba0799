"""The page that asks for the emailed code, between a link's form and what the form asks for."""

from __future__ import annotations

from flask import render_template
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import FieldError, PortalError
from portal.signoffs.forms.links import CodeForm
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.service import LinkView
from portal.signoffs.views import link_auth
from portal.web.context import current_actor
from portal.web.form_errors import to_form_errors


def send_code(opened: LinkView, token: str, form: CodeForm, *, resent: bool = False) -> ResponseReturnValue:
    """Email a code, and return the page that asks for it."""
    problems: tuple[FieldError, ...] = ()
    try:
        db.run(requests.send_code, current_actor(), token=token)
    except PortalError as error:
        problems = to_form_errors(error)
    return _render(opened, token, form, problems, resent=resent)


def enter_code(opened: LinkView, token: str, form: CodeForm) -> ResponseReturnValue | None:
    """Start a code session and return None or, if the code is rejected, return its page with the error."""
    try:
        link_auth.sign_in_with_code(token, form.email_code.data or "", opened)
    except PortalError as error:
        form.email_code.data = ""
        problems = tuple(FieldError("email_code", problem.sentence) for problem in to_form_errors(error))
        return _render(opened, token, form, problems)
    return None


def _render(
    opened: LinkView, token: str, form: CodeForm, problems: tuple[FieldError, ...], *, resent: bool = False
) -> ResponseReturnValue:
    page = render_template(
        form.template, link=opened, token=token, form=form, problems=problems, resent=resent
    )
    return page, 422 if problems else 200
