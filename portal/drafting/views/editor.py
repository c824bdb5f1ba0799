"""Pages of the working copy: two people edit it at once and lose nothing; then it is published."""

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
from portal.core.parsing import number_of
from portal.core.permissions import Permission
from portal.drafting import presence, service
from portal.drafting.service import LetterView, StaleText, WorkingCopyText
from portal.drafting.text import merge, plain_text
from portal.drafting.text.plain_text import MAX_SOURCE
from portal.drafting.text.redline import folded
from portal.drafting.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor, is_by_itself
from portal.web.forms import Form
from portal.web.responses import flash_and_redirect


class PublishForm(Form):
    """The note that goes with a revision."""

    note = TextAreaField(
        _l("What changed and why"),
        validators=[
            DataRequired(_l("Say what changed and why; the members read it.")),
            Length(max=service.MAX_NOTE),
        ],
    )


def _line_ends(text: str | None) -> str | None:
    """As the text is stored: browsers send CR LF."""
    return text and text.replace("\r\n", "\n")


def _edit_form(languages: tuple[str, ...]) -> Any:
    """For every language the text, and the version of it and its text that the editor began from."""

    class EditForm(Form):
        """The working copy."""

    for code in languages:
        label = {"en": _l("English text"), "ja": _l("Japanese text")}.get(code, code)
        text = TextAreaField(
            label,
            filters=[_line_ends],
            validators=[InputRequired(), Length(max=MAX_SOURCE)],
            render_kw={"lang": code, "class": "text"},
        )
        setattr(EditForm, f"text_{code}", text)
        setattr(EditForm, f"version_{code}", IntegerField(validators=[InputRequired()], widget=HiddenInput()))
        setattr(EditForm, f"began_{code}", StringField(filters=[_line_ends], widget=HiddenInput()))
    return EditForm


@route(bp, "/drafts/<letter_id>/edit", Permission.text_edit, methods=("GET", "POST"))
def edit(letter_id: str) -> ResponseReturnValue:
    """Edit all languages side by side; see how they will look before saving; be saved while writing."""
    act = current_actor()
    view = db.read(service.letter, act, letter_id=letter_id)
    beside = db.run(presence.present, act, letter_id=letter_id)
    if is_by_itself():
        return render_template("drafting/beside.html", letter=view, beside=beside)
    form = _edit_form(view.languages)()
    shown: dict[str, Any] = {}
    if request.method == "GET":
        for text in db.read(service.working_copy, act, letter_id=letter_id).values():
            _begin(form, text)
        shown["problems"] = _problems(letter_id)
    elif "preview" in request.form:
        shown["preview"] = {code: _looks(form[f"text_{code}"].data or "") for code in view.languages}
    elif "merge" in request.form:
        shown["merged"] = _merge(view, form)
    elif form.validate_on_submit():
        shown = _saved(act, view, form)
        if not shown and not _while_writing():
            said = msg("Saved.") if _problems(letter_id) else msg("Saved. The text can be published.")
            return flash_and_redirect(said, "drafting.edit", letter_id=letter_id)
    copy = db.read(service.working_copy, act, letter_id=letter_id)
    shown |= {"copy": copy, "beside": beside, "while_writing": _while_writing()}
    page = render_template("drafting/edit.html", letter=view, form=form, **shown)
    return page, 409 if "clash" in shown else 422 if form.errors else 200


def _saved(act: Actor, view: LetterView, form: Any) -> dict[str, Any]:
    """Save; what is to be shown of it if it was refused."""
    try:
        _save(act, view, form)
    except StaleText as error:
        began = form[f"began_{error.language}"].data
        return {"clash": error, "theirs": merge.changed(began, error.theirs.text) if began else ()}
    except ValidationError as error:
        return {"problems": error.problems}
    return {}


def _while_writing() -> bool:
    """Whether the page's script sent the form while somebody was writing."""
    return request.headers.get("HX-Request") == "true"


def _begin(form: Any, stored: WorkingCopyText, text: str | None = None) -> None:
    """Let the editor go on from what is *stored*, with this text in the form."""
    code = stored.language
    form[f"text_{code}"].data = stored.text if text is None else text
    form[f"began_{code}"].data = stored.text
    form[f"version_{code}"].raw_data, form[f"version_{code}"].data = None, stored.version


def _save(act: Actor, view: LetterView, form: Any) -> None:
    """Save the languages that were edited here; one that only somebody else edited stays as it is.

    The form goes on from what was saved, not from what is newest: that may be another's text already.
    """
    texts = {
        code: form[f"text_{code}"].data
        for code in view.languages
        if form[f"text_{code}"].data != form[f"began_{code}"].data
    }
    versions = {code: form[f"version_{code}"].data for code in view.languages}
    for given in request.form.getlist("replace"):  # pressed by whoever has both texts on the screen
        code, _, version = given.rpartition(":")
        versions |= {code: number_of(version)} if version else {}
    saved = db.run(service.save_texts, act, letter_id=view.id, texts=texts, versions=versions)
    for code in texts:
        _begin(form, saved[code])


def _merge(view: LetterView, form: Any) -> dict[str, merge.Merged]:
    """Put what was saved meanwhile and what is in the form together, in the form; nothing is saved."""
    result = {}
    for code, stored in db.read(service.working_copy, current_actor(), letter_id=view.id).items():
        began, yours = form[f"began_{code}"].data, form[f"text_{code}"].data or ""
        if began and form[f"version_{code}"].data != stored.version:
            result[code] = merge.merged(began, stored.text, yours)
            _begin(form, stored, result[code].text)
    return result


def _looks(source: str) -> dict[str, Any]:
    """How one language's editing text will look: the text, or what has to be mended first."""
    try:
        return {"text": plain_text.parse(source), "problems": ()}
    except ValidationError as error:
        return {"text": None, "problems": error.problems}


def _problems(letter_id: str) -> tuple[FieldError, ...]:
    """What keeps the saved working copy from being published."""
    try:
        db.read(service.draft, current_actor(), letter_id=letter_id)
    except ValidationError as error:
        return error.problems
    return ()


@route(bp, "/drafts/<letter_id>/publish", Permission.revision_publish, methods=("GET", "POST"))
def publish(letter_id: str) -> ResponseReturnValue:
    """See what would be published, and publish it."""
    act = current_actor()
    view = db.read(service.letter, act, letter_id=letter_id)
    copy = db.read(service.working_copy, act, letter_id=letter_id)
    form, problems, conflict = PublishForm(), _problems(letter_id), None
    if form.validate_on_submit() and not problems:
        try:
            versions = {code: int(request.form.get(f"version_{code}", "0")) for code in view.languages}
            revision = db.run(
                service.publish,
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
    changes = None if problems else db.read(service.draft_changes, act, letter_id=letter_id)
    page = render_template(
        "drafting/publish.html",
        letter=view,
        copy=copy,
        form=form,
        problems=problems,
        changes={code: folded(lines) for code, lines in (changes or {}).items()},
        conflict=conflict,
    )
    return page, 409 if conflict else 422 if form.errors else 200
