"""Edit a letter's working copy, change its languages, and publish it as a revision.

Editor presence is recorded on GET, because two editors should see each other before they write, and without
JavaScript, loading the page is the only signal. No decision depends on it.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns.declines import list_excluded_members
from portal.campaigns.secrets import MEMBERS
from portal.campaigns.sharing import require_shareable
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.document import plain_text
from portal.document.alignment import PassageLocation, preserve_block_ids, restore_section_ids
from portal.document.document import LANGUAGE, Document
from portal.document.validation import validate_document
from portal.drafting import emails
from portal.drafting.antitrust import holds
from portal.drafting.discussion.discarded import reopen_discarded
from portal.drafting.finished_pdf import NOT_EDITABLE, attach_pdf
from portal.drafting.images import require_stored_images
from portal.drafting.models import EditorPresence, Letter, Revision, RevisionKind, WorkingText
from portal.drafting.service import (
    LetterView,
    RevisionView,
    add_revision,
    follow_subject,
    load_latest_revision,
    load_letter,
    lock_letter,
    lock_letter_campaign,
    require_editable_text,
    require_not_abandoned,
)

MAX_NOTE: Final = 2_000
"""Maximum length of a revision's note, in characters."""


class StaleTextError(StaleDataError):
    """An edit conflict: another user saved the same language first. Both texts are attached."""

    def __init__(self, language: str, theirs: WorkingCopyText, yours: str) -> None:
        super().__init__(
            msg(
                "%(name)s saved changes while you were editing. Your text has not been saved yet.",
                name=theirs.saved_by_name or msg("Another user"),
            )
        )
        self.language, self.theirs, self.yours = language, theirs, yours


@dataclass(frozen=True)
class WorkingCopyText:
    """One language of the working copy. ``version`` is used for optimistic locking."""

    language: str
    text: str
    version: int
    saved_at: datetime
    saved_by_name: str


def get_working_copy(session: Session, actor: Actor, *, letter_id: str) -> dict[str, WorkingCopyText]:
    """Return the working copy, keyed by language in the letter's order."""
    require_permission(actor, Permission.text_edit)
    return _load_working_copy(session, load_letter(session, letter_id))


def save_texts(
    session: Session, actor: Actor, *, letter_id: str, texts: Mapping[str, str], versions: Mapping[str, int]
) -> dict[str, WorkingCopyText]:
    """Save the languages whose text has changed. *versions* are those that the editor loaded.

    Headings without an id get that of the section they replace. Raises `StaleTextError`, and saves nothing,
    if another user has saved one of those languages since. Raises `ValidationError` if a text is too long or
    has an image that was not uploaded.
    """
    require_permission(actor, Permission.text_edit)
    if load_letter(session, letter_id).latest is None:
        lock_letter_campaign(session, letter_id)
    view = lock_letter(session, letter_id)
    require_not_abandoned(view)
    require_editable_text(view)
    for language, current in _load_working_copy(session, view).items():
        submitted = _normalize_newlines(texts.get(language, current.text))
        if submitted in {current.text, plain_text.remove_ids(current.text)}:
            continue
        if versions.get(language) != current.version:
            raise StaleTextError(language, current, submitted)
        if len(submitted) <= plain_text.MAX_SOURCE:
            submitted = restore_section_ids(submitted, current.text)
        if len(submitted) > plain_text.MAX_SOURCE:
            raise ValidationError(
                [
                    FieldError(
                        language,
                        msg("The letter must be %(most)s characters or fewer.", most=plain_text.MAX_SOURCE),
                    )
                ]
            )
        sections = plain_text.SourceParser(submitted).text.sections
        if view.pdf_file and sections:
            raise ValidationError([FieldError(language, NOT_EDITABLE)], NOT_EDITABLE)
        require_stored_images(session, {language: sections})
        stored = session.get_one(WorkingText, (letter_id, language))
        stored.text, stored.version = submitted, current.version + 1
        stored.saved_at, stored.saved_by, stored.saved_by_name = actor.at, actor.person_id, actor.person_name
    session.flush()
    saved = _load_working_copy(session, view)
    if view.latest is None:  # Afterwards members see the title, so it follows the published subject.
        with suppress(ValidationError):
            follow_subject(session, actor, view, _build_document(session, view, saved).subject)
    return saved


def replace_working_copy(
    session: Session, actor: Actor, *, letter_id: str, document: Document, versions: Mapping[str, int]
) -> None:
    """Replace the working copy, with its languages and its PDF if any.

    Raises `StaleDataError` unless *versions* are those of the working copy.
    """
    require_permission(actor, Permission.text_edit)
    lock_letter_campaign(session, letter_id)
    view = lock_letter(session, letter_id)
    require_not_abandoned(view)
    require_editable_text(view)
    _load_reviewed_copy(session, view, versions)
    write_working_copy(session, actor, letter_id, document)
    if view.latest is None:
        follow_subject(session, actor, view, document.subject)


