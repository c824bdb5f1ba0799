"""An editorial correction of a revision, for the vote that is held on it: the text, and the next revision.

Who may correct what, and what is a correction at all, is the rule of the room above (`portal.signoffs`).
"""

from __future__ import annotations

from collections.abc import Mapping

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import ValidationError
from portal.drafting import service
from portal.drafting.antitrust import holds
from portal.drafting.models import RevisionKind, WorkingText
from portal.drafting.text import plain_text
from portal.drafting.text.alignment import keep_ids
from portal.drafting.text.document import Document, check


def editable(session: Session, revision_id: str) -> dict[str, str]:
    """The revision's text by language, as it is edited (no access check)."""
    document = service.revision_of(session, revision_id).document
    return {language: plain_text.write(document, language) for language in document.languages}


def corrected(session: Session, revision_id: str, texts: Mapping[str, str]) -> Document:
    """The revision with these *texts* in place of its own; a passage that goes on keeps its id.

    Raises `ValidationError` with every problem that keeps the text from publication.
    """
    old = service.revision_of(session, revision_id).document
    sources = {**editable(session, revision_id), **texts}
    return _with_ids(old, {one: sources[one] for one in old.languages})


def ask_counsel(session: Session, act: Actor, *, letter_id: str, document: Document) -> None:
    """Counsel looks at words of the corrected text that could touch competition law, as at every other."""
    letter = service.letter_of(session, letter_id)
    service.require_own_text(letter)
    campaign_id = letter.campaign_id
    for language, text in holds.texts_of(document):
        holds.hold(
            session,
            act,
            kind=holds.LETTER,
            thing_id=letter_id,
            campaign_id=campaign_id,
            text=text,
            language=language,
        )


def publish(
    session: Session, act: Actor, *, letter_id: str, document: Document, note: str
) -> service.RevisionView:
    """The corrected text as the next revision; the working copy follows, unless somebody went on there.

    Raises `Conflict` while words wait for counsel. Part of the use case that lets the correction join a vote.
    """
    view = service.hold(session, letter_id)
    holds.require_clear(session, letter_id, document)
    latest = service.latest_revision(session, letter_id)
    if latest is not None:
        _carry_over(session, act, letter_id, latest.document, document)
    return service.add_revision(session, act, view, document, note=note, kind=RevisionKind.editorial)


def _carry_over(session: Session, act: Actor, letter_id: str, old: Document, new: Document) -> None:
    """Else the next revision would quietly bring the slip back."""
    rows = session.scalars(sa.select(WorkingText).where(WorkingText.letter_id == letter_id)).all()
    try:
        if _with_ids(old, {row.language: row.text for row in rows}).digest != old.digest:
            return
    except ValidationError:  # somebody is in the middle of another text
        return
    for row in rows:
        row.text, row.version = plain_text.write(new, row.language), row.version + 1
        row.saved_at, row.saved_by, row.saved_by_name = act.at, act.person_id, act.person_name
    session.flush()


def _with_ids(old: Document, sources: dict[str, str]) -> Document:
    return keep_ids(old, check(plain_text.document_of(old.languages, old.prevails, sources)), set())
