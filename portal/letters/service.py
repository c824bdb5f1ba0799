"""The register of issued letters: reading it, publishing, withdrawing. Issuing is in `issuing`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from itertools import takewhile
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.dates import on
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.letters.models import STANDING, TRANSITIONS, ArchivalCopy, Edition, Embargo, Issue, IssueState
from portal.letters.register import queries
from portal.letters.register.addenda import Sequel
from portal.letters.register.withdrawals import Withdrawn, of_edition
from portal.members import service as members
from portal.signoffs import tally


@dataclass(frozen=True)
class CopyView:
    """An archival copy of an edition: digest and size (bytes) of the file, and when it was time-stamped.

    ``revocation``: whether it holds an answer about the seal's certificate. ``within`` is the size of the
    original, with which it begins.
    """

    number: int
    file_digest: str
    size: int
    stamped_at: datetime
    revocation: bool
    within: int

    @property
    def sentence(self) -> LazyMessage:
        """What the file is."""
        day = on(self.stamped_at.date())
        if self.revocation:
            return msg(
                "This is an archival copy: the letter as issued, and behind it what its seal can be checked "
                "with in later years, time-stamped on %(day)s.",
                day=day,
            )
        return msg(
            "This is an archival copy: the letter as issued, time-stamped once more on %(day)s. It cannot "
            "say whether the seal’s certificate was revoked: the certificate names nobody to ask.",
            day=day,
        )


@dataclass(frozen=True)
class EditionView:
    """One registered original: digest and size (bytes) of the sealed PDF, and what the edition shows."""

    edition: str
    file_digest: str
    size: int
    projection_digest: str
    schedule_digest: str
    projection: Mapping[str, Any]
    copy: CopyView | None = None
    """The latest archival copy."""


@dataclass(frozen=True)
class IssueView:
    """A letter going out, as staff and members see it. Times are UTC; ``editions`` are empty until sealed."""

    id: str
    letter_id: str
    campaign_id: str
    round_id: str
    reference: str
    state: str
    reserved_at: datetime
    sealed_at: datetime | None
    published_at: datetime | None
    end_reason: str | None
    editions: tuple[EditionView, ...]
    successor: str | None = None
    """The reference of the letter that has superseded it."""

    @property
    def stands(self) -> bool:
        """Whether it is out, and neither withdrawn nor superseded."""
        return self.state in STANDING

    @property
    def supplements(self) -> str | None:
        """The reference of the letter that members join by this one, once it is sealed."""
        first = self.editions[0].projection.get("supplements") if self.editions else None
        return first["reference"] if first else None


@dataclass(frozen=True)
class RegisterEntry:
    """What the register says of a file: the registered original of which letter, and how that stands."""

    issue_id: str
    reference: str
    edition: str
    state: str
    end_reason: str | None
    projection: Mapping[str, Any]
    date: str
    is_published: bool
    withdrawn: Withdrawn
    copy: CopyView | None = None
    """Which archival copy the file is; None: it is the original."""
    successor: str | None = None
    """The reference of the letter that has superseded it."""
    sequel: Sequel = field(default_factory=Sequel)


@dataclass(frozen=True)
class PublicLetter:
    """A published letter in a list; texts by language."""

    reference: str
    date: str
    subject: Mapping[str, str]
    addressee_names: Mapping[str, str]
    association_names: Mapping[str, str]
    total: int
    state: str
    supplements: str | None = None


@dataclass(frozen=True)
class PublicLetterPage:
    """A published letter, whole: the public edition's projection, and the issue."""

    projection: Mapping[str, Any]
    issue: IssueView
    withdrawn: Withdrawn
    sequel: Sequel
    embargo: datetime | None = None
    """When it will be published; staff sees the page before."""

    @property
    def edition(self) -> EditionView:
        """The public one."""
        return next(one for one in self.issue.editions if one.edition == "public")


# --- after sealing --------------------------------------------------------------------------------


def publish(session: Session, act: Actor, *, issue_id: str) -> IssueView:
    """Put the public edition on the public page. Raises `Conflict`, also under an embargo."""
    require_permission(act, Permission.letter_publish)
    require_first_published(session, db.lock(session, Issue, issue_id))
    if (until := embargo_of(session, issue_id)) is not None and act.at < until:
        raise Conflict(msg("The letter is under embargo. To publish it now, cancel the embargo first."))
    return _step(session, act, issue_id, IssueState.published)


