"""Forms for starting a letter, editing its working copy and choosing its languages."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final
from urllib.parse import parse_qsl, urlencode

from flask import request
from flask_babel import lazy_gettext as _l
from wtforms import BooleanField, FileField, HiddenField, IntegerField, RadioField, SelectField, StringField
from wtforms.validators import DataRequired, InputRequired, Length, Optional, StopValidation
from wtforms.widgets import HiddenInput

from portal import db
from portal.campaigns.service import CampaignView, list_campaigns
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.dates import format_day, to_local_time
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg
from portal.document.blocks import list_entries
from portal.document.document import MAX_SUBJECT, Document, SubjectStyle
from portal.document.inline import to_plain_text
from portal.document.merge import MergeResult, has_both_versions
from portal.document.plain_text import MAX_SOURCE, parse_source
from portal.drafting import search
from portal.drafting.finished_pdf import list_pdf_notices
from portal.drafting.forms.imports import ImportForm, get_upload_store, read_upload
from portal.drafting.forms.labelled_import import LabelledImport
from portal.drafting.forms.recipient import EditorRecipientForm, add_boxes
from portal.drafting.forms.rich_text import RichTextField
from portal.drafting.imports.languages import DETECTED_LANGUAGES
from portal.drafting.imports.losses import Body, Loss
from portal.drafting.imports.parts import Part
from portal.drafting.imports.pdf_subject import guess_pdf_subject
from portal.drafting.imports.reader import (
    FILE_SUFFIXES,
    ImportedLetter,
    build_letter,
    import_cleaned_pdf,
    import_file,
    import_text,
)
from portal.drafting.imports.service import list_losses, list_source_lines, set_subject
from portal.drafting.imports.staged_pdf import discard_staged_pdf, find_cleaned_pdf, stage_cleaned_pdf
from portal.drafting.imports.translations import add_translation, list_translated_names
from portal.drafting.prosemirror import EditorMode
from portal.drafting.recipient_names import name_recipients
from portal.members.registry.service import association_uses_japanese
from portal.web.context import current_language
from portal.web.hooks import get_hooks
from portal.web.jinja.filters import get_date_style, get_localized_language_name

_MAX_PASTE_LOSSES: Final = 5_000
_SUBJECT_STYLES: Final = (
    (SubjectStyle.unprinted, _l("Do not print")),
    (SubjectStyle.plain, _l("Print without a label")),
    (SubjectStyle.subtitled, _l("Print as title – subtitle, on two lines")),
    (SubjectStyle.re, _l("Print after “Re:”")),
    (SubjectStyle.labelled, _l("Print after “Subject:”")),
)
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


def _label_copy(letter: search.LetterTitle, campaign: CampaignView) -> str:
    language, style = current_language(), get_date_style()
    day = letter.dated_at and max(to_local_time(letter.dated_at, style).date(), letter.later_date)
    parts = (
        get_localized_text(letter.title, language),
        get_localized_text(
            name_recipients(letter.addressee or campaign.addressee, campaign.short_names), language
        ),
        format_day(day, style) if day else "",
        "" if letter.revision else msg("Draft").render(language),
    )
    return " · ".join(filter(None, parts))


class LetterFileForm(ImportForm):
    """An import that may be a finished PDF. The view calls `discard_pdf` once the letter is stored."""

    file = FileField(_l("Letter file"), render_kw={"accept": ",".join(FILE_SUFFIXES)})
    staged_pdf = HiddenField()
    """The cleaned file, which waits beside the original. The posted value is never used to read it."""
    pdf_language = SelectField(_l("Language"), choices=list_language_choices, validate_choice=False)
    confirm_changes = BooleanField(_l("I have compared these pages and accept the changes"))
    pdf_notices: Sequence[LazyMessage] = ()
    """What staff should know about an imported PDF. Set by `import_letter`."""

    def import_letter(
        self, upload: tuple[bytes, str] | None, parts: Sequence[Part] | None = None
    ) -> ImportedLetter:
        """Import the file, without cleaning a staged PDF again. Raises `ValidationError`."""
        if upload and (cleaned := find_cleaned_pdf(get_upload_store(), upload[0])):
            imported = import_cleaned_pdf(cleaned, upload[1])
        else:
            imported = super().import_letter(upload, parts)
        if imported.pdf:
            self.pdf_notices = list_pdf_notices(imported.pdf, uses_graph=get_hooks().uses_graph())
        return imported

    def confirm_import(self, upload: tuple[bytes, str] | None) -> ImportedLetter | None:
        """Return the letter as `ImportForm.confirm_import` does, with the user's choices for a PDF."""
        if "back" in request.form:
            self.discard_pdf()
        confirmed = super().confirm_import(upload)
        imported = confirmed or self.pending
        if imported is None or imported.pdf is None:
            return confirmed
        if imported.pdf.hidden_text:
            self.confirm_changes.label.text = (
                _l("I accept the changed pages, and readers may see the hidden text")
                if imported.pdf.changed_pages
                else _l("Readers may see the hidden text")
            )
        for name, value in parse_qsl(self.detected.data or ""):
            if name in {"subject", "addressee"} and self[name].data == value:
                self[name].description = _l("Read from your PDF. Check it.")
        [(guess, text)] = imported.texts.items()
        self.pdf_language.data = self.pdf_language.data or guess
        if upload and self.staged_file.data:  # Even if confirmed, because the view may still reject it.
            self.staged_pdf.data = stage_cleaned_pdf(get_upload_store(), upload[0], imported.pdf)
        if confirmed is None:
            return None
        return replace(
            confirmed, texts={self.pdf_language.data: text}, confirm_changes=self.confirm_changes.data
        )

    def discard_pdf(self) -> None:
        """Delete both staged versions of a PDF. The original holds everything that cleaning removed."""
        if self.staged_pdf.data:
            discard_staged_pdf(get_upload_store(), self.staged_file.data or "", self.staged_pdf.data)


