"""Create letters from briefs, edit their working copies, and publish and load revisions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.annexes import assign_annex_letters
from portal.core.errors import Conflict, FieldError, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.drafting import emails
from portal.drafting.antitrust import holds
from portal.drafting.composition import brief as briefs
from portal.drafting.composition.composer import Composition, compose_draft
from portal.drafting.composition.library import load_current_clauses
from portal.drafting.images import require_stored_images
from portal.drafting.models import Letter, Revision, RevisionKind, WorkingText
from portal.drafting.text import plain_text, redline
from portal.drafting.text.alignment import PassageLocation, preserve_block_ids, restore_section_ids
from portal.drafting.text.document import Document, document_from_json
from portal.drafting.text.validation import validate_document
from portal.evidence import service as evidence
from portal.members import service as members

MAX_NOTE: Final = 2_000
"""Maximum length of a revision's note, in characters."""

LocalizedText = Mapping[str, str]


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
class RevisionSummary:
    """A revision without its text. ``published_at`` is in UTC."""

    id: str
    letter_id: str
    number: int
    digest: str
    subject: LocalizedText
    note: str
    kind: RevisionKind
    published_at: datetime


@dataclass(frozen=True)
class RevisionView(RevisionSummary):
    """A revision with its text."""

    document: Document


@dataclass(frozen=True)
class SupplementedLetter:
    """The issued letter that a supplement extends: its reference, date (ISO 8601) and round.

    ``signed`` lists the ids of members that signed it or an earlier supplement.
    """

    reference: str
    date: str
    round_id: str
    signed: Sequence[str]


@dataclass(frozen=True)
class LetterView:
    """A letter with its brief and its revisions, newest first.

    The ``brief`` of a letter that was not made from the template has only a ``title`` and import ``notices``.
    ``origins`` maps each ``section/block`` of the first draft to its clause id, or to "" for custom text.
    """

    id: str
    campaign_id: str
    number: int
    languages: tuple[str, ...]
    prevails: str
    brief: Mapping[str, Any]
    origins: Mapping[str, str]
    created_at: datetime
    abandoned_at: datetime | None
    revisions: tuple[RevisionSummary, ...]
    supplements: SupplementedLetter | None = None

    @property
    def latest(self) -> RevisionSummary | None:
        return self.revisions[0] if self.revisions else None

    @property
    def from_template(self) -> bool:
        """Whether the letter was composed from the AI and copyright template."""
        return "product" in self.brief

    @property
    def title(self) -> LocalizedText:
        """The subject of the latest revision, or the brief's title if there is none."""
        title: LocalizedText = self.revisions[0].subject if self.revisions else self.brief["title"]
        return title


@dataclass(frozen=True)
class WorkingCopyText:
    """One language of the working copy. ``version`` is used for optimistic locking."""

    language: str
    text: str
    version: int
    saved_at: datetime
    saved_by_name: str


# --- Letters ---


def create_letter(
    session: Session, act: Actor, *, campaign_id: str, brief: briefs.Brief | Mapping[str, Any]
) -> LetterView:
    """Create a letter whose working copy is composed from *brief*, a `Brief` or its JSON.

    Raises `ValidationError` if the brief is invalid or the clause library cannot satisfy it.
    """
    require_permission(act, Permission.letter_create)
    campaigns.get_campaign(session, act, campaign_id)
    if not isinstance(brief, briefs.Brief):
        brief = briefs.brief_from_json(brief)
    composition = compose_for_campaign(session, act, campaign_id, brief)
    return add_letter(session, act, campaign_id, brief, composition.document, origins=composition.origins)


def compose_for_campaign(session: Session, act: Actor, campaign_id: str, brief: briefs.Brief) -> Composition:
    """Compose a draft from the current library, citing the annexes that the campaign's letter will have."""
    annexes = assign_annex_letters(
        has_exhibits=bool(brief.exhibits or evidence.load_exhibits(session, campaign_id)),
        has_schedule=campaigns.get_campaign(session, act, campaign_id).collects_works,
    )
    names = members.get_association(session).names
    return compose_draft(brief, names, load_current_clauses(session), on=act.at.date(), annexes=annexes)


def add_letter(
    session: Session,
    act: Actor,
    campaign_id: str,
    brief: briefs.Brief | Mapping[str, Any],
    document: Document,
    *,
    origins: Mapping[str, str],
    supplements: SupplementedLetter | None = None,
) -> LetterView:
    """Add a letter with *document* as its working copy. Internal to drafting; no access check."""
    number = session.scalar(sa.select(sa.func.max(Letter.number)).where(Letter.campaign_id == campaign_id))
    letter = Letter(
        id=new_id(),
        campaign_id=campaign_id,
        number=(number or 0) + 1,
        languages=list(document.languages),
        prevails=document.prevails,
        brief=brief.as_json() if isinstance(brief, briefs.Brief) else dict(brief),
        origins=dict(origins),
        supplements=asdict(supplements) if supplements else None,
        created_at=act.at,
        created_by=act.person_id,
    )
    session.add(letter)
    session.flush()
    for language in document.languages:
        session.add(
            WorkingText(
                letter_id=letter.id,
                language=language,
                text=plain_text.document_to_source(document, language),
                version=1,
                saved_at=act.at,
                saved_by=act.person_id,
                saved_by_name=act.person_name,
            )
        )
    log.append(session, act, "drafting:letter:created", letter.id, {"campaign": campaign_id})
    return _to_letter_view(session, letter)


