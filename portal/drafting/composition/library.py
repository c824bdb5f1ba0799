"""Use cases of the clause library: what ships with the portal, the association's own, counsel's release."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.drafting.composition import custom_clauses
from portal.drafting.composition.clauses import Clause, State, library
from portal.drafting.models import ClauseRelease, ClauseVersion, ReleaseKind

MAX_REASON: Final = 2_000
"""Characters of the reason for a version, a release or its withdrawal."""


@dataclass(frozen=True)
class Decision:
    """What counsel decided about the words with this digest; times in UTC."""

    digest: str
    kind: ReleaseKind
    reason: str
    at: datetime
    by_name: str


@dataclass(frozen=True)
class Version:
    """A clause as it was written once. Number 0 is the one that ships with the portal."""

    number: int
    clause: Clause
    note: str
    at: datetime | None
    by_name: str


@dataclass(frozen=True)
class Entry:
    """A clause of the library: what letters have now, and newer words that wait for counsel, if any do.

    Where letters have none yet, both are the same.
    """

    clause: Clause
    waiting: Clause | None
    own: bool


@dataclass(frozen=True)
class History:
    """Everything about one clause, the newest first."""

    entry: Entry
    versions: tuple[Version, ...]
    decisions: tuple[Decision, ...]

    @property
    def newest(self) -> Version:
        """The words that a new version begins from, and that counsel releases."""
        return self.versions[0]


# --- reading --------------------------------------------------------------------------------------


def clauses_now(session: Session) -> tuple[Clause, ...]:
    """What letters are composed from: the shipped clauses and the newest version of each own one, by id.

    An own version of a shipped clause takes its place once counsel has released it. An own clause that is not
    released is optional whatever it says: it keeps no letter from being composed, and where a brief names it,
    `clauses.usable` says why it cannot be had.
    """
    return tuple(entry.clause for entry in _entries(session))


def entries(session: Session, act: Actor) -> tuple[Entry, ...]:
    """The whole library, by id."""
    require_permission(act, Permission.clause_read)
    return _entries(session)


def history(session: Session, act: Actor, *, clause_id: str) -> History:
    """One clause with its versions and what counsel decided. Raises `NotFound`."""
    require_permission(act, Permission.clause_read)
    return _history(session, clause_id)


# --- writing --------------------------------------------------------------------------------------


def add_version(session: Session, act: Actor, *, clause: Clause, after: int | None, note: str) -> None:
    """A new clause (*after* None) or the next version of one, whose newest version on the screen was *after*.

    Raises `ValidationError` with all that is wrong, `StaleDataError` if somebody else wrote a version meanwhile, `Conflict`
    for a version that says nothing new.
    """
    require_permission(act, Permission.clause_edit)
    known = {entry.clause.id: entry for entry in _entries(session)}
    problems = [*custom_clauses.problems(clause, known), *_no_reason("note", note)]
    if after is None and clause.id in known:
        problems.append(FieldError("id", msg("There is a clause with this name already.")))
    if problems:
        raise ValidationError(problems)
    number = 1
    if after is not None:
        newest = _history(session, clause.id).newest
        if newest.number != after:
            raise StaleDataError(
                msg("Somebody else wrote a new version of this clause meanwhile. Read it first.")
            )
        if custom_clauses.as_json(newest.clause) == custom_clauses.as_json(clause):
            raise Conflict(msg("Nothing has changed since the newest version."))
        number = after + 1
    session.add(
        ClauseVersion(
            clause_id=clause.id,
            number=number,
            digest=clause.digest,
            clause=custom_clauses.as_json(clause),
            note=note.strip(),
            written_at=act.at,
            written_by=act.person_id,
            written_by_name=act.person_name,
        )
    )
    session.flush()  # who writes the same number at the same moment fails here, and is told at the second try
    log.append(
        session, act, "drafting:clause:written", clause.id, {"number": number, "digest": clause.digest}
    )


def release(session: Session, act: Actor, *, clause_id: str, digest: str, reason: str) -> None:
    """Counsel answers for the newest words of a clause, which are those with *digest* and no others.

    Raises `StaleDataError` if they are others by now, `Conflict` where there is nothing to release.
    """
    newest = _decided(session, act, clause_id, digest, reason)
    if newest.state is not State.unverified:
        raise Conflict(msg("Letters may have this clause already."))
    _decide(session, act, newest, ReleaseKind.released, reason)


def withdraw_release(session: Session, act: Actor, *, clause_id: str, digest: str, reason: str) -> None:
    """Take a release back: new letters cannot have these words; those that are published keep them."""
    newest = _decided(session, act, clause_id, digest, reason)
    if newest.state is not State.released:
        raise Conflict(msg("These words are not released."))
    _decide(session, act, newest, ReleaseKind.withdrawn, reason)


def _decided(session: Session, act: Actor, clause_id: str, digest: str, reason: str) -> Clause:
    """The newest words of the clause, if they are those that counsel has read."""
    require_permission(act, Permission.clause_release)
    newest = _history(session, clause_id).newest.clause
    if newest.digest != digest:
        raise StaleDataError(msg("The clause has other words by now. Read them first."))
    if problems := _no_reason("reason", reason):
        raise ValidationError(problems)
    return newest


def _decide(session: Session, act: Actor, clause: Clause, kind: ReleaseKind, reason: str) -> None:
    about = sa.and_(ClauseRelease.clause_id == clause.id, ClauseRelease.digest == clause.digest)
    earlier = session.scalar(sa.select(sa.func.max(ClauseRelease.number)).where(about))
    session.add(
        ClauseRelease(
            clause_id=clause.id,
            digest=clause.digest,
            number=(earlier or 0) + 1,
            kind=kind,
            reason=reason.strip(),
            decided_at=act.at,
            decided_by=act.person_id,
            decided_by_name=act.person_name,
        )
    )
    session.flush()
    log.append(session, act, f"drafting:clause:{kind.value}", clause.id, {"digest": clause.digest})


def _no_reason(where: str, reason: str) -> list[FieldError]:
    if 0 < len(reason.strip()) <= MAX_REASON:
        return []
    asked: LazyMessage = msg("Say why, in at most %(most)s characters.", most=MAX_REASON)
    return [FieldError(where, asked)]


# --- inside ---------------------------------------------------------------------------------------


def _entries(session: Session) -> tuple[Entry, ...]:
    newest = (
        sa.select(ClauseVersion.clause_id, sa.func.max(ClauseVersion.number).label("number"))
        .group_by(ClauseVersion.clause_id)
        .subquery()
    )
    query = sa.select(ClauseVersion).join(
        newest,
        sa.and_(ClauseVersion.clause_id == newest.c.clause_id, ClauseVersion.number == newest.c.number),
    )
    standing = _standing(_decisions(session))
    shipped = {one.id: _released(one, standing) for one in library()}
    found = {one.id: Entry(one, None, own=False) for one in shipped.values()}
    for row in session.scalars(query):
        found[row.clause_id] = _entry(
            _released(custom_clauses.from_json(row.clause), standing), shipped.get(row.clause_id)
        )
    return tuple(found[one] for one in sorted(found))


def _entry(own: Clause, shipped: Clause | None) -> Entry:
    """Of a clause that the association wrote, or wrote anew."""
    if own.state is State.released:
        return Entry(own, None, own=True)
    return Entry(shipped or replace(own, optional=True), own, own=True)


def _history(session: Session, clause_id: str) -> History:
    decisions = _decisions(session, clause_id)
    standing = _standing(decisions)
    rows = session.scalars(
        sa.select(ClauseVersion)
        .where(ClauseVersion.clause_id == clause_id)
        .order_by(ClauseVersion.number.desc())
    )
    versions = [
        Version(
            row.number,
            _released(custom_clauses.from_json(row.clause), standing),
            row.note,
            row.written_at,
            row.written_by_name,
        )
        for row in rows
    ]
    shipped = next((_released(one, standing) for one in library() if one.id == clause_id), None)
    if shipped is not None:
        versions.append(Version(0, shipped, "", None, ""))
    if not versions:
        raise NotFound
    newest = versions[0]
    entry = _entry(newest.clause, shipped) if newest.number else Entry(newest.clause, None, own=False)
    said = [_decision(row) for row in sorted(decisions, key=lambda row: row.decided_at, reverse=True)]
    return History(entry, tuple(versions), tuple(said))


def _decisions(session: Session, clause_id: str | None = None) -> list[ClauseRelease]:
    query = sa.select(ClauseRelease).order_by(ClauseRelease.number)
    return list(
        session.scalars(query if clause_id is None else query.where(ClauseRelease.clause_id == clause_id))
    )


def _standing(decisions: Iterable[ClauseRelease]) -> Mapping[tuple[str, str], ClauseRelease]:
    """The latest decision about each text; *decisions* come in their order."""
    return {(one.clause_id, one.digest): one for one in decisions}


def _released(clause: Clause, standing: Mapping[tuple[str, str], ClauseRelease]) -> Clause:
    """*clause* with who released these very words, if somebody did."""
    decision = standing.get((clause.id, clause.digest))
    if decision is None or decision.kind is ReleaseKind.withdrawn:
        return clause
    return replace(clause, released_by=decision.decided_by_name, released_on=decision.decided_at.date())


def _decision(row: ClauseRelease) -> Decision:
    return Decision(row.digest, row.kind, row.reason, row.decided_at, row.decided_by_name)
