"""Ask staff to edit or keep a passage that may be a secret, on one page for every form.

The use case has been rolled back. The page holds the whole form, and posts it again to the same URL.
"""

from flask import Flask, g, render_template, request
from flask.typing import ResponseReturnValue
from wtforms import BooleanField, FileField, SelectMultipleField

from portal.core.errors import UnconfirmedPassagesError
from portal.web.context import SAFE_METHODS, current_actor
from portal.web.form_recovery import capture_form, get_return_path
from portal.web.forms import find_form_field
from portal.web.responses import wants_json


def init(app: Flask) -> None:
    """Register the request hooks. Call it after the access checks are registered."""
    app.before_request(_read_answer)
    app.register_error_handler(UnconfirmedPassagesError, _render_question)


def _read_answer() -> None:
    if request.method not in SAFE_METHODS and not wants_json() and current_actor().is_staff:
        g.kept_passages = frozenset(" ".join(request.form.getlist("keep_passages")).split())


def _render_question(error: UnconfirmedPassagesError) -> ResponseReturnValue:
    fields = {str(problem.where): find_form_field(str(problem.where)) for problem in error.problems}
    choosers = (BooleanField, FileField, SelectMultipleField)
    files = {name for name, field in fields.items() if isinstance(field, choosers)}
    page = render_template(
        "keep_or_edit.html",
        problems=error.problems,
        saved_form=capture_form(with_files=True),
        editable={name: fields[name] for name in (fields.keys() - files) & request.form.keys()},
        back_to_form=error.BACK if files else "",
        back=get_return_path(),
    )
    return page, 422
