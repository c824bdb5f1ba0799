"""Views for editing and publishing the working copy, with autosave and merging of concurrent edits."""

from __future__ import annotations

from typing import Any

from flask import render_template, request
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import IntegerField, StringField, TextAreaField
from wtforms.validators import DataRequired, InputRequired, Length
from wtforms.widgets import HiddenInput

from portal import db
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.parsing import parse_form_number
from portal.core.permissions import Permission
from portal.drafting import presence, service
from portal.drafting.service import LetterView, StaleTextError, WorkingCopyText
from portal.drafting.text import merge, plain_text
from portal.drafting.text.plain_text import MAX_SOURCE
from portal.drafting.text.redline import group_redline_rows
from portal.drafting.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor, is_polling_request
from portal.web.forms import Form
from portal.web.responses import flash_and_redirect


class PublishForm(Form):
    """The note that accompanies a new revision."""

    note = TextAreaField(
        _l("What changed and why"),
        validators=[
            DataRequired(_l("Say what changed and why; the members read it.")),
            Length(max=service.MAX_NOTE),
        ],
    )


def _normalize_newlines(text: str | None) -> str | None:
    """Convert line endings to LF, as stored; browsers send CR LF."""
    return text and text.replace("\r\n", "\n")


def _build_edit_form(languages: tuple[str, ...]) -> Any:
    """Build a form class with, for each language, the text and the base version and text for merging."""

    class EditForm(Form):
        """The working copy in all languages."""

    for code in languages:
        label = {"en": _l("English text"), "ja": _l("Japanese text")}.get(code, code)
        text = TextAreaField(
            label,
            filters=[_normalize_newlines],
            validators=[InputRequired(), Length(max=MAX_SOURCE)],
            render_kw={"lang": code, "class": "text"},
        )
        setattr(EditForm, f"text_{code}", text)
        setattr(EditForm, f"version_{code}", IntegerField(validators=[InputRequired()], widget=HiddenInput()))
        setattr(EditForm, f"began_{code}", StringField(filters=[_normalize_newlines], widget=HiddenInput()))
    return EditForm


@route(bp, "/drafts/<letter_id>/edit", Permission.text_edit, methods=("GET", "POST"))
def edit(letter_id: str) -> ResponseReturnValue:
    """Edit all languages side by side, with preview, autosave and merging."""
    act = current_actor()
    view = db.read(service.get_letter, act, letter_id=letter_id)
    other_editors = db.run(presence.record_presence, act, letter_id=letter_id)
    if is_polling_request():
        return render_template("drafting/beside.html", letter=view, beside=other_editors)
    form = _build_edit_form(view.languages)()
    context: dict[str, Any] = {}
    if request.method == "GET":
        for text in db.read(service.get_working_copy, act, letter_id=letter_id).values():
            _set_base_version(form, text)
        context["problems"] = _find_publish_errors(letter_id)
    elif "preview" in request.form:
        context["preview"] = {
            code: _build_preview(form[f"text_{code}"].data or "") for code in view.languages
        }
    elif "merge" in request.form:
        context["merged"] = _merge_into_form(view, form)
    elif form.validate_on_submit():
        context = _try_save(act, view, form)
        if not context and not _is_autosave_request():
            message = (
                msg("Saved.") if _find_publish_errors(letter_id) else msg("Saved. The text can be published.")
            )
            return flash_and_redirect(message, "drafting.edit", letter_id=letter_id)
    copy = db.read(service.get_working_copy, act, letter_id=letter_id)
    context |= {"copy": copy, "beside": other_editors, "while_writing": _is_autosave_request()}
    page = render_template("drafting/edit.html", letter=view, form=form, **context)
    return page, 409 if "clash" in context else 422 if form.errors else 200


def _try_save(act: Actor, view: LetterView, form: Any) -> dict[str, Any]:
    """Save the form. Return the template context for any failure, or an empty dict on success."""
    try:
        _save_edited(act, view, form)
    except StaleTextError as error:
        began = form[f"began_{error.language}"].data
        return {
            "clash": error,
            "theirs": merge.list_changed_passages(began, error.theirs.text) if began else (),
        }
    except ValidationError as error:
        return {"problems": error.problems}
    return {}