def embargo_of(session: Session, issue_id: str) -> datetime | None:
    """When (UTC) a letter that waits for it is to be published. Access is the caller's."""
    waits = sa.select(Embargo.until).join(Issue).where(Issue.id == issue_id, Issue.state == IssueState.sealed)
    return session.scalar(waits)


def require_first_published(session: Session, row: Issue) -> None:
    """Raises `Conflict` where a supplement would give away what is not published (for this room).

    It has the text of its letter, and counts the members of the supplements before it.
    """
    reference = view_of(session, row).supplements
    if reference is None:
        return
    first = queries.numbered(session, reference)
    if first.published_at is None:
        raise Conflict(msg("Publish %(reference)s first: this supplement has its text.", reference=reference))
    for one in takewhile(lambda one: one.id != row.id, queries.supplements(session, first)):
        if one.state is IssueState.sealed:
            raise Conflict(
                msg(
                    "Publish %(reference)s first: this supplement counts its members.",
                    reference=one.reference,
                )
            )


def require_standing(view: IssueView) -> None:
    """Raises `Conflict` for a letter that is not sealed yet, or no longer stands."""
    if view.state == IssueState.reserved:
        raise Conflict(msg("The letter is not sealed yet; ask again in a minute."))
    if not view.stands:
        raise Conflict(msg("%(reference)s no longer stands.", reference=view.reference))


def withdraw(session: Session, act: Actor, *, issue_id: str, reason: str, successor: str = "") -> IssueView:
    """Say in the register that the letter no longer stands, and why; nothing is erased.

    With a *successor*, one of its `successors`, it is superseded by that letter. Raises `Conflict`.
    """
    require_permission(act, Permission.letter_withdraw, about=step_up_binding(issue_id))
    if not reason.strip():
        raise Conflict(msg("Say why the letter is withdrawn; whoever checks it will read this."))
    if not successor:
        return _step(session, act, issue_id, IssueState.withdrawn, reason.strip())
    if successor not in successors(session, act, issue_id=issue_id):
        raise Conflict(msg("Only a later letter of this campaign that still stands can take its place."))
    return _step(session, act, issue_id, IssueState.superseded, reason.strip(), successor)


def successors(session: Session, act: Actor, *, issue_id: str) -> tuple[str, ...]:
    """The references of the letters that could take its place: later ones of the campaign that stand."""
    require_permission(act, Permission.letter_withdraw, to_look=True)
    old = session.get(Issue, issue_id)
    if old is None:
        raise NotFound
    later = sa.select(Issue).where(
        Issue.campaign_id == old.campaign_id,
        Issue.reserved_at > old.reserved_at,
        Issue.state.in_(STANDING),
    )
    rows = session.scalars(later.order_by(Issue.reserved_at)).all()
    # A supplement speaks only for those who joined by it.
    return tuple(one.reference for one in rows if not view_of(session, one).supplements)


def _step(
    session: Session,
    act: Actor,
    issue_id: str,
    new: IssueState,
    reason: str = "",
    successor: str | None = None,
) -> IssueView:
    issue = db.lock(session, Issue, issue_id)
    what = msg("The letter %(reference)s", reference=issue.reference)
    issue.state = transition(TRANSITIONS, issue.state, new, what)
    if new == IssueState.published:
        issue.published_at = act.at
    else:
        issue.ended_at, issue.end_reason, issue.successor = act.at, reason, successor
    log.append(
        session,
        act,
        f"letters:letter:{new.value}",
        issue.id,
        {"reference": issue.reference, **({"successor": successor} if successor else {})},
    )
    session.flush()
    return view_of(session, issue)


# --- reading --------------------------------------------------------------------------------------


def issue(session: Session, act: Actor, issue_id: str) -> IssueView:
    """One issue, for staff and for members on its roll; `NotFound` for everybody else."""
    row = session.get(Issue, issue_id)
    if row is None:
        raise NotFound
    _require_reader(session, act, row)
    return view_of(session, row)


@dataclass(frozen=True)
class Reference:
    """An issue's number in a list over campaigns."""

    issue_id: str
    letter_id: str
    reference: str
    state: str


def references(session: Session, act: Actor) -> tuple[Reference, ...]:
    """The issues that `issue` would give, for staff all, for a member those it is on the roll of."""
    require_permission(act, Permission.issue_read)
    query = sa.select(Issue.id, Issue.letter_id, Issue.reference, Issue.state)
    if not act.is_staff:
        query = query.where(Issue.round_id.in_(tally.rounds_on_roll(session, act.member_id or "")))
    return tuple(
        Reference(one, letter_id, text, state.value) for one, letter_id, text, state in session.execute(query)
    )


