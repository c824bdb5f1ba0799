"""The form on the page of a draft that is out for comments."""

from __future__ import annotations

from typing import Final

from flask_babel import gettext as _
from flask_babel import lazy_gettext as _l
from wtforms import HiddenField, SelectField, TextAreaField
from wtforms.validators import Length

from portal.drafting.discussion.policy import MAX_COMMENT_LENGTH
from portal.drafting.text.alignment import PassageLocation
from portal.drafting.text.document import Document
from portal.drafting.text.inline import to_plain_text
from portal.signoffs.forms.links import CodeForm, LinkTask

_EXCERPT_LENGTH: Final = 60
_TASKS: Final = frozenset({LinkTask.comment, LinkTask.works, LinkTask.matches, LinkTask.delegate})


class DraftForm(CodeForm):
    """A comment, or only the task to continue with. ``part`` is ``SECTION_ID.BLOCK_ID``."""

    task = HiddenField(filters=[lambda task: task if task in _TASKS else LinkTask.view])
    draft = HiddenField()
    language = HiddenField()
    part = SelectField(_l("Relevant part of the letter"), validate_choice=False, default="")
    comment = TextAreaField(_l("Your comment"), validators=[Length(max=MAX_COMMENT_LENGTH)])

    @property
    def has_comment(self) -> bool:
        return bool((self.comment.data or "").strip())

    @property
    def place(self) -> PassageLocation:
        """The chosen passage. The subject stands for the whole letter."""
        section_id, _dot, block_id = (self.part.data or "").partition(".")
        return section_id, block_id

    def show(self, revision_id: str, document: Document, language: str) -> None:
        """Offer the paragraphs of the displayed text, each by its first words."""
        self.draft.data, self.language.data = revision_id, language
        self.comment.flags.required = True
        self.part.choices = [("", _("The whole letter"))] + [
            (f"{section.id}.{block.id}", text[:_EXCERPT_LENGTH] + "…" * (len(text) > _EXCERPT_LENGTH))
            for section in document.sections[language]
            for block in section.blocks
            if (text := " ".join(to_plain_text(block.text).split()))
        ]
