"""Members that withdrew after the letter had its number: what the register says of it, and to whom.

The letter's bytes never change. What is said is within what the member agreed to when it signed: an edition
names those that it names in print; of the others it only says how many there are.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage
from portal.core.permissions import Permission
from portal.letters.models import Issue
from portal.letters.record.schema import SHOWN, Consent, Edition
from portal.letters.register import queries
from portal.letters.register.addenda import have_withdrawn
from portal.signoffs import tally
from portal.signoffs.dto import SignoffView


@dataclass(frozen=True)
class Withdrawal:
    """A member that an edition names, as printed, and when (UTC) it withdrew."""

    names: Mapping[str, str]
    at: datetime


@dataclass(frozen=True)
class Withdrawn:
    """How many of a letter's members have withdrawn since it has its number, and those that may be named."""

    total: int = 0
    named: tuple[Withdrawal, ...] = ()

    @property
    def sentence(self) -> LazyMessage:
        """That the letter has fewer members behind it than it says."""
        return have_withdrawn(self.total)

    def as_json(self) -> dict[str, Any]:
        """For programs; times in RFC 3339, UTC."""
        named = [
            {"names": dict(one.names), "at": one.at.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")}
            for one in self.named
        ]
        return {"total": self.total, "named": named}


@dataclass(frozen=True)
class Departure:
    """A withdrawal as staff sees it: the company, its act and its reason."""

    names: Mapping[str, str]
    signoff_id: str
    at: datetime
    reason: str


def shown_in(edition: Edition, record: Mapping[str, Any], gone: Sequence[SignoffView]) -> Withdrawn:
    """What whoever holds *edition* is told of the withdrawals *gone*; *record* is the full record."""
    signed = {one["member"]: one for one in record["signatories"]["named"]}
    return Withdrawn(
        len(gone),
        tuple(
            Withdrawal(signed[one.member_id]["names"], one.at)
            for one in gone
            if Consent(signed[one.member_id]["consent"]) in SHOWN[edition]
        ),
    )


def of_edition(session: Session, row: Issue, edition: str) -> Withdrawn:
    """What whoever holds this edition is told (for this room)."""
    gone = tally.withdrawn_since(session, row.round_id)
    if not gone:
        return Withdrawn()
    off = queries.unnamed(queries.notices(session, row.id), edition)
    shown = shown_in(Edition(edition), row.record, [one for one in gone if one.member_id not in off])
    return replace(shown, total=len(gone))


def departures(session: Session, act: Actor, *, issue_id: str) -> tuple[tuple[Departure, ...], bool]:
    """For staff: who withdrew, oldest first, and whether the quorum would be there without them."""
    require_permission(act, Permission.record_read)
    row = session.get(Issue, issue_id)
    if row is None:
        raise NotFound
    gone = tally.withdrawn_since(session, row.round_id)
    if not gone:
        return (), True
    names = {line.member_id: line.names for line in tally.roll(session, row.round_id)}
    found = tuple(Departure(names[one.member_id], one.id, one.at, str(one.act["reason"])) for one in gone)
    return found, tally.holds_without(session, row.round_id, {one.member_id for one in gone}, act.at)