def list_letters(session: Session, act: Actor, *, campaign_id: str) -> tuple[LetterView, ...]:
    """Return the campaign's letters, newest first.

    A member sees only letters that have a revision, and only after joining the campaign.
    """
    require_permission(act, Permission.letter_read)
    campaigns.get_campaign(session, act, campaign_id)
    if not act.is_staff and not campaigns.has_joined(session, campaign_id, act.member_id):
        return ()
    views = tuple(_to_letter_view(session, row) for row in _select_campaign_letters(session, campaign_id))
    return views if act.is_staff else tuple(view for view in views if view.revisions)


def list_active_letter_ids(session: Session, campaign_id: str) -> list[str]:
    """Return the ids of the campaign's letters that were not discarded, newest first. No access check."""
    return [row.id for row in _select_campaign_letters(session, campaign_id) if row.abandoned_at is None]


def find_finished_campaign_ids(session: Session, issued_ids: sa.Select[str]) -> set[str]:
    """Return the campaigns whose letters are all discarded or among *issued_ids*. No access check."""
    pending = sa.select(Letter.campaign_id).where(Letter.abandoned_at.is_(None), Letter.id.not_in(issued_ids))
    return set(session.scalars(sa.select(Letter.campaign_id).except_(pending)))


@db.prepared_query
def _select_campaign_letters(campaign_id: str) -> sa.Select[Letter]:
    return sa.select(Letter).where(Letter.campaign_id == campaign_id).order_by(Letter.number.desc())


def get_letter(session: Session, act: Actor, *, letter_id: str) -> LetterView:
    """Return a letter, or raise `NotFound`.

    A member sees it only after joining the campaign, and only if it has a revision.
    """
    require_permission(act, Permission.letter_read)
    view = load_letter(session, letter_id)
    _require_participant(session, act, view.campaign_id)
    if not act.is_staff and not view.revisions:
        raise NotFound
    return view


def mark_letter_abandoned(session: Session, act: Actor, *, letter_id: str) -> None:
    """Mark the letter as abandoned, so that it can no longer be put to a vote or issued.

    This package cannot tell whether the letter is already issued, so views must call
    `portal.signoffs.service.abandon_letter` instead.
    """
    require_permission(act, Permission.letter_abandon)
    row = db.lock_row(session, Letter, letter_id)
    if row.abandoned_at is None:
        row.abandoned_at = act.at
        log.append(session, act, "drafting:letter:abandoned", letter_id, {})


def lock_letter(session: Session, letter_id: str) -> LetterView:
    """Lock and return the letter. No other transaction can publish a revision until this one ends."""
    return _to_letter_view(session, db.lock_row(session, Letter, letter_id))


@db.cached_query
def load_letter(session: Session, letter_id: str) -> LetterView:
    """Return a letter without an access check, for use by other packages. Raises `NotFound`."""
    row = db.get_row(session, Letter, letter_id)
    if row is None:
        raise NotFound
    return _to_letter_view(session, row)


@dataclass(frozen=True)
class RevisionStatus:
    """A revision and its campaign. ``superseded``: a newer revision exists or the letter is abandoned."""

    revision: RevisionSummary
    campaign_id: str
    superseded: bool


def load_revision_status(session: Session, letter_id: str, revision_id: str) -> RevisionStatus:
    """Return a revision's status without an access check, for use by other packages. Raises `NotFound`."""
    for newer, row in enumerate(_select_summaries(session, letter_id)):
        if row.id == revision_id:
            return RevisionStatus(
                _to_summary(letter_id, row), row.campaign_id, bool(newer or row.abandoned_at)
            )
    raise NotFound


# --- Working copy ---


def get_working_copy(session: Session, act: Actor, *, letter_id: str) -> dict[str, WorkingCopyText]:
    """Return the working copy, keyed by language in the letter's order."""
    require_permission(act, Permission.text_edit)
    return _load_working_copy(session, load_letter(session, letter_id))


