"""On whose behalf the letter would be written if it went out now, as far as the reader may know that."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.signoffs import tally
from portal.signoffs.consents import Listing, Naming
from portal.signoffs.dto import RollLine, RoundView, SignoffView
from portal.signoffs.models import RollEntry, Visibility
from portal.signoffs.rounds.coalition import Backer, Work, computed, fields, in_words


def as_it_stands(
    session: Session, act: Actor, *, view: RoundView, languages: Iterable[str]
) -> Mapping[str, str]:
    """The computed paragraph by language; empty where the letter has none. Access is the caller's.

    Staff sees what the addressee would read. A member sees the paragraph as it would be with its own
    approval; of the others only what the round shows of them, and never their works.
    """
    wanted = view.frame.get("coalition")
    if wanted is None:
        return {}
    reader = None if act.is_staff else act.member_id
    lines, stand = _known_to(session, view, reader, act.at)
    approving = {one.member_id: one for one in tally.signed(view.rule, stand)}
    total: int | None = len(approving)
    if reader is not None:
        total = None if view.visibility is Visibility.nothing else len(approving.keys() | {reader})
        if view.visibility is not Visibility.names:
            approving = {member: one for member, one in approving.items() if member == reader}
            wanted = {**wanted, "categories": False}
    named = [line for member, line in lines.items() if _may_be_named(approving.get(member), member, reader)]
    works = [
        Work((one["member"],), work["title"], work["titles"])
        for one in wanted["flagships"]
        if _may_be_listed(approving.get(one["member"]), one["member"], reader)
        for work in one["works"]
    ]
    words = fields((line.category for line in named), languages)
    said = computed(wanted, total, [_backer(line) for line in named], works, words)
    return {language: in_words(said, language) for language in languages}


def _known_to(
    session: Session, view: RoundView, reader: str | None, at: datetime
) -> tuple[Mapping[str, RollLine], Mapping[str, SignoffView]]:
    """The roll and the standing answers; for a reader who is shown nothing of others, its own alone."""
    if reader is None or view.visibility is not Visibility.nothing:
        lines = {line.member_id: line for line in tally.roll(session, view.id)}
        return lines, tally.current_signoffs(session, view.id, at)
    own = db.row(session, RollEntry, view.id, reader)
    return {reader: tally.roll_line(own)} if own else {}, tally.standing_of(session, view.id, reader, at)


def _backer(line: RollLine) -> Backer:
    return Backer(line.member_id, line.names, line.category)


def _may_be_named(approval: SignoffView | None, member_id: str, reader: str | None) -> bool:
    if approval is None or approval.consents is None:
        return member_id == reader  # so it will be if it agrees to be named
    if reader is not None and member_id != reader:
        return approval.is_public
    return approval.consents.naming is not Naming.unnamed


def _may_be_listed(approval: SignoffView | None, member_id: str, reader: str | None) -> bool:
    if reader is not None and member_id != reader:
        return False
    if approval is None or approval.consents is None:
        return member_id == reader
    return approval.consents.listing is not Listing.withheld