def write_working_copy(session: Session, actor: Actor, letter_id: str, document: Document) -> None:
    """Overwrite the working copy. Internal to drafting: the caller locks the letter and checks access."""
    texts = {code: plain_text.document_to_source(document, code) for code in document.languages}
    session.get_one(Letter, letter_id).pdf_file = document.pdf.file if document.pdf else None
    _write_texts(session, actor, letter_id, texts, languages=document.languages, prevails=document.prevails)


def parse_working_copy(session: Session, actor: Actor, *, letter_id: str) -> Document:
    """Parse the working copy. Raises `ValidationError` with every error that prevents publication."""
    require_permission(actor, Permission.text_edit)
    view = load_letter(session, letter_id)
    return _build_document(session, view, _load_working_copy(session, view))


def find_draft_for_officer(session: Session, actor: Actor, *, letter_id: str) -> Document | None:
    """Return the working copy for an officer to read. Return None for anyone else, or if it has errors."""
    view = load_letter(session, letter_id)
    if actor.may(Permission.countersignature_place) and not (view.abandoned_at or view.supplements):
        with suppress(ValidationError):
            return _build_document(session, view, _load_working_copy(session, view))
    return None


def is_unedited(session: Session, revision: RevisionView) -> bool:
    """Return True if the working copy is exactly the source of *revision*. No access check.

    This is much faster than `parse_working_copy`, but False does not prove that the text differs.
    """
    view, document = load_letter(session, revision.letter_id), revision.document
    if view.pdf_file != (document.pdf.file if document.pdf else None):
        return False
    return (view.languages, view.prevails) == (document.languages, document.prevails) and all(
        copy.text == plain_text.document_to_source(document, language)
        for language, copy in _load_working_copy(session, view).items()
    )


def publish_revision(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    versions: Mapping[str, int],
    note: str,
    notify: bool = True,
    notify_signers: bool = True,
    requires_note: bool = True,
    skipped_ids: Collection[str] = (),
) -> RevisionView:
    """Publish the working copy as the next revision. *versions* are those that the user reviewed.

    With *notify*, the members that take part are emailed a link to it. So are the signers who hold a personal
    link, unless the caller clears *notify_signers* because it sends them a request of its own. With
    *requires_note*, every revision but the first needs a *note*. The caller emails the members in
    *skipped_ids* itself.

    Raises `StaleDataError` if the working copy has changed since, and `ValidationError` for an invalid text
    or note. Raises `Conflict` if the text equals the latest revision or is held by counsel.
    """
    require_permission(actor, Permission.revision_publish)
    lock_letter_campaign(session, letter_id)
    view = lock_letter(session, letter_id)
    require_not_abandoned(view)
    texts = _load_reviewed_copy(session, view, versions)
    note = note.strip()
    if (requires_note and not note and view.revisions) or len(note) > MAX_NOTE:
        raise ValidationError(
            [
                FieldError(
                    "note",
                    msg("Describe what changed and why, in %(most)s characters or fewer.", most=MAX_NOTE),
                )
            ]
        )
    document = _build_document(session, view, texts)
    if view.latest is not None and view.latest.digest == document.digest:
        raise Conflict(msg("Nothing has changed since revision %(n)s.", n=view.latest.number))
    holds.require_cleared_text(session, letter_id, document)
    require_shareable(session, actor, view.campaign_id, MEMBERS, {"note": note})
    reopen_discarded(session, actor, letter_id)
    revision = add_revision(session, actor, view, document, note=note, kind=RevisionKind.material)
    if notify:
        emails.notify_revision_published(
            session,
            actor,
            campaign_id=view.campaign_id,
            revision_id=revision.id,
            number=revision.number,
            subject=document.subject,
            note=note,
            letter_id=letter_id if notify_signers else None,
            excluded_ids=list_excluded_members(session, view.campaign_id, view.number).union(
                skipped_ids, view.dropped
            ),
        )
    return revision


# --- Languages ---


MAX_LANGUAGES: Final = 4


def set_languages(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    sources: Mapping[str, str],
    prevails: str,
    versions: Mapping[str, int],
) -> None:
    """Give the letter the languages in *sources*, each with the text of the current language that it maps to.

    A new translation therefore starts as a copy, and the text of a language that is not mapped is deleted.
    Raises `StaleDataError` unless *versions* are those of the working copy, and `ValidationError`.
    """
    require_permission(actor, Permission.text_edit)
    view = lock_letter(session, letter_id)
    require_not_abandoned(view)
    require_editable_text(view)
    copy = _load_reviewed_copy(session, view, versions)
    if not all(LANGUAGE.fullmatch(code) and source in copy for code, source in sources.items()):
        raise ValidationError([FieldError("languages", msg("Use a language code such as en or ja."))])
    if len(sources) > MAX_LANGUAGES:
        message = msg("A letter can have up to %(most)s languages.", most=MAX_LANGUAGES)
        raise ValidationError([FieldError("languages", message)])
    if view.pdf_file and len(sources) > 1:
        raise ValidationError([FieldError("languages", NOT_EDITABLE)], NOT_EDITABLE)
    if prevails not in sources:
        raise ValidationError(
            [FieldError("prevails", msg("The prevailing language must be one of the letter’s languages."))]
        )
    moved = {language: copy[source].text for language, source in sources.items() if language != source}
    _write_texts(session, actor, letter_id, moved, languages=list(sources), prevails=prevails)
    log.append(
        session,
        actor,
        "drafting:letter:languages",
        letter_id,
        {"languages": list(sources), "prevails": prevails},
    )


