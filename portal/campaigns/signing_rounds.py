"""Find out whether a round depends on a campaign's settings, and which of them it has frozen."""

import json
from datetime import date, datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.case_facts import CHOICES
from portal.campaigns.letter_options import load_letter_options
from portal.campaigns.models import Campaign
from portal.core.assurance import Assurance
from portal.core.letter import layouts
from portal.core.letter.addressee import Addressee
from portal.core.letter.frame import Exhibit, Frame
from portal.drafting.models import Letter
from portal.signoffs.corrections.models import Amendment, Correction
from portal.signoffs.models import (
    APPROVALS,
    Countersignature,
    Countersigning,
    CountersigningState,
    Round,
    RoundState,
    Signoff,
)

IS_LETTER_ISSUED: Final = sa.exists().where(Round.letter_id == Letter.id, Round.frozen_at.is_not(None))
"""The condition that a round of the letter was frozen for issuing."""
_IS_OPEN_OR_CARRIED: Final = Round.state.in_((RoundState.open, RoundState.carried))
_IS_SENT_BACK: Final = sa.exists().where(
    Countersigning.round_id == Round.id, Countersigning.state == CountersigningState.refused
)


def has_live_round(session: Session, campaign_id: str) -> bool:
    """Return True if a letter is out for signature, or was approved and not sent back to drafting.

    An issued letter counts, because supplements reuse its frame. The caller locks the campaign.
    """
    is_live = sa.exists().where(
        Letter.campaign_id == campaign_id,
        Round.letter_id == Letter.id,
        _IS_OPEN_OR_CARRIED,
        ~_IS_SENT_BACK,
    )
    return bool(session.scalar(sa.select(is_live)))


def has_issued_letter(session: Session, campaign_id: str) -> bool:
    """Return True if a round of the campaign was frozen for issuing."""
    in_case = Letter.campaign_id == campaign_id, Round.letter_id == Letter.id
    return bool(session.scalar(sa.select(sa.exists().where(*in_case, Round.frozen_at.is_not(None)))))


def count_letters(session: Session, campaign_id: str) -> int:
    """Return the number of the campaign's letters, apart from supplements and discarded ones."""
    query = sa.select(Letter.supplements).filter_by(campaign_id=campaign_id, abandoned_at=None)
    return sum(not supplements for supplements in session.scalars(query))


def list_sent_addressees(session: Session, campaign_id: str) -> list[Addressee]:
    """Return the addressees under which the campaign's letters were sent for signature, or corrected."""
    in_case = Letter.campaign_id == campaign_id, Round.letter_id == Letter.id
    corrected = session.scalars(
        sa.select(Correction.addressee).where(*in_case, Correction.round_id == Round.id)
    )
    return [
        *(row.frame["addressee"] for row in _query_frames(session, campaign_id)),
        *filter(None, corrected),
    ]


def map_issued_addressees(session: Session, *where: sa.ColumnElement[bool]) -> dict[str, Addressee]:
    """Return the addressee that each issued letter prints, by letter id. *where* filters the rounds."""
    query = (
        sa.select(Round.letter_id, db.json_field(Round.frame, "addressee"), Correction.addressee)
        .outerjoin(Amendment, Amendment.round_id == Round.id)
        .outerjoin(Correction, Correction.id == Amendment.correction_id)
        .where(Round.frozen_at.is_not(None), *where)
        .order_by(Amendment.number)
    )
    found: dict[str, Addressee] = {}
    for letter_id, frozen, corrected in session.execute(query):
        found[letter_id] = corrected or found.get(letter_id) or json.loads(frozen)
    return found


def map_issue_dates(session: Session) -> dict[str, tuple[datetime, date]]:
    """Return when each issued letter was frozen, and its author's later date or else `date.min`, by id."""
    query = sa.select(Round.letter_id, Round.frozen_at, db.json_field(Round.frame, "later_date"))
    return {
        letter_id: (at, date.fromisoformat(later.strip('"')) if later else date.min)  # PostgreSQL quotes it.
        for letter_id, at, later in session.execute(query.where(Round.frozen_at.is_not(None)))
        if at
    }


def find_issued_addressee(session: Session, letter_id: str, round_id: str | None) -> Addressee | None:
    """Return the addressee of an issued letter, or of the *round_id* that a supplement repeats."""
    is_own = Round.id == round_id if round_id else Round.letter_id == letter_id
    return next(iter(map_issued_addressees(session, is_own).values()), None)


def list_shortenable_round_ids(session: Session, campaign_id: str, member_id: str) -> list[str]:
    """Return the pending rounds of the letters that the member has signed, in this round or an earlier one.

    They share its works list, so there are none if any is countersigned or at Strict assurance.
    """
    rows = _list_pending_rounds(session, campaign_id, member_id)
    is_fixed = any(row.is_countersigned or row.frame.get("assurance") != Assurance.standard for row in rows)
    return [] if is_fixed else [row.id for row in rows]


