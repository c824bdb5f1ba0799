"""Carry a company's restrictions on individual works over to new rows. Callers check access."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.i18n.messages import msg_plural
from portal.lib.spreadsheets.notices import Notice
from portal.members.member_merge import list_company_ids
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkListing
from portal.works.formats.spreadsheet import ReadResult
from portal.works.lists.dropped_restrictions import RESTRICTIONS
from portal.works.matching.diff import match_list_versions
from portal.works.matching.titles import title_keys
from portal.works.models import DraftWork, DroppedRestriction, WorksList
from portal.works.repository import load_draft_works


def inherit_listings(
    session: Session, campaign_id: str, member_id: str, rows: WorkColumns
) -> list[WorkListing | None]:
    """Return each row's listing or, if it has none, the restriction that its work last had.

    Works are matched more leniently than for an update, because a missed match would publish a title.
    """
    consents = list(rows.fields["consent"])
    pending = {index for index, consent in enumerate(consents) if consent is None}
    for list_id in _list_sources(session, campaign_id, member_id):
        if not pending:
            break
        listed = _match_restrictions(load_draft_works(session, list_id)[1], rows)
        for index, restriction in chain(listed, _match_dropped(session, list_id, rows)):
            if index in pending:
                pending.remove(index)
                consents[index] = restriction
    return consents


def carry_restrictions(session: Session, campaign_id: str, member_id: str, result: ReadResult) -> ReadResult:
    """Give each row without a listing the restriction that its work last had, and add a notice."""
    rows = result.rows
    consents = inherit_listings(session, campaign_id, member_id, rows)
    count = sum(new != old for new, old in zip(consents, rows.fields["consent"], strict=True))
    if not count:
        return result
    message = msg_plural(
        "%(n)s work keeps the restricted listing of a matching work in an earlier list. "
        "To lift it, enter “Public” in the file’s “Listing” column.",
        "%(n)s works keep the restricted listing of matching works in an earlier list. "
        "To lift it, enter “Public” in the file’s “Listing” column.",
        count,
    )
    report = replace(result.report, notices=(*result.report.notices, Notice("earlier-restrictions", message)))
    return replace(result, rows=WorkColumns({**rows.fields, "consent": consents}), report=report)


@db.prepared_query
def _select_lists(campaign_id: str, member_ids: tuple[str, ...]) -> sa.Executable:
    restricts = sa.exists().where(DraftWork.list_id == WorksList.id, DraftWork.consent.in_(RESTRICTIONS))
    has_dropped = sa.exists().where(DroppedRestriction.list_id == WorksList.id)
    return (
        sa.select(WorksList.id, (restricts | has_dropped).label("restricts"))
        .where(WorksList.member_id.in_(member_ids))
        .order_by(WorksList.campaign_id != campaign_id, WorksList.changed_at.desc(), WorksList.id.desc())
    )


def _list_sources(session: Session, campaign_id: str, member_id: str) -> list[str]:
    """Return the company's lists, this campaign's and then the newest first, up to the last restriction."""
    sources = list(_select_lists(session, campaign_id, list_company_ids(session, member_id)))
    while sources and not sources[-1].restricts:
        sources.pop()
    return [source.id for source in sources]


def _match_dropped(session: Session, list_id: str, rows: WorkColumns) -> Iterator[tuple[int, WorkListing]]:
    """Yield the index of each row whose title was restricted when it left the list, with that restriction."""
    query = sa.select(DroppedRestriction.title, DroppedRestriction.consent).filter_by(list_id=list_id)
    dropped = session.execute(query.order_by(DroppedRestriction.consent)).all()
    by_title = dict(zip(title_keys([row.title for row in dropped]), dropped, strict=True))
    for index, title in enumerate(title_keys(rows.fields["title"]) if dropped else ()):
        if title in by_title:
            yield index, WorkListing(by_title[title].consent)


def _match_restrictions(earlier: WorkColumns, rows: WorkColumns) -> Iterator[tuple[int, WorkListing | None]]:
    """Yield the index of each row that *earlier* has, with its restriction there, if any."""
    old_titles, titles = title_keys(earlier.fields["title"]), title_keys(rows.fields["title"])
    consents = earlier.fields["consent"]
    by_title: dict[str, WorkListing] = {
        title: restriction
        for restriction in RESTRICTIONS
        for title, consent in zip(old_titles, consents, strict=True)
        if consent == restriction
    }
    for index, match in enumerate(match_list_versions(earlier, rows)):
        title = titles[index]
        own = consents[match] if match is not None and consents[match] in RESTRICTIONS else None
        if match is not None and old_titles[match] == title:
            # A remake shares its title, so only the same type and date rule out a namesake's restriction.
            is_same = all(
                earlier.fields[name][match] == rows.fields[name][index] for name in ("kind", "published")
            )
            yield index, own if is_same else by_title.get(title)
        elif restriction := by_title.get(title, own):
            yield index, restriction
