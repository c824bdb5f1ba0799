"""The base of every form that imports a letter, with the page on which the user checks the letter's parts.

That page posts to the same URL and carries the first request's fields, so the only state on the server is an
uploaded file, which waits in the temporary store.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final
from urllib.parse import parse_qsl, urlencode

from flask import request
from wtforms import HiddenField

from portal import db
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.document.document import SubjectStyle
from portal.document.validation import list_exceeded_limits
from portal.drafting.docx.package import MAX_BYTES, make_file_error
from portal.drafting.forms.labelled_import import LabelledImport
from portal.drafting.imports.letterhead import Letterhead
from portal.drafting.imports.parts import PART_LABELS, REPLACED_PARTS, Part
from portal.drafting.imports.reader import ImportedLetter, import_file
from portal.drafting.imports.service import load_letterhead
from portal.lib.pdf.uploads.service import MAX_PDF_BYTES
from portal.lib.storage.pending_uploads import PendingUploadStore
from portal.lib.storage.store import FileStore
from portal.members.registry.service import association_uses_japanese
from portal.web.context import current_actor
from portal.web.forms import FORM_ID_FIELD, SEAT_FIELD, Form
from portal.web.installation import current_temp_files
from portal.web.kept_files import KEPT_FIELD, keep_all_files
from portal.web.parameters import get_upload_name

_PAGE_FIELDS: Final = (
    "csrf_token",
    SEAT_FIELD,
    FORM_ID_FIELD,
    KEPT_FIELD,
    "detected",
    "staged_",
    "part_",
    "update",
    "pdf_",
    "confirm_changes",
    "all_members",
    "own_address",
    "is_same_recipient",
    "someone_else",
    "exhibits",
)
"""The prefixes of the fields that the parts page renders itself."""


def read_upload(field: str = "file") -> tuple[bytes, str] | None:
    """Return the uploaded file's content, cut just past the size limit, and its name, or None."""
    upload = request.files.get(field)
    if upload is None or not upload.filename:
        return None
    upload.seek(0)  # One request may pass its files on to a second form.
    return upload.read(max(MAX_BYTES, MAX_PDF_BYTES) + 1), get_upload_name(upload)


def get_upload_store() -> FileStore:
    """Return the store for the pending uploads of the current actor's member."""
    return PendingUploadStore(current_temp_files()).get_member_store(current_actor())


