"""What the sign-off page tells one person besides the text: what is new to it, and who else may sign."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.permissions import Permission, Role
from portal.drafting import service as drafting
from portal.drafting.text import redline
from portal.members import service as members
from portal.signoffs.answers.preparation import Prepared, latest, two_people
from portal.signoffs.dto import RoundView
from portal.signoffs.receipts.document import DisplayedDigests


@dataclass(frozen=True)
class Since:
    """What is new since the revision ``number``: the one that the company approved last.

    If it never did, the one that the person read last, at ``read_at``. ``changes``: by language.
    """

    number: int
    revision_id: str
    read_at: datetime | None
    changes: Mapping[str, Sequence[redline.Stretch]]


@dataclass(frozen=True)
class Colleagues:
    """Who of the company may do what this person may not, by name; without the person itself."""

    signatories: tuple[str, ...]
    managers: tuple[str, ...]


@dataclass(frozen=True)
class Asked:
    """``places``: whether this person can place an answer now; ``reviews``: one that a colleague prepared."""

    since: Since | None
    prepared: Prepared | None
    two_people: bool
    places: bool
    reviews: bool
    colleagues: Colleagues


def asked(
    session: Session,
    act: Actor,
    *,
    view: RoundView,
    member_id: str,
    shown: DisplayedDigests,
    signed: str | None,
) -> Asked:
    """What to tell the acting person of *member_id*; *signed* is the revision its company approved last.

    An answer that was prepared looking at something else than *shown* is none: nobody is led to sign it.
    Access is the caller's.
    """
    prepared = latest(session, view.id, member_id)
    if prepared is not None and not prepared.is_about(shown):
        prepared = None
    two = two_people(session, act)
    by_another = prepared is not None and prepared.person_id != act.person_id
    may = act.may(Permission.signoff_place)
    return Asked(
        since=_since(session, act, view, signed),
        prepared=prepared,
        two_people=two,
        places=may and (by_another or not two),
        reviews=may and by_another,
        colleagues=_colleagues(session, act, member_id),
    )


def _since(session: Session, act: Actor, view: RoundView, signed: str | None) -> Since | None:
    known, read_at = signed, None
    if known is None and (read := drafting.last_read(session, act, letter_id=view.letter_id)) is not None:
        known, read_at = read
    if known is None or known == view.revision_id:
        return None
    if not campaigns.has_joined(session, view.campaign_id, act.member_id):
        return None  # it has left, and reads no other text than that of its vote
    old, _new, lines = drafting.changes(session, act, old_id=known, new_id=view.revision_id)
    return Since(old.number, old.id, read_at, {code: redline.folded(some) for code, some in lines.items()})


def _colleagues(session: Session, act: Actor, member_id: str) -> Colleagues:
    def names(role: Role) -> tuple[str, ...]:
        seats = members.live_seats(session, member_id, role)
        return tuple(one.person_name for one in seats if one.person_id != act.person_id)

    return Colleagues(names(Role.signatory), names(Role.manager))
