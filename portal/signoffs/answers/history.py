"""Query one member's earlier sign-offs. The caller checks access."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.drafting import service as drafting
from portal.signoffs import tally
from portal.signoffs.answers.earlier_choices import find_earlier_choices
from portal.signoffs.consents import fit_consents
from portal.signoffs.dto import RoundView, SignoffView
from portal.signoffs.models import APPROVALS, Round, Signoff
from portal.signoffs.receipts.document import get_printed_person
from portal.signoffs.rounds.queries import get_revision_by_digest


@db.prepared_query
def _query_newest_first(letter_id: str, member_id: str) -> sa.Executable:
    query = sa.select(Signoff, Round.number.label("round_number")).join(Round, Signoff.round_id == Round.id)
    query = query.where(Round.letter_id == letter_id, Signoff.member_id == member_id)
    return query.order_by(Round.number.desc(), Signoff.sequence.desc())


def list_round_signoffs(session: Session, view: RoundView, member_id: str) -> tuple[SignoffView, ...]:
    """Return the member's sign-offs in one round, oldest first."""
    rows = _query_newest_first(session, view.letter_id, member_id)
    return tally.to_signoff_views(session, (row for row in reversed(rows) if row.round_id == view.id))


def find_last_approved_revision(
    session: Session, letter_id: str, member_id: str, round_number: int | None = None
) -> str | None:
    """Return the id of the last revision that the member approved, before *round_number* if given."""
    rows = [
        row
        for row in _query_newest_first(session, letter_id, member_id)
        if round_number is None or row.round_number < round_number
    ]
    voided = {row.act["voided"]["id"] for row in rows if "voided" in row.act}
    approval = next((row for row in rows if row.decision in APPROVALS and row.id not in voided), None)
    if approval is None:
        return None
    return get_revision_by_digest(session, letter_id, approval.act["shown"]["revision"]).id


def get_last_consents(session: Session, letter_id: str, member_id: str) -> Mapping[str, Any] | None:
    """Return the member's last consents in the letter's case. See `find_earlier_choices`."""
    campaign_id = drafting.load_letter(session, letter_id).campaign_id
    return find_earlier_choices(session, campaign_id, {member_id: ""}).get(member_id)


def get_earlier_consents(session: Session, view: RoundView, member_id: str) -> Mapping[str, Any] | None:
    """Return `get_last_consents` as they apply to a round's letter."""
    last = find_earlier_choices(session, view.campaign_id, {member_id: ""}).get(member_id)
    return last and fit_consents(last, view.frame["addressee"])


def get_last_latin_name(session: Session, letter_id: str, member_id: str, signer: str) -> str:
    """Return the name in Latin script that *signer* gave when last signing the letter, or ""."""
    signers = (
        row.act.get("printed", {}).get("signer") for row in _query_newest_first(session, letter_id, member_id)
    )
    return next((entry.get("latin_name", "") for entry in signers if entry and entry["name"] == signer), "")


def get_last_english_title(session: Session, letter_id: str, member_id: str, title: str) -> str:
    """Return the English that the member last gave for a Japanese job *title* on the letter, or ""."""
    rows = _query_newest_first(session, letter_id, member_id)
    titles = (row.act.get("printed", {}).get("signer", {}).get("title", {}) for row in rows)
    return next((entry.get("en", "") for entry in titles if entry.get("ja") == title), "")


def get_last_printed_person(session: Session, letter_id: str, member_id: str) -> dict[str, str]:
    """Return `get_printed_person` for the member's last signature of the letter that was not voided."""
    rows = _query_newest_first(session, letter_id, member_id)
    voided = {row.act["voided"]["id"] for row in rows if "voided" in row.act}
    return next((get_printed_person(row.act) for row in rows if row.consents and row.id not in voided), {})