def _is_autosave_request() -> bool:
    """Return True if the form was submitted by the page's autosave script."""
    return request.headers.get("HX-Request") == "true"


def _set_base_version(form: Any, stored: WorkingCopyText, text: str | None = None) -> None:
    """Make *stored* the form's base version, and show *text* or, by default, the stored text."""
    code = stored.language
    form[f"text_{code}"].data = stored.text if text is None else text
    form[f"began_{code}"].data = stored.text
    form[f"version_{code}"].raw_data, form[f"version_{code}"].data = None, stored.version


def _save_edited(act: Actor, view: LetterView, form: Any) -> None:
    """Save only the languages edited in this form, leaving other users' edits to the rest intact.

    The form's new base is the version just saved, not the latest one, which may already be another user's.
    """
    texts = {
        code: form[f"text_{code}"].data
        for code in view.languages
        if form[f"text_{code}"].data != form[f"began_{code}"].data
    }
    versions = {code: form[f"version_{code}"].data for code in view.languages}
    for choice in request.form.getlist("replace"):  # Overwrite, chosen by a user who saw both texts.
        code, _, version = choice.rpartition(":")
        versions |= {code: parse_form_number(version)} if version else {}
    saved = db.run(service.save_texts, act, letter_id=view.id, texts=texts, versions=versions)
    for code in texts:
        _set_base_version(form, saved[code])


def _merge_into_form(view: LetterView, form: Any) -> dict[str, merge.MergeResult]:
    """Merge the stored text into the form's text, without saving."""
    result = {}
    for code, stored in db.read(service.get_working_copy, current_actor(), letter_id=view.id).items():
        began, yours = form[f"began_{code}"].data, form[f"text_{code}"].data or ""
        if began and form[f"version_{code}"].data != stored.version:
            result[code] = merge.merge_texts(began, stored.text, yours)
            _set_base_version(form, stored, result[code].text)
    return result


def _build_preview(source: str) -> dict[str, Any]:
    """Return the preview context for one language: the parsed text or its errors."""
    try:
        return {"text": plain_text.parse_source(source), "problems": ()}
    except ValidationError as error:
        return {"text": None, "problems": error.problems}


def _find_publish_errors(letter_id: str) -> tuple[FieldError, ...]:
    """Return the errors that prevent the saved working copy from being published."""
    try:
        db.read(service.parse_working_copy, current_actor(), letter_id=letter_id)
    except ValidationError as error:
        return error.problems
    return ()


@route(bp, "/drafts/<letter_id>/publish", Permission.revision_publish, methods=("GET", "POST"))
def publish(letter_id: str) -> ResponseReturnValue:
    """Preview the changes and publish the working copy."""
    act = current_actor()
    view = db.read(service.get_letter, act, letter_id=letter_id)
    copy = db.read(service.get_working_copy, act, letter_id=letter_id)
    form, problems, conflict = PublishForm(), _find_publish_errors(letter_id), None
    if form.validate_on_submit() and not problems:
        try:
            versions = {code: int(request.form.get(f"version_{code}", "0")) for code in view.languages}
            revision = db.run(
                service.publish_revision,
                act,
                letter_id=letter_id,
                versions=versions,
                note=form.note.data,
            )
        except ValidationError as error:
            problems = error.problems
        except (Conflict, ValueError) as error:
            conflict = error.sentence if isinstance(error, Conflict) else msg("Load the page again.")
        else:
            return flash_and_redirect(
                msg("The revision is published."), "drafting.revision", revision_id=revision.id
            )
    changes = None if problems else db.read(service.compare_working_copy, act, letter_id=letter_id)
    page = render_template(
        "drafting/publish.html",
        letter=view,
        copy=copy,
        form=form,
        problems=problems,
        changes={code: group_redline_rows(lines) for code, lines in (changes or {}).items()},
        conflict=conflict,
    )
    return page, 409 if conflict else 422 if form.errors else 200
