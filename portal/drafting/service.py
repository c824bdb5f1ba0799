"""Create letters from briefs, and load them and their revisions. `working_copy` edits and publishes them."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.declines import list_excluded_members
from portal.campaigns.participation import has_joined
from portal.campaigns.short_names import select_short_names
from portal.campaigns.signing_rounds import IS_LETTER_ISSUED
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.letter.addressee import ShortNames
from portal.core.permissions import Permission
from portal.document import plain_text, redline
from portal.document.document import Document, document_from_json
from portal.drafting.composition import brief as briefs
from portal.drafting.composition.composer import Composition, compose_draft
from portal.drafting.composition.library import load_current_clauses
from portal.drafting.finished_pdf import require_stored_pdf, require_typed_text
from portal.drafting.models import Letter, Revision, RevisionKind, WorkingText
from portal.evidence import service as evidence
from portal.members.registry.paper import get_paper
from portal.members.registry.service import get_association, include_merge_targets

LocalizedText = Mapping[str, str]

ISSUED_MESSAGE: Final = msg("This letter has been issued, so its text cannot be changed.")
_SUMMARY_COLUMNS: Final[Sequence[Any]] = (
    Revision.id,
    Revision.letter_id,
    Revision.number,
    Revision.digest,
    sa.func.coalesce(Revision.subject, db.json_field(Revision.document, "subject")).label("subject"),
    Revision.note,
    Revision.kind,
    Revision.published_at,
)
"""The fields of `RevisionSummary`."""


@dataclass(frozen=True, kw_only=True)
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


@dataclass(frozen=True, kw_only=True)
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


@dataclass(frozen=True, kw_only=True)
class LetterView:
    """A letter with its brief and its revisions, newest first.

    The ``brief`` of a letter that was not made from the template has only a ``title`` and import ``notices``.
    ``origins`` maps each ``section/block`` of the first draft to its clause id, or to "" for custom text.
    ``pdf_file`` is set if the working copy is a finished PDF. The working text then holds only the subject.
    ``is_issued`` is true once the letter has a reference number that is not void.
    ``unticked`` holds the members that staff took off Signers. When the letter is next sent they move to
    ``dropped``, which has the time of that in RFC 3339. ``ticked_supporters`` holds the supporters of earlier
    letters that staff chose to ask.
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
    import_report: Mapping[str, Any] | None = None
    pdf_file: str | None = None
    is_issued: bool = False
    unticked: frozenset[str] = frozenset()
    dropped: Mapping[str, str] = field(default_factory=dict)
    ticked_supporters: frozenset[str] = frozenset()

    @property
    def is_editable(self) -> bool:
        """Whether pages offer to edit the text or to propose changes to it."""
        return not (self.abandoned_at or self.supplements or self.is_issued)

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


# --- Letters ---


def create_letter(
    session: Session, actor: Actor, *, campaign_id: str, brief: briefs.Brief | Mapping[str, Any]
) -> LetterView:
    """Create a letter whose working copy is composed from *brief*, a `Brief` or its JSON.

    Raises `ValidationError` if the brief is invalid or the clause library cannot satisfy it.
    """
    require_permission(actor, Permission.letter_create)
    campaigns.get_campaign(session, actor, campaign_id)
    if not isinstance(brief, briefs.Brief):
        brief = briefs.brief_from_json(brief)
    composition = compose_for_campaign(session, actor, campaign_id, brief)
    return add_letter(session, actor, campaign_id, brief, composition.document, origins=composition.origins)


def compose_for_campaign(
    session: Session, actor: Actor, campaign_id: str, brief: briefs.Brief
) -> Composition:
    """Compose a draft from the current library, citing the annexes that the campaign's letter will have."""
    has_exhibits = bool(brief.exhibits or evidence.load_letter_exhibits(session, campaign_id))
    annexes = campaigns.get_campaign(session, actor, campaign_id).assign_annexes(has_exhibits)
    names = get_association(session).names
    if get_paper(session) == "letter":
        brief = replace(brief, paper=briefs.PaperSize.letter)
    return compose_draft(brief, names, load_current_clauses(session), on=actor.at.date(), annexes=annexes)