@db.cached_query
def issue_of_letter(session: Session, letter_id: str) -> IssueView | None:
    """The issue of a letter, or None before it is reserved. Access is the caller's."""
    row = session.scalars(sa.select(Issue).where(Issue.letter_id == letter_id)).one_or_none()
    return view_of(session, row) if row else None


@db.cached_query
def issues_of_campaign(session: Session, campaign_id: str) -> tuple[IssueView, ...]:
    """The campaign's issues, oldest first. Access is the caller's."""
    rows = session.scalars(
        sa.select(Issue).where(Issue.campaign_id == campaign_id).order_by(Issue.reserved_at)
    )
    return tuple(view_of(session, row) for row in rows)


def full_record_of(session: Session, act: Actor, issue_id: str) -> Mapping[str, Any]:
    """The full record, which never leaves the association."""
    require_permission(act, Permission.record_read)
    row = session.get(Issue, issue_id)
    if row is None:
        raise NotFound
    return dict(row.record)


def edition(
    session: Session, act: Actor, *, issue_id: str, name: str
) -> tuple[EditionView, Mapping[str, Any]]:
    """A registered edition and its projection, for whoever may have it.

    Staff have both; members on the roll have the public one, and those that signed the addressee edition
    where the association allows it.
    """
    row = session.get(Issue, issue_id)
    if row is None:
        raise NotFound
    _require_reader(session, act, row)
    if not may_read(session, act, issue_id, name):
        raise NotFound
    found = session.get(Edition, (issue_id, name))
    if found is None:
        raise NotFound
    return _edition_view(found, latest_copies(session, issue_id).get(name)), found.projection


def may_read(session: Session, act: Actor, issue_id: str, name: str) -> bool:
    """Whether the seat may have this edition of an issue that it sees.

    The addressee's names companies that want no publicity: it is not for one that stayed out itself.
    """
    if act.is_staff or name == "public":
        return True
    if not members.association(session).settings.get("members_get_addressee_edition"):
        return False
    signed = session.get_one(Issue, issue_id).record["signatories"]["named"]
    return any(one["member"] == act.member_id for one in signed)


def register_lookup(session: Session, digest: str) -> RegisterEntry | None:
    """The register's answer for a file's digest; None if no such file was ever registered."""
    found = session.scalars(sa.select(Edition).where(Edition.file_digest == digest)).one_or_none()
    copy = None
    if found is None:
        copy = session.scalars(
            sa.select(ArchivalCopy).where(ArchivalCopy.file_digest == digest)
        ).one_or_none()
        if copy is None:
            return None
        found = session.get_one(Edition, (copy.issue_id, copy.edition))
    entry = _register_entry(session, session.get_one(Issue, found.issue_id), found)
    return replace(entry, copy=_copy_view(copy, found)) if copy else entry


def log_key_of(session: Session, issue_id: str) -> str | None:
    """The log's verifier key that the letter's record names; None before it is sealed."""
    projection = session.scalar(sa.select(Edition.projection).where(Edition.issue_id == issue_id).limit(1))
    return None if projection is None else str(projection["log"]["vkey"])


def latest_copies(session: Session, issue_id: str) -> dict[str, ArchivalCopy]:
    """The latest archival copy of each edition that has one (for this room)."""
    rows = session.scalars(
        sa.select(ArchivalCopy).where(ArchivalCopy.issue_id == issue_id).order_by(ArchivalCopy.number)
    )
    return {row.edition: row for row in rows}


def archived_subject(issue_id: str, number: int) -> str:
    """What the log's entry about the *number*-th archival copies of an issue is about."""
    return f"{issue_id}.{number}"


def _register_entry(session: Session, row: Issue, found: Edition) -> RegisterEntry:
    after = queries.sequel_of(session, row, found.edition)
    withdrawn = of_edition(session, row, found.edition) if after.gone else Withdrawn()
    return RegisterEntry(
        row.id,
        row.reference,
        found.edition,
        row.state.value,
        row.end_reason,
        found.projection,
        found.projection["date"],
        row.published_at is not None,
        withdrawn,
        successor=row.successor,
        sequel=after,
    )


def by_reference(session: Session, reference: str) -> RegisterEntry | None:
    """What a reference alone tells, once the letter is sealed: what the public edition shows.

    References are counted up, so anyone can type one. Before the letter is published, only that it
    was issued, its date and its state are told: ``projection`` is empty and there is no reason.
    """
    row = session.scalars(sa.select(Issue).where(Issue.reference == reference)).one_or_none()
    found = session.get(Edition, (row.id, "public")) if row else None
    if row is None or found is None:
        return None
    entry = _register_entry(session, row, found)
    if entry.is_published:
        return entry
    return replace(entry, end_reason=None, projection={}, withdrawn=Withdrawn(), sequel=Sequel())