def _list_pending_rounds(session: Session, campaign_id: str, member_id: str) -> list[Any]:
    is_countersigned = sa.exists().where(Countersignature.round_id == Round.id)
    query = sa.select(Round.id, Round.frame, is_countersigned.label("is_countersigned")).where(
        Round.letter_id.in_(_select_signed_letters(campaign_id, member_id)),
        _IS_OPEN_OR_CARRIED,
        Round.frozen_at.is_(None),
        ~_IS_SENT_BACK,
    )
    return list(session.execute(query.order_by(Round.id)))


def _select_signed_letters(campaign_id: str, member_id: str) -> sa.Select[Any]:
    return sa.select(CHOICES.c.letter_id).filter_by(campaign_id=campaign_id, member_id=member_id)


def select_signed_lists(campaign_id: str) -> sa.Select[Any]:
    """Select the ID of each works submission that was signed in the campaign."""
    return sa.select(Signoff.submission_id).where(
        Letter.campaign_id == campaign_id,
        Round.letter_id == Letter.id,
        Signoff.round_id == Round.id,
        Signoff.decision.in_(APPROVALS),
    )


def can_list_reach_letter(session: Session, campaign_id: str, member_id: str) -> bool:
    """Return False once a letter is issued, unless another in the case may still print the member's list.

    A supplement prints only the lists of its own signatories.
    """
    in_case = sa.select(Letter.id).filter_by(campaign_id=campaign_id, abandoned_at=None)
    is_issued = IS_LETTER_ISSUED.label("is_issued")
    letters = session.execute(in_case.add_columns(Letter.supplements, is_issued)).all()
    issued = {letter.id for letter in letters if letter.is_issued}
    if not issued:
        return True
    signed = set(session.scalars(_select_signed_letters(campaign_id, member_id)))
    return any(
        not letter.supplements or letter.id in signed or signed.isdisjoint(issued)
        for letter in letters
        if not letter.is_issued
    )


def omits_disputed_works(session: Session, campaign_id: str) -> bool:
    """Return True if a letter awaits signatures or issue under the earlier rule, which omits open claims."""
    in_case = Letter.campaign_id == campaign_id, Round.letter_id == Letter.id
    is_pending = _IS_OPEN_OR_CARRIED, Round.frozen_at.is_(None), ~_IS_SENT_BACK
    frames = session.scalars(sa.select(Round.frame).where(*in_case, *is_pending)).all()
    return not all(map(layouts.prints_lists_as_signed, frames))


def prints_exhibits_as_shown(session: Session, campaign_id: str) -> bool:
    """Return False for a case first sent before layout 10, whose letters omit exhibits that have a secret."""
    frames = [row.frame for row in _query_frames(session, campaign_id)]
    return all(map(layouts.prints_exhibits_as_shown, frames or [{"layout": layouts.CURRENT}]))


def list_staying_exhibits(session: Session, campaign_id: str, frame: Frame | None = None) -> list[Exhibit]:
    """Return staff's exhibits that are printed whoever signs, from *frame* or from all the rounds."""
    frames = [frame] if frame else [row.frame for row in _query_frames(session, campaign_id)]
    # Only a member's evidence has a salt.
    exhibits = [exhibit for one in frames for exhibit in one.get("exhibits", ()) if "salt" not in exhibit]
    return exhibits if exhibits and prints_exhibits_as_shown(session, campaign_id) else []


def list_printed_exhibits(session: Session, campaign_id: str, edition: str = "public") -> list[Exhibit]:
    """Return the staying exhibits in that *edition* of the case's numbered letters."""
    frames = (row.frame for row in _query_frames(session, campaign_id) if row.frozen_at)
    exhibits = (one for frame in frames for one in list_staying_exhibits(session, campaign_id, frame))
    return [exhibit for exhibit in exhibits if edition != "public" or not exhibit.get("addressee_only")]


@db.prepared_query
def _query_frames(campaign_id: str) -> sa.Executable:
    return sa.select(Round.frame, Round.frozen_at).where(
        Letter.campaign_id == campaign_id, Round.letter_id == Letter.id
    )


def is_numbered(session: Session, letter_id: str) -> bool:
    """Return the ``numbered`` option of the letter's open or carried round, or else of its campaign.

    The caller must check access.
    """
    is_current = sa.and_(Round.letter_id == Letter.id, _IS_OPEN_OR_CARRIED)
    stored, frame = session.execute(
        sa.select(Campaign.letter_options, Round.frame)
        .join_from(Campaign, Letter, Letter.campaign_id == Campaign.id)
        .outerjoin(Round, is_current)
        .where(Letter.id == letter_id)
        .order_by(Round.number.desc())
        .limit(1)
    ).one()
    return load_letter_options(stored if frame is None else frame.get("presentation")).numbered