def add_letter(
    session: Session,
    actor: Actor,
    campaign_id: str,
    brief: briefs.Brief | Mapping[str, Any],
    document: Document,
    *,
    origins: Mapping[str, str],
    supplements: SupplementedLetter | None = None,
    original: LetterView | None = None,
) -> LetterView:
    """Add a letter with *document* as its working copy. Internal to drafting; no access check.

    It starts without the companies that were dropped from the *original*, or else the case's last letter.
    """
    earlier = (row for row in _select_campaign_letters(session, campaign_id) if not row.supplements)
    source = original or next(earlier, None)
    number = session.scalar(sa.select(sa.func.max(Letter.number)).where(Letter.campaign_id == campaign_id))
    letter = Letter(
        id=new_id(),
        campaign_id=campaign_id,
        number=(number or 0) + 1,
        languages=list(document.languages),
        prevails=document.prevails,
        brief=brief.as_json() if isinstance(brief, briefs.Brief) else dict(brief),
        origins=dict(origins),
        pdf_file=document.pdf.file if document.pdf else None,
        supplements=asdict(supplements) if supplements else None,
        dropped=dict(source.dropped) if source and source.dropped else None,
        created_at=actor.at,
        created_by=actor.person_id,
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
                saved_at=actor.at,
                saved_by=actor.person_id,
                saved_by_name=actor.person_name,
            )
        )
    log.append(session, actor, "drafting:letter:created", letter.id, {"campaign": campaign_id})
    return _to_letter_view(session, letter)


def select_any_later_letter(campaign_id: str) -> sa.Exists:
    """Return an SQL condition that the campaign has more than one letter, counting supplements."""
    return sa.exists().where(Letter.campaign_id == campaign_id, Letter.number > 1)


def list_letters(session: Session, actor: Actor, *, campaign_id: str) -> tuple[LetterView, ...]:
    """Return the campaign's letters, newest first.

    A member sees only those that `may_read_letter` allows.
    """
    require_permission(actor, Permission.letter_read)
    campaigns.get_campaign(session, actor, campaign_id)
    views = (_to_letter_view(session, row) for row in _select_campaign_letters(session, campaign_id))
    return tuple(view for view in views if may_read_letter(session, actor, view))


def may_read_letter(session: Session, actor: Actor, letter: LetterView, *, or_invited: bool = False) -> bool:
    """Return True for staff, or if the letter has a revision and the actor's member has joined its campaign.

    A company that declined cannot read a follow-up, unless staff asked it about that letter. One that was
    dropped has only the page of what it was last sent.
    With *or_invited*, an unanswered invitation counts as having joined.
    """
    return actor.is_staff or (
        letter.latest is not None
        and actor.member_id not in letter.dropped
        and has_joined(session, letter.campaign_id, actor.member_id, or_invited=or_invited)
        and actor.member_id not in list_excluded_members(session, letter.campaign_id, letter.number)
    )


def list_active_letter_ids(session: Session, campaign_id: str) -> list[str]:
    """Return the ids of the campaign's letters that were not discarded, newest first. No access check."""
    return [row.id for row in _select_campaign_letters(session, campaign_id) if row.abandoned_at is None]


def count_finished_letters(session: Session, issued_ids: sa.Select[str]) -> dict[str, int]:
    """Return the number of issued letters in each finished campaign: 0 if all were discarded."""
    pending = sa.select(Letter.campaign_id).where(Letter.abandoned_at.is_(None), Letter.id.not_in(issued_ids))
    query = sa.select(Letter.campaign_id, sa.func.count() - sa.func.count(Letter.abandoned_at))
    query = query.where(Letter.campaign_id.not_in(pending.correlate(None))).group_by(Letter.campaign_id)
    return {row[0]: row[1] for row in session.execute(query)}


@db.batched_query("campaign_id")
def _select_campaign_letters() -> sa.Select[Letter]:
    return sa.select(Letter).order_by(Letter.number.desc())


def get_letter(session: Session, actor: Actor, *, letter_id: str) -> LetterView:
    """Return a letter. Raises `NotFound` unless `may_read_letter` allows it."""
    require_permission(actor, Permission.letter_read)
    return _load_readable_letter(session, actor, letter_id)


def mark_letter_abandoned(session: Session, actor: Actor, *, letter_id: str) -> None:
    """Mark the letter as abandoned, so that it can no longer be put to a vote or issued.

    This package cannot tell whether the letter is already issued, so views must call
    `portal.signoffs.rounds.closing.abandon_letter` instead.
    """
    require_permission(actor, Permission.letter_abandon)
    row = db.lock_row(session, Letter, letter_id)
    if row.abandoned_at is None:
        row.abandoned_at = actor.at
        log.append(session, actor, "drafting:letter:abandoned", letter_id, {})