@db.cached_query
def public_letters(session: Session) -> tuple[PublicLetter, ...]:
    """The letters that were published, the newest first (also those withdrawn since: nothing is erased)."""
    rows = session.execute(
        sa.select(Issue, Edition)
        .join(Edition, sa.and_(Edition.issue_id == Issue.id, Edition.edition == "public"))
        .where(Issue.published_at.is_not(None))
        .order_by(Issue.published_at.desc())
    )
    return tuple(_public(row, found.projection) for row, found in rows)


def public_letter(session: Session, reference: str) -> PublicLetterPage:
    """One published letter; `NotFound` if there is none of this reference."""
    row = session.scalars(
        sa.select(Issue).where(Issue.reference == reference, Issue.published_at.is_not(None))
    ).one_or_none()
    found = session.get(Edition, (row.id, "public")) if row else None
    if row is None or found is None:
        raise NotFound
    return _page(session, row, found.projection)


def as_if_published(session: Session, act: Actor, *, issue_id: str) -> PublicLetterPage:
    """What the public sees or would see, for whoever sees the issue. Raises `NotFound` until it is sealed."""
    _, projection = edition(session, act, issue_id=issue_id, name="public")
    page = _page(session, session.get_one(Issue, issue_id), projection)
    return replace(page, embargo=embargo_of(session, issue_id))


def sequel(session: Session, act: Actor, *, issue_id: str, name: str) -> Sequel:
    """What the holder of an edition is told of the time since; for staff. `NotFound` until it is sealed."""
    require_permission(act, Permission.record_read)
    edition(session, act, issue_id=issue_id, name=name)
    return queries.sequel_of(session, session.get_one(Issue, issue_id), name)


def _page(session: Session, row: Issue, projection: Mapping[str, Any]) -> PublicLetterPage:
    withdrawn, after = of_edition(session, row, "public"), queries.sequel_of(session, row, "public")
    return PublicLetterPage(projection, view_of(session, row), withdrawn, after)


def registered_files(session: Session) -> tuple[str, ...]:
    """The digests of all registered PDFs and schedules, archival copies too."""
    rows = session.execute(sa.select(Edition.file_digest, Edition.schedule_digest))
    copies = session.scalars(sa.select(ArchivalCopy.file_digest))
    return (*(digest for row in rows for digest in row), *copies)


def _public(row: Issue, projection: Mapping[str, Any]) -> PublicLetter:
    return PublicLetter(
        reference=row.reference,
        date=projection["date"],
        subject=projection["subject"],
        addressee_names=projection["addressee"]["names"],
        association_names=projection["association"]["names"],
        total=projection["signatories"]["total"],
        state=row.state.value,
        supplements=projection.get("supplements", {}).get("reference"),
    )


def _require_reader(session: Session, act: Actor, row: Issue) -> None:
    require_permission(act, Permission.issue_read)
    if not act.is_staff and act.member_id not in {one.member_id for one in tally.roll(session, row.round_id)}:
        raise NotFound


def _edition_view(row: Edition, copy: ArchivalCopy | None) -> EditionView:
    return EditionView(
        row.edition,
        row.file_digest,
        row.size,
        row.projection_digest,
        row.schedule_digest,
        row.projection,
        _copy_view(copy, row) if copy else None,
    )


def _copy_view(copy: ArchivalCopy, original: Edition) -> CopyView:
    return CopyView(copy.number, copy.file_digest, copy.size, copy.stamped_at, copy.revocation, original.size)


def view_of(session: Session, row: Issue) -> IssueView:
    """The row as others see it."""
    editions = session.scalars(
        sa.select(Edition).where(Edition.issue_id == row.id).order_by(Edition.edition)
    ).all()
    copies = latest_copies(session, row.id) if editions else {}
    return IssueView(
        id=row.id,
        letter_id=row.letter_id,
        campaign_id=row.campaign_id,
        round_id=row.round_id,
        reference=row.reference,
        state=row.state.value,
        reserved_at=row.reserved_at,
        sealed_at=row.sealed_at,
        published_at=row.published_at,
        end_reason=row.end_reason,
        successor=row.successor,
        editions=tuple(_edition_view(found, copies.get(found.edition)) for found in editions),
    )
