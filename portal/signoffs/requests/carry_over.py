"""Ask a letter's supporters to sign again when it is sent for signature again."""

from __future__ import annotations

from collections import defaultdict

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.signoffs.dto import RoundView
from portal.signoffs.models import IS_MEMBER, Decision, RollEntry, Round, Signoff, is_supporter_id
from portal.signoffs.requests import dispatch
from portal.signoffs.requests.stage import build_supporter_stage
from portal.signoffs.rounds.frame import takes_supporters


def carry_over_supporters(session: Session, act: Actor, view: RoundView) -> None:
    """Put the earlier rounds' supporters on a new round's roll, and email them. The caller checks access.

    Those that have withdrawn or declined, or whose signature was voided, are left out. The others keep their
    links, and the signing page offers their earlier choices.
    """
    if view.number == 1 or not takes_supporters(view.frame):
        return
    rows = dispatch.lock_current(session, view.letter_id, _list_willing(session, view.letter_id))
    if not rows:
        return
    query = sa.select(RollEntry.__table__).join(Round).where(Round.letter_id == view.letter_id, ~IS_MEMBER)
    entries = {entry["member_id"]: entry for entry in session.execute(query).mappings()}
    lines = [{**entries[row.member_id], "round_id": view.id} for row in rows]
    db.bulk_insert(session, RollEntry.__table__, lines)
    stage, by_purpose = build_supporter_stage(view), defaultdict(list)
    purposes = {
        round_id: dispatch.compare_stages(session, row, stage)
        for round_id, row in {row.round_id: row for row in rows}.items()
    }
    for row in rows:
        by_purpose[purposes[row.round_id]].append(row)
        row.round_id, row.sent_at, row.sent_by = view.id, act.at, act.person_id
    for purpose, asked in by_purpose.items():
        dispatch.email_requests(session, act, asked, stage, purpose)
    log.append(session, act, "signoffs:supporters:asked_again", view.id, {"supporters": len(rows)})


def _list_willing(session: Session, letter_id: str) -> list[str]:
    """Return the ids of the supporters whose last answer to the letter, in any round, is a signature."""
    query = sa.select(Signoff.member_id, Signoff.decision).join(Round, Round.id == Signoff.round_id)
    query = query.where(Round.letter_id == letter_id, is_supporter_id(Signoff.member_id))
    last = dict(session.execute(query.order_by(Round.number, Signoff.sequence)).all())
    return [member_id for member_id, decision in last.items() if decision is Decision.approve]