# --- Editor presence: who else has the working copy open ---


PRESENCE_TIMEOUT: Final = timedelta(minutes=5)
"""How long a page counts as open after its last request. Without JavaScript, it does not poll."""


@dataclass(frozen=True)
class ActiveEditor:
    """Another user who has the working copy open. ``seen_at`` is in UTC."""

    name: str
    seen_at: datetime


def record_presence(session: Session, actor: Actor, *, letter_id: str) -> tuple[ActiveEditor, ...]:
    """Record that the actor has the working copy open. Return the other editors, most recent first.

    Like session activity, presence is written by GET requests and is not logged. It expires after
    `PRESENCE_TIMEOUT`.
    """
    require_permission(actor, Permission.text_edit)
    session.execute(sa.delete(EditorPresence).where(EditorPresence.seen_at < actor.at - PRESENCE_TIMEOUT))
    insert = db.dialect_insert(session, EditorPresence).values(
        letter_id=letter_id, person_id=actor.person_id, name=actor.person_name, seen_at=actor.at
    )
    updates = {"name": insert.excluded.name, "seen_at": insert.excluded.seen_at}
    session.execute(insert.on_conflict_do_update(index_elements=["letter_id", "person_id"], set_=updates))
    others = sa.select(EditorPresence.name, EditorPresence.seen_at).where(
        EditorPresence.letter_id == letter_id, EditorPresence.person_id != actor.person_id
    )
    return tuple(
        ActiveEditor(*row) for row in session.execute(others.order_by(EditorPresence.seen_at.desc()))
    )


# --- Helpers ---


def _normalize_newlines(text: str) -> str:
    """Convert line endings to LF; browsers send CR LF."""
    return text.replace("\r\n", "\n").replace("\r", "\n")


@db.prepared_query
def _query_texts(letter_id: str) -> sa.Select[WorkingText]:
    return sa.select(WorkingText).where(WorkingText.letter_id == letter_id)


def _load_working_copy(session: Session, view: LetterView) -> dict[str, WorkingCopyText]:
    rows = {row.language: row for row in _query_texts(session, view.id)}
    return {
        language: WorkingCopyText(
            language,
            rows[language].text,
            rows[language].version,
            rows[language].saved_at,
            rows[language].saved_by_name,
        )
        for language in view.languages
    }


def _write_texts(
    session: Session,
    actor: Actor,
    letter_id: str,
    texts: Mapping[str, str],
    *,
    languages: Sequence[str],
    prevails: str,
) -> None:
    """Set the letter's *languages*, delete the text of any other, and store *texts*."""
    rows = session.scalars(sa.select(WorkingText).where(WorkingText.letter_id == letter_id)).all()
    version = max(row.version for row in rows) + 1  # An open editor must not overwrite a text that moved.
    for row in rows:
        if row.language not in languages:
            session.delete(row)
    for language, text in texts.items():
        session.merge(
            WorkingText(
                letter_id=letter_id,
                language=language,
                text=text,
                version=version,
                saved_at=actor.at,
                saved_by=actor.person_id,
                saved_by_name=actor.person_name,
            )
        )
    letter = session.get_one(Letter, letter_id)
    letter.languages, letter.prevails = list(languages), prevails
    session.flush()


def _load_reviewed_copy(
    session: Session, view: LetterView, versions: Mapping[str, int]
) -> dict[str, WorkingCopyText]:
    """Return the working copy, or raise `StaleDataError` unless it has the *versions* that the user saw."""
    texts = _load_working_copy(session, view)
    if {language: text.version for language, text in texts.items()} != dict(versions):
        raise StaleDataError(msg("The draft has changed. Review it again."))
    return texts


def _build_document(session: Session, view: LetterView, texts: Mapping[str, WorkingCopyText]) -> Document:
    """Build the document that the next revision would contain, preserving the ids of existing blocks.

    The same text therefore has the same digest, however the editing format numbers its paragraphs.
    """
    sources = {language: text.text for language, text in texts.items()}
    document = plain_text.parse_document(view.languages, view.prevails, sources)
    if view.pdf_file:
        return validate_document(attach_pdf(session, document, view.pdf_file))
    require_stored_images(session, validate_document(document).sections)
    latest = load_latest_revision(session, view.id)
    return preserve_block_ids(
        latest.document if latest else None, document, _list_used_locations(session, view)
    )


def _list_used_locations(session: Session, view: LetterView) -> set[PassageLocation]:
    """Return the block locations of all revisions. Comments may refer to them, so they are never reused."""
    stored = session.scalars(sa.select(Revision.document).where(Revision.letter_id == view.id))
    return {
        (section["id"], block["id"])
        for document in stored
        for sections in document["sections"].values()
        for section in sections
        for block in section["blocks"]
    }
