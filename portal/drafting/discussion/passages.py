"""Passages of a letter's revisions: what stood there, and where that stands in another revision."""

from __future__ import annotations

from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal.core.errors import NotFound
from portal.drafting import service
from portal.drafting.models import Comment, Proposal
from portal.drafting.service import LetterView, RevisionView
from portal.drafting.text.alignment import Place, followed
from portal.drafting.text.document import Document
from portal.drafting.text.edits import source_at
from portal.drafting.text.plain_text import ParsedText


@dataclass(frozen=True)
class Passage:
    """The source of a passage and the heading of its section (the subject has none)."""

    heading: str
    source: str


def text_of(document: Document, language: str) -> ParsedText:
    """One language of a document. Raises `NotFound`."""
    if language not in document.languages:
        raise NotFound
    return ParsedText(document.subject[language], document.sections[language])


def passage(document: Document, language: str, place: Place) -> Passage:
    """What stands at a place of a document. Raises `NotFound`."""
    text = text_of(document, language)
    source = source_at(text, place)
    if source is None:
        raise NotFound
    return Passage(source_at(text, (place[0], "")) or "" if place[0] else "", source)


class Passages:
    """Where the comments and proposals of a letter stand in one revision of it."""

    def __init__(self, session: Session, letter: LetterView, revision: RevisionView) -> None:
        self.numbers = {one.id: one.number for one in letter.revisions}
        self._session, self._revision = session, revision
        self._ids = [one.id for one in reversed(letter.revisions) if one.number <= revision.number]
        self._documents = {revision.id: revision.document}
        self._now: dict[tuple[str, str, Place], Place | None] = {}

    def has(self, row: Comment | Proposal) -> bool:
        """Whether it speaks of this revision or an earlier one."""
        return row.revision_id in self._ids

    def then(self, row: Comment | Proposal) -> Passage:
        """What stood there."""
        return passage(self._document(row.revision_id), row.language, (row.section_id, row.block_id))

    def text(self, row: Comment | Proposal) -> ParsedText:
        """The whole text that it speaks of."""
        return text_of(self._document(row.revision_id), row.language)

    def now(self, row: Comment | Proposal) -> Place | None:
        """Where it stands in this revision; None once it is gone."""
        place = (row.section_id, row.block_id)
        key = (row.revision_id, row.language, place)
        if key not in self._now:
            between = self._ids[self._ids.index(row.revision_id) :]
            texts = [self._document(one).sections[row.language] for one in between]
            self._now[key] = followed(place, texts)
        return self._now[key]

    def _document(self, revision_id: str) -> Document:
        if revision_id not in self._documents:
            self._documents[revision_id] = service.revision_of(self._session, revision_id).document
        return self._documents[revision_id]