class PdfLetterForm(LetterFileForm):
    """What can be changed in a letter that is a finished PDF."""

    subject = StringField(
        _l("Subject"), validators=[DataRequired(_l("Enter a subject.")), Length(max=MAX_SUBJECT)]
    )

    former: Document
    """The PDF that an upload replaces. The view sets it."""

    def list_outdated(self, lines: Iterable[str], imported: ImportedLetter) -> list[str]:
        """Return the *lines* that the former file prints and the new one does not. A scan outdates none."""
        old, new = map(_join_pdf_text, (self.former, imported.to_document("")))
        return [line for line in lines if new and _compact(line) in old and _compact(line) not in new]

    def detect_values(self, imported: ImportedLetter) -> dict[str, str]:
        """Suggest the new file's subject, which replaces only one that came from the former file."""
        if not self.was_reviewed and self.list_outdated([self.subject.data or ""], imported):
            self.subject.data = ""
        return {"subject": guess_pdf_subject(imported.pdf) if imported.pdf else ""}


def _join_pdf_text(document: Document) -> str:
    pages = document.sections[document.prevails] if document.pdf else ()
    return _compact("".join(to_plain_text(block.text) for page in pages for block in page.blocks))


def _compact(text: str) -> str:
    """Remove whitespace, because a PDF may break a line anywhere."""
    return "".join(text.split())