def store_omissions(
    session: Session, letter_id: str, *, unticked: Collection[str], dropped: Mapping[str, str]
) -> None:
    """Replace `LetterView.unticked` and `LetterView.dropped`. The caller checks access and takes the lock."""
    row = session.get_one(Letter, letter_id)
    row.unticked, row.dropped = sorted(unticked) or None, dict(dropped) or None
    session.flush()


def store_ticked_supporters(session: Session, letter_id: str, supporter_ids: Collection[str]) -> None:
    """Replace `LetterView.ticked_supporters`. The caller checks access and takes the lock."""
    session.get_one(Letter, letter_id).ticked_supporters = sorted(supporter_ids) or None
    session.flush()


def lock_letter_campaign(session: Session, letter_id: str) -> None:
    """Lock the letter's campaign. A change that may retitle it takes this lock first."""
    campaigns.lock_campaign(session, load_letter(session, letter_id).campaign_id)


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
    short_names: ShortNames


@db.cached_query
def load_revision_status(session: Session, letter_id: str, revision_id: str) -> RevisionStatus:
    """Return a revision's status without an access check, for use by other packages. Raises `NotFound`."""
    for newer_count, row in enumerate(_select_summaries(session, letter_id)):
        if row.id == revision_id:
            return RevisionStatus(
                _to_summary(letter_id, row),
                row.campaign_id,
                bool(newer_count or row.abandoned_at),
                row.short_names or {},
            )
    raise NotFound


def join_revision_status(
    query: sa.Select[*tuple[Any, ...]], revision_id: sa.SQLColumnExpression[str]
) -> sa.Select[*tuple[Any, ...]]:
    """Add the columns that `read_revision_status` needs to *query*, which saves `load_revision_status`."""
    newer = aliased(Revision)
    has_newer = sa.exists().where(newer.letter_id == Revision.letter_id, newer.number > Revision.number)
    return (
        query.join(Revision, Revision.id == revision_id)
        .join(Letter, Letter.id == Revision.letter_id)
        .add_columns(
            *(column.label(f"status_{column.key}") for column in _SUMMARY_COLUMNS),
            Letter.campaign_id.label("status_campaign_id"),
            (has_newer | Letter.abandoned_at.is_not(None)).label("status_superseded"),
            select_short_names(Letter.campaign_id).label("status_short_names"),
        )
    )


def read_revision_status(row: Any) -> RevisionStatus:
    """Return the status in a row of a query that was passed to `join_revision_status`."""
    values = {column.key: getattr(row, f"status_{column.key}") for column in _SUMMARY_COLUMNS}
    return RevisionStatus(
        RevisionSummary(**values), row.status_campaign_id, row.status_superseded, row.status_short_names or {}
    )


# --- Revisions ---


def add_revision(
    session: Session,
    actor: Actor,
    view: LetterView,
    document: Document,
    *,
    note: str,
    kind: RevisionKind,
    first_number: int = 1,
) -> RevisionView:
    """Add the next revision. Internal to drafting: the caller locks the letter and checks access and text."""
    require_editable_text(view)
    require_stored_pdf(session, document)
    if kind is RevisionKind.editorial and view.latest:
        require_typed_text(document, load_revision(session, view.latest.id).document)
    follow_subject(session, actor, view, document.subject)
    row = Revision(
        id=new_id(),
        letter_id=view.id,
        number=view.latest.number + 1 if view.latest else first_number,
        digest=document.digest,
        document=document.as_json(),
        subject=dict(document.subject),
        note=note,
        kind=kind,
        published_at=actor.at,
        published_by=actor.person_id,
    )
    session.add(row)
    session.flush()
    payload = {"letter": view.id, "number": row.number, "digest": row.digest, "kind": kind.value}
    log.append(session, actor, "drafting:revision:published", row.id, payload)
    return _to_revision_view(row)


def follow_subject(session: Session, actor: Actor, view: LetterView, subject: LocalizedText) -> None:
    """Update the titles that were taken from the letter's subject. Internal to drafting; no access check.

    A campaign that was created before its letter has a title of its own, unless the template replaced it.
    """
    if view.number > 1 or subject == view.title or not all(subject.values()):
        return
    is_created_together = campaigns.load_campaign(session, view.campaign_id).created_at == view.created_at
    if view.latest if view.from_template else is_created_together:
        campaigns.follow_subject(session, actor, view.campaign_id, old=view.title, new=subject)
        if view.latest is None:
            session.get_one(Letter, view.id).brief = {**view.brief, "title": dict(subject)}


def load_publisher_id(session: Session, revision_id: str) -> str | None:
    """Return the publisher's person id, or None if the portal published it. No access check."""
    return session.scalar(sa.select(Revision.published_by).where(Revision.id == revision_id))