def save_texts(
    session: Session, act: Actor, *, letter_id: str, texts: Mapping[str, str], versions: Mapping[str, int]
) -> dict[str, WorkingCopyText]:
    """Save the languages whose text has changed. *versions* are those that the editor loaded.

    Headings without an id get that of the section they replace. Raises `StaleTextError`, and saves nothing,
    if another user has saved one of those languages since. Raises `ValidationError` if a text is too long or
    has an image that was not uploaded.
    """
    require_permission(act, Permission.text_edit)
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
        require_stored_images(session, {language: plain_text.SourceParser(submitted).text.sections})
        stored = session.get_one(WorkingText, (letter_id, language))
        stored.text, stored.version = submitted, current.version + 1
        stored.saved_at, stored.saved_by, stored.saved_by_name = act.at, act.person_id, act.person_name
    session.flush()
    return _load_working_copy(session, view)


def parse_working_copy(session: Session, act: Actor, *, letter_id: str) -> Document:
    """Parse the working copy. Raises `ValidationError` with every error that prevents publication."""
    require_permission(act, Permission.text_edit)
    view = load_letter(session, letter_id)
    return _build_document(session, view, _load_working_copy(session, view))


def compare_working_copy(
    session: Session, act: Actor, *, letter_id: str
) -> dict[str, tuple[redline.RedlineRow, ...]] | None:
    """Return the redline from the latest revision to the working copy, keyed by language.

    Return None if there is no revision yet. Raises `ValidationError` if the working copy is invalid.
    """
    document = parse_working_copy(session, act, letter_id=letter_id)
    latest = load_latest_revision(session, letter_id)
    if latest is None:
        return None
    return {
        language: redline.compare_documents(latest.document, document, language)
        for language in document.languages
    }


def publish_revision(
    session: Session,
    act: Actor,
    *,
    letter_id: str,
    versions: Mapping[str, int],
    note: str,
    kind: RevisionKind = RevisionKind.material,
    notify: bool = True,
    notify_signers: bool = True,
) -> RevisionView:
    """Publish the working copy as the next revision. *versions* are those that the user reviewed.

    With *notify*, the members that take part are emailed a link to it. So are the signers who hold a personal
    link, unless the caller clears *notify_signers* because it sends them a request of its own.

    Raises `StaleDataError` if the working copy has changed since, and `ValidationError` for an invalid text
    or note. Raises `Conflict` if the text equals the latest revision or is held by counsel.
    """
    require_permission(act, Permission.revision_publish)
    view = lock_letter(session, letter_id)
    require_not_abandoned(view)
    texts = _load_working_copy(session, view)
    if {language: text.version for language, text in texts.items()} != dict(versions):
        raise StaleDataError(msg("The draft has changed. Review it again."))
    note = note.strip()
    if (not note and view.revisions) or len(note) > MAX_NOTE:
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
    revision = add_revision(session, act, view, document, note=note, kind=kind)
    if notify:
        emails.notify_revision_published(
            session,
            act,
            campaign_id=view.campaign_id,
            revision_id=revision.id,
            number=revision.number,
            subject=document.subject,
            note=note,
            letter_id=letter_id if notify_signers else None,
        )
    return revision


def add_revision(
    session: Session, act: Actor, view: LetterView, document: Document, *, note: str, kind: RevisionKind
) -> RevisionView:
    """Add the next revision. Internal to drafting: the caller locks the letter and checks access and text."""
    require_editable_text(view)
    row = Revision(
        id=new_id(),
        letter_id=view.id,
        number=(view.latest.number if view.latest else 0) + 1,
        digest=document.digest,
        document=document.as_json(),
        subject=dict(document.subject),
        note=note,
        kind=kind,
        published_at=act.at,
        published_by=act.person_id,
    )
    session.add(row)
    session.flush()
    payload = {"letter": view.id, "number": row.number, "digest": row.digest, "kind": kind.value}
    log.append(session, act, "drafting:revision:published", row.id, payload)
    return _to_revision_view(row)


# --- Revisions ---


def load_publisher_id(session: Session, revision_id: str) -> str | None:
    """Return the publisher's person id, or None if the portal published it. No access check."""
    return session.scalar(sa.select(Revision.published_by).where(Revision.id == revision_id))


def get_revision(session: Session, act: Actor, *, revision_id: str) -> RevisionView:
    """Return a revision with its text. Raises `NotFound`, also if the member has not joined the campaign."""
    require_permission(act, Permission.revision_read)
    view = load_revision(session, revision_id)
    _require_participant(session, act, load_letter(session, view.letter_id).campaign_id)
    return view


@db.cached_query
def load_revision(session: Session, revision_id: str) -> RevisionView:
    """Return a revision without an access check, for use by other packages. Raises `NotFound`."""
    row = db.get_row(session, Revision, revision_id)
    if row is None:
        raise NotFound
    return _to_revision_view(row)


@db.cached_query
def load_latest_revision(session: Session, letter_id: str) -> RevisionView | None:
    """Return the letter's latest revision, or None. No access check."""
    row = session.scalars(
        sa.select(Revision).where(Revision.letter_id == letter_id).order_by(Revision.number.desc()).limit(1)
    ).first()
    return None if row is None else _to_revision_view(row)