class NewLetterForm(LetterFileForm):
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
    translation_file = FileField(
        _l("Translation (optional)"),
        render_kw={"accept": ",".join(suffix for suffix in FILE_SUFFIXES if suffix != ".pdf")},
    )
    # The import checks the length. With ``maxlength``, a browser would cut a pasted letter short.
    text = RichTextField(_l("Paste your letter"), mode=EditorMode.body)
    from_editor = HiddenField(filters=[lambda flag: "1" if flag or request.form.get("text_document") else ""])
    """Set if ``text`` is in the editing format. The editor does not resubmit a text that is shown again."""
    paste_notices = HiddenField()
    """What pasting into the editor changed, as URL-encoded pairs of a `Loss` and the affected text."""
    copy = SelectField(_l("Earlier letter"), validators=[Optional()], validate_choice=False)
    subject = StringField(_l("Subject"), validators=[Length(max=MAX_SUBJECT)])
    subject_style = SelectField(_l("Subject on the letter"), choices=_SUBJECT_STYLES, validators=[Optional()])
    translation_subject = StringField(_l("Subject of the translation"), validators=[Length(max=MAX_SUBJECT)])
    translation_subject_style = subject_style

    def offer_copies(self, actor: Actor) -> None:
        """List the letters that can be copied, and remove the option if there are none."""
        cases = {view.id: view for view in db.read(list_campaigns, actor)}
        self.copy.choices = [
            (letter.id, _label_copy(letter, cases[letter.campaign_id]))
            for letter in db.read(search.list_letter_titles, actor)
            if not (letter.abandoned or letter.is_supplement)
        ]
        if not self.copy.choices:
            self.start.choices = [choice for choice in self.start.choices if choice[0] != "copy"]

    @property
    def pasted_text(self) -> str:
        """The pasted text, or an empty string if the user chose to upload a file instead."""
        return "" if self.start.data == "upload" else self.text.data or ""

    def read_file(self) -> tuple[bytes, str] | None:
        """Return the file's content and name, or None if the user chose to paste text instead."""
        return None if self.pasted_text.strip() else super().read_file()

    def import_letter(
        self, upload: tuple[bytes, str] | None, parts: Sequence[Part] | None = None
    ) -> ImportedLetter:
        """Import the uploaded file or the pasted text. Raises `ValidationError`."""
        text = self.pasted_text
        if self.start.data != "upload" and not (text.strip() or upload):
            message = msg("Either paste your letter or choose a file.")
            raise ValidationError([FieldError("text", message)])
        if not text.strip():
            return super().import_letter(upload, parts)
        source = f"#\n\n{text}"
        try:
            if self.from_editor.data and len(source) <= MAX_SOURCE:
                body = Body(
                    list_entries(parse_source(source).sections), _read_pairs(self.paste_notices, Loss)
                )
                return build_letter(body, parts=parts, letterhead=self._load_letterhead())
            return import_text(text, parts=parts, letterhead=self._load_letterhead())
        except ValidationError as error:
            raise ValidationError([FieldError("text", p.message) for p in error.problems]) from error

    def _read_imports(self, upload: tuple[bytes, str] | None) -> list[LabelledImport]:
        """Add the second file, if there is one. Raises `ValidationError`."""
        [original] = super()._read_imports(upload)
        if self.pasted_text.strip() or (second := read_upload("translation_file")) is None:
            return [original]
        read = partial(self._import_translation, original.letter, second)
        translation = LabelledImport(read, request.form, "translation_")
        if names := list_translated_names([original.letter, translation.letter], self._load_letterhead()):
            self._translated_names = names
            return [*super()._read_imports(upload), LabelledImport(read, request.form, translation.key)]
        return [original, translation]

    def _import_translation(
        self, original: ImportedLetter, upload: tuple[bytes, str], parts: Sequence[Part]
    ) -> ImportedLetter:
        if original.pdf or upload[0].startswith(b"%PDF"):
            message = msg(
                "A PDF cannot be combined with a second file. Upload two Word files, or one PDF with both "
                "languages."
            )
            raise ValidationError([FieldError("translation_file", message)])
        try:
            translation = import_file(
                *upload,
                parts=parts,
                letterhead=self._load_letterhead(),
                suggests_pdf=False,
                uses_japanese=db.fetch(association_uses_japanese),
            )
        except ValidationError as error:
            raise ValidationError(
                [FieldError("translation_file", p.message) for p in error.problems]
            ) from error
        if shared := [code for code in translation.texts if code in original.texts]:
            message = msg(
                "Both files are in %(language)s. Choose a translation in another language.",
                language=get_localized_language_name(shared[0]),
            )
            raise ValidationError([FieldError("translation_file", message)])
        return translation

    def confirm_import(self, upload: tuple[bytes, str] | None) -> ImportedLetter | None:
        """Return the letter as `ImportForm.confirm_import` does, with its subject and any translation."""
        imported = super().confirm_import(upload)
        if imported is None:
            return None
        imported = self._apply_subject(self.imports[0], imported)
        for source in self.imports[1:]:
            imported = add_translation(imported, self._apply_subject(source, source.shown))
        return imported

    def _apply_subject(self, source: LabelledImport, imported: ImportedLetter) -> ImportedLetter:
        """Return *imported* with the subject and its style from the fields of *source*."""
        language, text = next(iter(imported.texts.items()))
        style = (self[f"{source.key}subject_style"].data or "").strip()
        text = replace(text, subject_style=SubjectStyle(style) if style else None)
        subject = " ".join(self[f"{source.key}subject"].data.split())
        if source.was_rejected(Part.subject) and text.subject_style is SubjectStyle.unprinted:
            return replace(imported, texts={**imported.texts, language: replace(text, subject=subject)})
        return set_subject(replace(imported, texts={**imported.texts, language: text}), subject)

    def detect_values(self, imported: ImportedLetter) -> dict[str, str]:
        """Return each text's subject. That of a PDF is only suggested here, where the user checks it."""
        if imported.pdf and (subject := guess_pdf_subject(imported.pdf)):
            return {"subject": subject}
        values: dict[str, str] = {}
        for source in self.imports:
            text = next(iter(source.letter.texts.values()))
            values |= {
                f"{source.key}subject": text.subject,
                f"{source.key}subject_style": text.subject_style or "",
            }
        return values

    @property
    def needs_input(self) -> bool:
        """Whether a text has no subject, and the parts page has not been shown."""
        return not self.was_reviewed and not all(self[f"{text.key}subject"].data for text in self.imports)

    def validate_subject(self, field: StringField) -> None:
        """Require a subject once the user has been asked for one."""
        if self.was_reviewed and not (field.data or "").strip():
            raise StopValidation(
                _l("Enter a subject.")
                if self.staged_pdf.data
                else _l("Enter a subject, or label one block as the subject.")
            )

    def validate_translation_subject(self, field: StringField) -> None:
        """Require a translation's own subject, so that it is never named in the other language."""
        if self.translation:
            self.validate_subject(field)


