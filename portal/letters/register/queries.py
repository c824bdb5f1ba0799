"""Reads from the register what came after a letter (for this room; access is the caller's)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.errors import Conflict
from portal.core.i18n.messages import msg
from portal.drafting import follow_ups
from portal.letters.models import STANDING, Edition, Issue, Notice, NoticeKind
from portal.letters.register.addenda import Entry, Name, Related, Sequel
from portal.signoffs import tally


def sequel_of(session: Session, row: Issue, edition: str) -> Sequel:
    """What the holder of this edition of a sealed letter is told."""
    projection = session.get_one(Edition, (row.id, edition)).projection
    gone = {one.member_id: one.at for one in tally.withdrawn_since(session, row.round_id)}
    entered = notices(session, row.id)
    first = numbered(session, projection["supplements"]["reference"]) if "supplements" in projection else None
    return Sequel(
        signed=projection["signatories"]["total"],
        gone=len(gone),
        names=tuple(_names(row, projection, gone, unnamed(entered, edition))),
        notices=tuple(
            Entry(one.number, one.kind.value, one.at, one.text, len(one.members)) for one in entered
        ),
        supplements=tuple(_related(session, one, edition) for one in supplements(session, row)),
        first=Related(first.reference, first.state in STANDING) if first else None,
        stands=row.state in STANDING and (first is None or first.state in STANDING),
    )


def numbered(session: Session, reference: str) -> Issue:
    """The letter of a reference that a record names."""
    return session.scalars(sa.select(Issue).where(Issue.reference == reference)).one()


def notices(session: Session, issue_id: str) -> Sequence[Notice]:
    """The entries under a letter, oldest first."""
    return session.scalars(sa.select(Notice).where(Notice.issue_id == issue_id).order_by(Notice.number)).all()


def unnamed(entered: Sequence[Notice], edition: str) -> dict[str, datetime]:
    """Whose name was taken off, and when; the addressee still knows them."""
    if edition != "public":
        return {}
    return {member: one.at for one in entered if one.kind is NoticeKind.unnaming for member in one.members}


def supplements(session: Session, row: Issue) -> Sequence[Issue]:
    """The sealed supplements to a letter, oldest first."""
    ids = follow_ups.supplements_of(session, row.campaign_id, row.reference)
    query = sa.select(Issue).where(Issue.letter_id.in_(ids), Issue.sealed_at.is_not(None))
    return session.scalars(query.order_by(Issue.reserved_at, Issue.reference)).all() if ids else ()


def supplemented(session: Session, first: Mapping[str, str]) -> dict[str, Any]:
    """A supplement's record of its letter: reference, date, and how many stand behind it so far.

    Raises `Conflict` where that letter no longer stands.
    """
    sequel = sequel_of(session, numbered(session, first["reference"]), "addressee")
    if not sequel.stands:
        raise Conflict(msg("%(reference)s no longer stands.", reference=first["reference"]))
    return {
        **first,
        "before": sequel.total,
        "withdrawn": sequel.gone + sum(one.gone for one in sequel.joined.values()),
    }


def _related(session: Session, row: Issue, edition: str) -> Related:
    told = edition != "public" or row.published_at is not None
    return Related(row.reference, row.state in STANDING, sequel_of(session, row, edition) if told else None)


def _names(
    row: Issue, projection: Mapping[str, Any], gone: Mapping[str, datetime], off: Mapping[str, datetime]
) -> Iterator[Name]:
    # Only the full record says whose a line is; it is large, and not read while nothing has happened.
    whose = (
        {one["signoff"]: one["member"] for one in row.record["signatories"]["named"]} if gone or off else {}
    )
    for one in projection["signatories"]["named"]:
        member = whose[one["signoff"]] if whose else ""
        # A line without its name says nothing else: its place in the sealed file would tell whose it is.
        if member in off:
            yield Name(None, unnamed_at=off[member])
        else:
            yield Name(one["names"], bool(one.get("recorded")), gone.get(member))