def compare_revisions(
    session: Session, act: Actor, *, old_id: str, new_id: str
) -> tuple[RevisionView, RevisionView, dict[str, tuple[redline.RedlineRow, ...]]]:
    """Return two revisions of the same letter and their redline, keyed by language."""
    old = get_revision(session, act, revision_id=old_id)
    new = get_revision(session, act, revision_id=new_id)
    if old.letter_id != new.letter_id:
        raise NotFound
    languages = dict.fromkeys((*new.document.languages, *old.document.languages))
    return (
        old,
        new,
        {language: redline.compare_documents(old.document, new.document, language) for language in languages},
    )


# --- Helpers ---


def _require_participant(session: Session, act: Actor, campaign_id: str) -> None:
    """Raise `NotFound` unless the actor is staff or their member has joined the campaign."""
    if not (act.is_staff or campaigns.has_joined(session, campaign_id, act.member_id)):
        raise NotFound


def require_not_abandoned(view: LetterView) -> None:
    """Raise `Conflict` if the letter is abandoned."""
    if view.abandoned_at is not None:
        raise Conflict(msg("This letter was discarded and cannot be changed."))


def require_editable_text(view: LetterView) -> None:
    """Raise `Conflict` for a published supplement: later signatories must sign the original text."""
    if view.supplements and view.revisions:
        raise Conflict(
            msg(
                "A supplement must use the same text as %(reference)s. To use different text, create a "
                "new letter.",
                reference=view.supplements.reference,
            )
        )


def _normalize_newlines(text: str) -> str:
    """Convert line endings to LF; browsers send CR LF."""
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _load_working_copy(session: Session, view: LetterView) -> dict[str, WorkingCopyText]:
    rows = {
        row.language: row
        for row in session.scalars(sa.select(WorkingText).where(WorkingText.letter_id == view.id))
    }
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


def _build_document(session: Session, view: LetterView, texts: Mapping[str, WorkingCopyText]) -> Document:
    """Build the document that the next revision would contain, preserving the ids of existing blocks.

    The same text therefore has the same digest, however the editing format numbers its paragraphs.
    """
    sources = {language: text.text for language, text in texts.items()}
    document = validate_document(plain_text.parse_document(view.languages, view.prevails, sources))
    require_stored_images(session, document.sections)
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


def _to_letter_view(session: Session, row: Letter) -> LetterView:
    return LetterView(
        id=row.id,
        campaign_id=row.campaign_id,
        number=row.number,
        languages=tuple(row.languages),
        prevails=row.prevails,
        brief=row.brief,
        origins=row.origins,
        created_at=row.created_at,
        abandoned_at=row.abandoned_at,
        revisions=_load_summaries(session, row.id),
        supplements=_load_supplemented(session, row.supplements) if row.supplements else None,
    )


def _load_supplemented(session: Session, stored: Mapping[str, Any]) -> SupplementedLetter:
    """Load the supplement data. Members that were merged after signing still count as having signed."""
    return SupplementedLetter(
        **{**stored, "signed": sorted(members.include_merge_targets(session, stored["signed"]))}
    )


@db.cached_query
def _load_summaries(session: Session, letter_id: str) -> tuple[RevisionSummary, ...]:
    """Return the letter's revisions, newest first, without loading their long texts."""
    return tuple(_to_summary(letter_id, row) for row in _select_summaries(session, letter_id))


def _to_summary(letter_id: str, row: Any) -> RevisionSummary:
    return RevisionSummary(
        row.id, letter_id, row.number, row.digest, row.subject, row.note, row.kind, row.published_at
    )


@db.prepared_query
def _select_summaries(letter_id: str) -> sa.Executable:
    subject = sa.func.coalesce(Revision.subject, db.json_field(Revision.document, "subject"))
    query = sa.select(
        Revision.id,
        Revision.number,
        Revision.digest,
        subject.label("subject"),
        Revision.note,
        Revision.kind,
        Revision.published_at,
        Letter.campaign_id,
        Letter.abandoned_at,
    )
    query = query.where(Revision.letter_id == letter_id, Letter.id == Revision.letter_id)
    return query.order_by(Revision.number.desc())


def _to_revision_view(row: Revision) -> RevisionView:
    return RevisionView(
        row.id,
        row.letter_id,
        row.number,
        row.digest,
        row.document["subject"],
        row.note,
        row.kind,
        row.published_at,
        document_from_json(row.document),
    )


def order_languages(languages: Sequence[str], wanted: str) -> tuple[str, ...]:
    """Sort the letter's languages so that the reader's language, *wanted*, comes first."""
    return tuple(sorted(languages, key=lambda language: language != wanted))