def _read_pairs[Code: (Loss, Part)](field: HiddenField, kind: type[Code]) -> list[tuple[Code, str]]:
    """Return the URL-encoded pairs of a code and a text in *field*. Raises `ValidationError`."""
    try:
        pairs = parse_qsl(field.data or "", keep_blank_values=True, max_num_fields=_MAX_PASTE_LOSSES)
        return [(kind(code), text.replace("\0", "")) for code, text in pairs]
    except ValueError as error:
        field.data = ""  # The user cannot correct a hidden field.
        message = msg("The list of changes made when pasting could not be read. Check the text and continue.")
        raise ValidationError([FieldError("text", message)]) from error


def build_edit_form(languages: Sequence[str]) -> Any:
    """Build a form class with, for each language, the text and the base version and text for merging."""

    class EditForm(LetterFileForm, EditorRecipientForm):
        """The working copy in all languages."""

        letter_languages = tuple(languages)
        image = FileField(_l("PNG or JPEG file"), render_kw={"accept": "image/png,image/jpeg"})
        image_description = StringField(_l("Description of the image (printed as its caption)"))
        paste_notices = HiddenField()
        import_doubts = HiddenField()
        source_lines = HiddenField()
        replaces_text = HiddenField()
        uploads = HiddenField()
        """The ids of the uploads that were merged into this form, separated by spaces."""

        @property
        def upload_ids(self) -> list[str]:
            return (self.uploads.data or "").split()

        def hold_report(self, imported: ImportedLetter, *, replaces_text: bool) -> None:
            """Carry the notices and doubts of *imported* until its text is saved."""
            doubts = [(block.part, block.text) for block in imported.assignments if block.is_doubtful]
            # Unless the form has the recipient's fields, such a block is only removed.
            removed = [
                (Loss.preamble, text)
                for part, text in doubts
                if part is Part.recipient and not self.saved_recipient.data
            ]
            losses = [*list_losses(imported.notices), *removed]
            for field, pairs in (
                (self.paste_notices, urlencode(losses)),
                (self.import_doubts, urlencode(doubts)),
                (self.source_lines, urlencode(list_source_lines(imported))),
            ):
                field.data = f"{field.data}&{pairs}" if field.data and not replaces_text else pairs
            self.replaces_text.data = "1" if replaces_text else self.replaces_text.data

        def track_conflicts(self, merged: Mapping[str, MergeResult]) -> dict[str, list[tuple[str, str]]]:
            """Return the conflicts of *merged* and the earlier ones that are still open, and carry them."""
            conflicts = {}
            for code in languages:
                field, text = self[f"conflicts_{code}"], self[f"text_{code}"].data or ""
                earlier = () if "keep_both" in request.form else parse_qsl(field.data or "")
                saved = self[f"began_{code}"].data or ""
                pairs = [pair for pair in earlier if has_both_versions(text, *pair, saved=saved)]
                if pairs := [*pairs, *(merged[code].touching if code in merged else ())]:
                    conflicts[code] = pairs
                field.data = urlencode(pairs)
            return conflicts

        def read_source_lines(self) -> list[tuple[Part, str]]:
            """Return the date and sender of the files that were uploaded. Raises `ValidationError`."""
            return _read_pairs(self.source_lines, Part)

        def read_report(self) -> dict[str, Any]:
            """Return the arguments of `record_import`. Raises `ValidationError`."""
            return {
                "losses": _read_pairs(self.paste_notices, Loss),
                "doubts": _read_pairs(self.import_doubts, Part),
                "replaces_text": bool(self.replaces_text.data),
            }

    for code in languages:
        setattr(EditForm, f"text_{code}", build_letter_field(code))
        setattr(EditForm, f"version_{code}", IntegerField(validators=[InputRequired()], widget=HiddenInput()))
        setattr(EditForm, f"began_{code}", StringField(widget=HiddenInput()))
        setattr(EditForm, f"conflicts_{code}", HiddenField())
        add_boxes(EditForm, code)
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