class ImportForm(Form):
    """A form that imports a file. While ``pending`` is set, the view must render ``drafting/parts.html``."""

    staged_file = HiddenField()
    staged_name = HiddenField()
    detected = HiddenField()
    """The values that the parts page took from the letter. A field with another value was edited."""

    pending: ImportedLetter | None = None
    imports: Sequence[LabelledImport] = ()
    """The text of ``pending``, and its translation if the form takes one."""
    part_labels, replaced_parts = PART_LABELS, REPLACED_PARTS
    _translated_names: Sequence[str] = ()
    """The association's name in a file's language, if Settings lacks it."""

    @property
    def was_reviewed(self) -> bool:
        """Whether the request comes from the parts page."""
        return bool(self.detected.raw_data)

    @property
    def shows_labels(self) -> bool:
        """Whether the parts page opens with its menus, because the user is working in them."""
        return "update" in request.form or any(text.has_wrong_label for text in self.imports)

    @property
    def translation(self) -> ImportedLetter | None:
        """The second file, as it was labelled."""
        return next((text.shown for text in self.imports[1:]), None)

    def get_replacements(self, text: LabelledImport) -> dict[Part, str]:
        """Return what the user has typed in place of the subject or recipient of *text*."""
        detected = dict(parse_qsl(self.detected.data or ""))
        return {
            part: typed
            for part, name in ((Part.subject, f"{text.key}subject"), (Part.recipient, f"{text.key}addressee"))
            if name in detected
            and (typed := (self[name].data or "").strip())
            and typed.split() != detected[name].split()
        }

    @property
    def shown_values(self) -> dict[str, str]:
        """The values that the submitted page had detected, by field name."""
        return dict(parse_qsl(request.form.get("detected", "")))

    def list_carried_fields(self) -> list[tuple[str, str]]:
        """Return the submitted names and values that the parts page must send again as hidden fields."""
        visible_fields = dict(parse_qsl(self.detected.data or "", keep_blank_values=True))
        return [
            (name, value)
            for name, value in request.form.items(multi=True)
            if name not in visible_fields and not name.startswith(_PAGE_FIELDS)
        ] + [(KEPT_FIELD, file.token) for file in keep_all_files() if file.token]

    def read_file(self) -> tuple[bytes, str] | None:
        """Return the file that the parts page showed, or else the upload. Raises `ValidationError`."""
        if not self.staged_file.data:
            return read_upload()
        try:
            return get_upload_store().get(self.staged_file.data), self.staged_name.data or ""
        except NotFound as error:
            raise make_file_error(msg("The file is no longer available. Upload it again.")) from error

    def import_letter(
        self, upload: tuple[bytes, str] | None, parts: Sequence[Part] | None = None
    ) -> ImportedLetter:
        """Import the file, with *parts* instead of the guessed ones. Raises `ValidationError`."""
        if upload is None:
            raise make_file_error(msg("Choose a file."))
        return import_file(
            *upload,
            parts=parts,
            letterhead=self._load_letterhead(),
            uses_japanese=db.fetch(association_uses_japanese),
        )

    def _load_letterhead(self) -> Letterhead:
        own = db.read(load_letterhead, current_actor())
        return replace(own, names=[*own.names, *self._translated_names])

    def confirm_import(self, upload: tuple[bytes, str] | None) -> ImportedLetter | None:
        """Return the letter as labelled, or None if the user must see a page first.

        The letter fills the fields that the user has not edited, and the form is then validated. Raises
        `ValidationError` if the letter cannot be read, is too long or cannot have the chosen labels.
        """
        if "back" in request.form:
            self._fill_unedited(dict.fromkeys(self.shown_values, ""))
            return None
        self.imports = self._read_imports(upload)
        original = self.imports[0]
        if self.was_reviewed and not original.letter.pdf:
            self.pending = original.shown  # An error from here on is shown with the labels of every text.
            for text in self.imports:
                text.read_labels()
            for text in self.imports:
                text.apply_labels()
        for text in self.imports:
            if messages := list(list_exceeded_limits(text.letter.to_document(""))):
                field = f"{text.key}file" if upload else "text"
                raise ValidationError([FieldError(field, message) for message in messages])
        self._fill_fields(original.letter)
        wants_page = "update" in request.form if self.was_reviewed else self.needs_check
        # The question about a recipient says what happens without one.
        lacks_input = self.needs_input and not original.was_rejected(Part.recipient)
        must_ask = wants_page or lacks_input
        if must_ask or self.was_reviewed:
            self.pending = original.shown
        if must_ask and upload is not None:
            self.staged_file.data, self.staged_name.data = get_upload_store().put(upload[0]), upload[1]
        return original.shown if not must_ask and self.validate() else None

    def _read_imports(self, upload: tuple[bytes, str] | None) -> list[LabelledImport]:
        """Import each text with its guessed parts. Raises `ValidationError`."""
        return [LabelledImport(partial(self.import_letter, upload), request.form)]

    def detect_values(self, _imported: ImportedLetter) -> dict[str, str]:
        """Return what the letter suggests for each field that the parts page shows."""
        return {}

    @property
    def needs_check(self) -> bool:
        """Whether the user must see the parts first: some text was moved or removed, or there are two."""
        return self.imports[0].letter.needs_review or self.translation is not None

    @property
    def needs_input(self) -> bool:
        """Whether the user must be asked for something that the letter lacks."""
        return False

    def _fill_fields(self, imported: ImportedLetter) -> None:
        values = self.detect_values(imported)
        if self.was_reviewed and not imported.pdf:
            self._take_labelled_lines(values)
            values = self.detect_values(imported)  # The address depends on the recipient's field.
        for text in self.imports:
            name = f"{text.key}subject"
            if values.get(name) == "" and text.was_rejected(Part.subject):
                values[name] = self.shown_values.get(name, "")  # It still names the letter.
        self._fill_unedited(values)

    def _take_labelled_lines(self, values: Mapping[str, str]) -> None:
        """Put newly labelled lines in their fields, even edited ones, because they leave the text."""
        shown = self.shown_values
        names = set()
        for text in self.imports:
            subject, style = f"{text.key}subject", f"{text.key}subject_style"
            names.add(f"{text.key}cc")
            if values.get(style) != SubjectStyle.unprinted:  # Otherwise its line stays in the text.
                names.add(subject)
                if shown.get(style) == SubjectStyle.unprinted:
                    shown.pop(subject, None)  # It was only the letter's name.
            if text.has_new_recipient:
                names.add(f"{text.key}addressee")
        for name in names.intersection(values):
            typed, old = (self[name].data or "").strip(), shown.get(name, "")
            added = [line for line in values[name].splitlines() if line not in old]
            if not added or typed.splitlines() == old.splitlines():
                continue
            if name.endswith("cc") or "\n" in typed:  # Only a subject or a bare name is replaced.
                self[name].data = "\n".join([typed, *(one for one in added if one not in typed)]).strip()
            else:
                self[name].data = values[name]

    def _fill_unedited(self, values: Mapping[str, str]) -> None:
        for name, value in values.items():
            if (self[name].data or "").strip().splitlines() == self.shown_values.get(name, "").splitlines():
                self[name].data = value
        self.detected.data = urlencode(values)
