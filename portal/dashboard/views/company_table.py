"""The table of companies on a letter's Status page."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime

from flask import url_for
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage
from portal.dashboard import company_table, filters, progress
from portal.dashboard.last_contact import LastContact
from portal.dashboard.progress import BoardRow, CampaignStatus
from portal.drafting import service as drafting
from portal.signoffs import service as signoffs
from portal.signoffs.requests import overview
from portal.signoffs.schedule.confirmation import find_unsigned_lists
from portal.web.components.table_view import TableListing, get_table_listing
from portal.works import service as works


@dataclass(frozen=True)
class CompanyRow:
    """A company's row. ``signoff`` is its answer if that counts or will count."""

    line: BoardRow
    contact: LastContact
    answer: tuple[LazyMessage, str]
    """The label and tone of the answer."""
    signoff: signoffs.SignoffView | None
    added_at: datetime | None
    submission: works.SubmissionView | None
    has_unsigned_list: bool


@dataclass(frozen=True)
class CompanyTable:
    """What the ``company_table`` macro renders. ``is_open`` means that its round accepts answers."""

    status: CampaignStatus
    listing: TableListing
    rows: tuple[CompanyRow, ...]
    is_open: bool
    export_url: str


def load_company_table(
    act: Actor, campaign_id: str, letter_id: str | None, round_id: str | None
) -> CompanyTable:
    """Return the page of the table that the request's query parameters select."""
    status = db.read(get_table_status, act, campaign_id, letter_id, round_id)
    listing = get_table_listing(filters.build_table_spec(status))
    if round_id:  # The request may be a failed POST, whose URL the table's links cannot use.
        listing = replace(listing, endpoint="signoffs.show", url_values={"round_id": round_id})
    listing, rows = db.read(_load_rows, act, status, replace(listing, anchor="companies"))
    arguments: Mapping[str, str | None] = {
        "letter": letter_id,
        "round": round_id,
        "sort": listing.wanted.sort,
        **dict(listing.filters),
    }
    export_url = url_for("desk.export", campaign_id=campaign_id, **arguments)  # type: ignore[arg-type]  # none of them is an option of url_for
    return CompanyTable(
        status, listing, rows, bool(status.round and status.round.takes_acts(act.at)), export_url
    )


def get_table_status(
    session: Session, act: Actor, campaign_id: str, letter_id: str | None, round_id: str | None
) -> CampaignStatus:
    """Return the status of a letter in a round or, without one, as a draft.

    Raises `NotFound` unless the round belongs to the letter, and the letter to the campaign.
    """
    campaign = campaigns.get_campaign(session, act, campaign_id)
    letter = drafting.get_letter(session, act, letter_id=letter_id) if letter_id else None
    round_ = signoffs.get_round(session, act, round_id=round_id) if round_id else None
    if (letter and letter.campaign_id != campaign_id) or (round_ and round_.letter_id != letter_id):
        raise NotFound
    return replace(progress.get_letter_status(session, act, campaign, letter, round_), round=round_)


def _load_rows(
    session: Session, act: Actor, status: CampaignStatus, listing: TableListing
) -> tuple[TableListing, tuple[CompanyRow, ...]]:
    spec, wanted, loaded = listing.spec, listing.wanted, None
    if wanted.sort == spec.sort and not (wanted.filtered or wanted.descending):
        loaded = company_table.load_default_page(session, act, status, page=wanted.page, size=spec.size)
    if loaded is None:
        board, all_contacts = company_table.load_all_companies(session, act, status)
        loaded = filters.select_board_page(spec, wanted, board, all_contacts), all_contacts
    page, contacts = loaded
    ids, round_ = tuple(line.member_id for line in page.rows), status.round
    answered = tuple(line.member_id for line in page.rows if line.answered_at)
    answers = overview.get_answers(session, round_.id, answered) if round_ else {}
    added = overview.get_late_additions(session, round_.id) if round_ else {}
    submissions = works.get_latest_submissions_for(session, status.campaign.id, ids)
    unsigned = {}
    if round_ and round_.leads_to_letter and round_.frozen_at is None:
        unsigned = find_unsigned_lists(session, round_, answers.values(), submissions)
    return listing.of(page), tuple(
        CompanyRow(
            line,
            contacts[member_id],
            filters.ANSWER_LABELS[filters.get_answer(line, contacts[member_id])],
            answers.get(member_id),
            added.get(member_id),
            submissions.get(member_id),
            member_id in unsigned,
        )
        for member_id, line in zip(ids, page.rows, strict=True)
    )
