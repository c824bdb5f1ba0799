"""Forms for starting a letter, editing its working copy and choosing its languages."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from flask import request
from flask_babel import lazy_gettext as _l
from wtforms import FileField, IntegerField, RadioField, SelectField, StringField
from wtforms.validators import InputRequired, Length, Optional
from wtforms.widgets import HiddenInput

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import get_localized_text, msg
from portal.drafting import search
from portal.drafting.docx.package import MAX_BYTES
from portal.drafting.forms.rich_text import RichTextField
from portal.drafting.imports.languages import DETECTED_LANGUAGES
from portal.drafting.imports.losses import Body
from portal.drafting.imports.reader import (
    FILE_SUFFIXES,
    ImportedLetter,
    build_letter,
    import_file,
    import_text,
)
from portal.drafting.prosemirror import EditorMode
from portal.drafting.text.blocks import list_entries
from portal.drafting.text.plain_text import MAX_SOURCE, parse_source
from portal.web.context import current_language
from portal.web.forms import Form
from portal.web.jinja.filters import get_localized_language_name
from portal.web.parameters import get_upload_name

_OTHER_LANGUAGES: Final = (
    "bg",
    "ca",
    "cs",
    "et",
    "fa",
    "fi",
    "hr",
    "hu",
    "lt",
    "lv",
    "ms",
    "nb",
    "ro",
    "sk",
    "sl",
    "uk",
)


def list_language_choices(current: Iterable[str] = ()) -> list[tuple[str, str]]:
    """Return (tag, name) for the languages that a letter can be given, and for the *current* ones."""
    codes = {*DETECTED_LANGUAGES, *_OTHER_LANGUAGES, *current}
    return sorted(((code, get_localized_language_name(code)) for code in codes), key=lambda choice: choice[1])


def read_upload(name: str = "file") -> tuple[bytes, str] | None:
    """Return the uploaded file's content, cut just past the size limit, and its name, or None."""
    upload = request.files.get(name)
    if upload is None or not upload.filename:
        return None
    return upload.read(MAX_BYTES + 1), get_upload_name(upload)


class NewLetterForm(Form):
    """A letter as pasted text, as a file, from the template, or as a copy of an earlier letter.

    A browser also submits the fields of the options that are not selected. ``start`` decides which count.
    """

    start = RadioField(
        _l("How do you want to start?"),
        choices=[
            ("paste", _l("Paste text")),
            ("upload", _l("Upload a file")),
            ("template", _l("Use a template")),
            ("copy", _l("Copy a letter")),
        ],
        default="paste",
        validate_choice=False,
    )
    text = RichTextField(_l("Paste your letter"), mode=EditorMode.body, validators=[Length(max=MAX_SOURCE)])
    file = FileField(_l("Letter file"), render_kw={"accept": ",".join(FILE_SUFFIXES)})
    copy = SelectField(_l("Earlier letter"), validators=[Optional()], validate_choice=False)

    def offer_copies(self, act: Actor) -> None:
        """List the letters that can be copied, and remove the option if there are none."""
        self.copy.choices = [
            (letter.id, get_localized_text(letter.title, current_language()))
            for letter in db.read(search.list_letter_titles, act)
        ]
        if not self.copy.choices:
            self.start.choices = [choice for choice in self.start.choices if choice[0] != "copy"]

    @property
    def pasted_text(self) -> str:
        """The pasted text, or an empty string if the user chose to upload a file instead."""
        return "" if self.start.data == "upload" else self.text.data or ""

    def read_file(self) -> tuple[bytes, str] | None:
        """Return the upload as `read_upload` does, or None if the user chose to paste text instead."""
        return None if self.start.raw_data and self.pasted_text.strip() else read_upload()

    def import_letter(self, upload: tuple[bytes, str] | None) -> ImportedLetter:
        """Import the uploaded file or the pasted text. Raises `ValidationError`."""
        text = self.pasted_text
        if self.start.data == "upload" and upload is None:
            raise ValidationError([FieldError("file", msg("Choose a file."))])
        if bool(text.strip()) == (upload is not None):
            sentence = msg("Either paste your letter or choose a file.")
            raise ValidationError([FieldError("text", sentence)])
        if upload is not None:
            return import_file(*upload)
        if request.form.get(f"{self.text.name}_document"):
            return build_letter(Body(list_entries(parse_source(f"#\n\n{text}").sections)))
        return import_text(text)


def build_edit_form(languages: Iterable[str]) -> Any:
    """Build a form class with, for each language, the text and the base version and text for merging."""

    class EditForm(Form):
        """The working copy in all languages."""

        file = FileField(_l("Word, Markdown or text file"), render_kw={"accept": ",".join(FILE_SUFFIXES)})

    for code in languages:
        setattr(EditForm, f"text_{code}", build_letter_field(code))
        setattr(EditForm, f"version_{code}", IntegerField(validators=[InputRequired()], widget=HiddenInput()))
        began = StringField(filters=[lambda text: text and text.replace("\r\n", "\n")], widget=HiddenInput())
        setattr(EditForm, f"began_{code}", began)
    return EditForm


def build_letter_field(language: str) -> RichTextField:
    """Return the editor field for one language of a letter."""
    return RichTextField(
        msg("Text in %(language)s", language=get_localized_language_name(language)).render(
            current_language()
        ),
        mode=EditorMode.letter,
        language=language,
        validators=[Length(max=MAX_SOURCE)],
        render_kw={"class": "text"},
    )