def get_revision(session: Session, actor: Actor, *, revision_id: str) -> RevisionView:
    """Return a revision with its text. Raises `NotFound` unless `may_read_letter` allows it."""
    require_permission(actor, Permission.revision_read)
    view = load_revision(session, revision_id)
    _load_readable_letter(session, actor, view.letter_id)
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
    session: Session, actor: Actor, *, old_id: str, new_id: str
) -> tuple[RevisionView, RevisionView, dict[str, tuple[redline.RedlineRow, ...]]]:
    """Return two revisions of the same letter and their redline, keyed by language."""
    old = get_revision(session, actor, revision_id=old_id)
    new = get_revision(session, actor, revision_id=new_id)
    if old.letter_id != new.letter_id:
        raise NotFound
    languages = dict.fromkeys((*new.document.languages, *old.document.languages))
    return (
        old,
        new,
        {language: redline.compare_documents(old.document, new.document, language) for language in languages},
    )


# --- Helpers ---


def _load_readable_letter(session: Session, actor: Actor, letter_id: str) -> LetterView:
    view = load_letter(session, letter_id)
    if not may_read_letter(session, actor, view):
        raise NotFound
    return view


def require_not_abandoned(view: LetterView) -> None:
    """Raise `Conflict` if the letter is abandoned."""
    if view.abandoned_at is not None:
        raise Conflict(msg("This letter was discarded and cannot be changed."))


def require_not_issued(view: LetterView) -> None:
    """Raise `Conflict` if the letter is issued. For pages only: programs may still change its draft."""
    if view.is_issued:
        raise Conflict(ISSUED_MESSAGE)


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


def _to_letter_view(session: Session, row: Letter) -> LetterView:
    return LetterView(
        id=row.id,
        campaign_id=row.campaign_id,
        number=row.number,
        languages=tuple(row.languages),
        prevails=row.prevails,
        brief=row.brief,
        import_report=row.import_report,
        pdf_file=row.pdf_file,
        origins=row.origins,
        created_at=row.created_at,
        abandoned_at=row.abandoned_at,
        revisions=_load_summaries(session, row.id),
        supplements=_load_supplemented(session, row.supplements) if row.supplements else None,
        is_issued=any(revision.is_issued for revision in _select_summaries(session, row.id)),
        unticked=frozenset(row.unticked or ()),
        dropped=row.dropped or {},
        ticked_supporters=frozenset(row.ticked_supporters or ()),
    )


def _load_supplemented(session: Session, stored: Mapping[str, Any]) -> SupplementedLetter:
    """Load the supplement data. Members that were merged after signing still count as having signed."""
    return SupplementedLetter(
        **{**stored, "signed": sorted(include_merge_targets(session, stored["signed"]))}
    )


@db.cached_query
def _load_summaries(session: Session, letter_id: str) -> tuple[RevisionSummary, ...]:
    """Return the letter's revisions, newest first, without loading their long texts."""
    return tuple(_to_summary(letter_id, row) for row in _select_summaries(session, letter_id))


def _to_summary(letter_id: str, row: Any) -> RevisionSummary:
    return RevisionSummary(
        id=row.id,
        letter_id=letter_id,
        number=row.number,
        digest=row.digest,
        subject=row.subject,
        note=row.note,
        kind=row.kind,
        published_at=row.published_at,
    )


@db.batched_query("letter_id")
def _select_summaries() -> sa.Select[*tuple[Any, ...]]:
    # Voiding a reference number unfreezes its round.
    is_issued = IS_LETTER_ISSUED.label("is_issued")
    short_names = select_short_names(Letter.campaign_id).label("short_names")
    query = sa.select(*_SUMMARY_COLUMNS, Letter.campaign_id, Letter.abandoned_at, is_issued, short_names)
    return query.where(Letter.id == Revision.letter_id).order_by(Revision.number.desc())


def _to_revision_view(row: Revision) -> RevisionView:
    return RevisionView(
        id=row.id,
        letter_id=row.letter_id,
        number=row.number,
        digest=row.digest,
        subject=row.document["subject"],
        note=row.note,
        kind=row.kind,
        published_at=row.published_at,
        document=document_from_json(row.document),
    )


def order_languages(languages: Sequence[str], preferred: str) -> tuple[str, ...]:
    """Sort the letter's languages so that the reader's language, *preferred*, comes first."""
    return tuple(sorted(languages, key=lambda language: language != preferred))
