"""Compare an exported Word file that staff upload with its previous upload."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Self
from urllib.parse import parse_qsl

from portal import db
from portal.document import merge, plain_text
from portal.document.document import Document
from portal.document.redline import RedlineRow
from portal.drafting import exported_texts
from portal.drafting.address_boxes import read_file_boxes
from portal.drafting.address_edits import merge_lines
from portal.drafting.discussion.passages import get_language_text
from portal.drafting.imports.reader import ImportedLetter
from portal.drafting.service import LetterView
from portal.web.context import current_actor

type _Content = tuple[Document, Mapping[str, str]]
"""A file's text, and the text boxes of its recipient."""


@dataclass(frozen=True)
class ReturnedFile:
    """An upload, with what the file held when it was ``exported`` and at its ``previous`` upload."""

    imported: ImportedLetter
    recipient: Mapping[str, str]
    exported: _Content
    previous: _Content

    @classmethod
    def read(
        cls,
        view: LetterView,
        form: Any,
        imported: ImportedLetter,
        exported_text: Document,
        languages: Sequence[str],
    ) -> Self:
        """Read the file's recipient. For a first upload, ``previous`` is what was exported."""
        fields = dict(parse_qsl(imported.exported_recipient))
        recipient = fields | read_file_boxes(imported, languages, view.brief)
        found = db.fetch(exported_texts.find_previous_upload, view.id, imported.download_id, form.upload_ids)
        return cls(imported, recipient, (exported_text, fields), found or (exported_text, fields))

    @property
    def lacking(self) -> list[RedlineRow]:
        """What the file would take back or change again of its previous upload's edits."""
        documents = self.exported[0], self.previous[0], self.imported.to_document("")
        rows: list[RedlineRow] = []
        for code in sorted(set.intersection(*(set(document.languages) for document in documents))):
            exported, previous, current = (_to_source(document, code) for document in documents)
            with_both = merge.merge_texts(exported, previous, current, by_word=True).text
            rows += merge.list_changed_passages(with_both, current)
        for name, value in self.recipient.items():
            exported, previous = (content[1].get(name, "") for content in (self.exported, self.previous))
            if (merged := merge_lines(exported, previous, value)) is None or merged.split() != value.split():
                rows += merge.list_changed_passages(previous, value)
        return rows

    def track(self, view: LetterView, form: Any, *, is_copy: bool) -> tuple[ImportedLetter, Document]:
        """Store the upload and merge its recipient into *form*. Return it, and the text to merge it from.

        A file that *is_copy* was edited apart from the previous upload, so it is merged from the export.
        """
        text, fields = self.exported if is_copy else self.previous
        imported = form.import_recipient(self.imported, self.recipient, fields)
        upload_id = db.run(
            exported_texts.store_upload,
            current_actor(),
            letter_id=view.id,
            download_id=self.imported.download_id,
            document=self.imported.to_document(""),
            recipient=self.recipient if form.saved_recipient.data else fields,
        )
        form.uploads.data = " ".join([*form.upload_ids, upload_id])
        return imported, text


def _to_source(document: Document, language: str) -> str:
    """Return one language in the editing format, without the subject's style, which Word cannot change."""
    text = replace(get_language_text(document, language), subject_style=None)
    return plain_text.remove_ids(plain_text.text_to_source(text, language))
