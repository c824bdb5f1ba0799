"""Read-only query for letter titles across all campaigns."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.declines import list_excluded_members
from portal.campaigns.participation import get_joined_campaign_ids
from portal.campaigns.signing_rounds import map_issue_dates, map_issued_addressees
from portal.core.actor import Actor, require_permission
from portal.core.letter.addressee import Addressee
from portal.core.permissions import Permission
from portal.drafting.models import Letter, Revision


@dataclass(frozen=True, kw_only=True)
class LetterTitle:
    """A letter's title by language, for cross-campaign lists. ``revision`` is 0 if none is published.

    Only an issued letter has its own ``addressee``. The others have their campaign's.
    """

    id: str
    campaign_id: str
    number: int
    title: Mapping[str, str]
    revision: int
    abandoned: bool
    dated_at: datetime | None = None
    """When it was issued, or else started."""
    later_date: date = date.min
    is_supplement: bool = False
    addressee: Addressee | None = None


def list_letter_titles(session: Session, actor: Actor) -> tuple[LetterTitle, ...]:
    """Return the letters that the actor may see in all campaigns, newest first.

    Access rules are those of `list_letters`. Revision texts are not loaded, because there may be hundreds,
    each many pages long.
    """
    require_permission(actor, Permission.letter_read)
    newest = (
        sa.select(Revision.letter_id, sa.func.max(Revision.number).label("number"))
        .group_by(Revision.letter_id)
        .subquery()
    )
    subject = db.json_field(Revision.document, "subject")
    query = (
        sa.select(
            Letter.id,
            Letter.campaign_id,
            Letter.number,
            Letter.abandoned_at,
            Letter.brief,
            Revision.number,
            subject,
            Letter.created_at,
            Letter.supplements,
            Letter.dropped,
        )
        .outerjoin(newest, newest.c.letter_id == Letter.id)
        .outerjoin(Revision, sa.and_(Revision.letter_id == Letter.id, Revision.number == newest.c.number))
        .order_by(Letter.id.desc())
    )
    if not actor.is_staff:
        joined_ids = get_joined_campaign_ids(session, actor.member_id or "")
        query = query.where(Letter.campaign_id.in_(joined_ids), Revision.number.is_not(None))
    rows: list[Any] = [
        row[:-1] for row in session.execute(query) if actor.member_id not in (row.dropped or ())
    ]
    addressees, dates = map_issued_addressees(session), map_issue_dates(session)
    return tuple(
        LetterTitle(
            id=letter_id,
            campaign_id=campaign_id,
            number=number,
            title=json.loads(text) if text else brief["title"],
            revision=revision or 0,
            abandoned=abandoned_at is not None,
            dated_at=dates[letter_id][0] if letter_id in dates else created,
            later_date=dates[letter_id][1] if letter_id in dates else date.min,
            is_supplement=bool(supplements),
            addressee=addressees.get(letter_id),
        )
        for letter_id, campaign_id, number, abandoned_at, brief, revision, text, created, supplements in rows
        if actor.is_staff or actor.member_id not in list_excluded_members(session, campaign_id, number)
    )
