"""Derive claims from submissions and decisions, for a whole campaign or for one member.

The database finds the rows that share a match key, and `find_shared_works` decides which are the same work.
Private to this package.

Matching is transitive, so the query is recursive.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.campaigns.choices import load_choices
from portal.campaigns.participation import joined_condition
from portal.works.claim_rules import resolve_claim
from portal.works.claims import decisions
from portal.works.claims.decisions import ClaimHistory
from portal.works.claims.restrictions import REMOVED, ScheduleBasis
from portal.works.dto import WorkClaim
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.matching.keys import ListedWork, SharedWork, build_match_keys, find_shared_works
from portal.works.models import ListState, Submission, SubmittedWork, WorkKey, WorksList
from portal.works.repository import STORED_COLUMNS, raw_work_columns, works_from_raw_rows
from portal.works.submissions.service import key_hash


@dataclass(frozen=True)
class DerivedClaims:
    """Shared works, a claim for each, and the decisions on them (``decided``).

    ``submission_ids`` holds, by member ID, the submissions that the claims were derived for.
    """

    submission_ids: Mapping[str, str]
    shared: tuple[SharedWork, ...]
    claims: tuple[WorkClaim, ...]
    decided: ClaimHistory


# --- Current submissions ---


def get_current_submission_ids(session: Session, campaign_id: str) -> dict[str, str]:
    """Map each participating member to its latest submission's ID, unless its list was returned."""
    return dict(sorted((row.member_id, row.id) for row in _current_submissions_query(session, campaign_id)))


def _select_current(campaign_id: str, *conditions: sa.ColumnElement[bool]) -> sa.Select[str, str]:
    later = aliased(Submission)
    return sa.select(Submission.member_id, Submission.id).where(
        Submission.campaign_id == campaign_id,
        *conditions,
        ~sa.exists().where(
            later.campaign_id == Submission.campaign_id,
            later.member_id == Submission.member_id,
            later.number > Submission.number,
        ),
        # An entry that was merged into another still has submissions, but no list.
        sa.exists().where(
            WorksList.campaign_id == Submission.campaign_id,
            WorksList.member_id == Submission.member_id,
            (WorksList.state == ListState.submitted) | (WorksList.state == ListState.accepted),
        ),
        joined_condition(Submission.campaign_id, Submission.member_id),
    )


@db.prepared_query
def _current_submissions_query(campaign_id: str) -> sa.Executable:
    return _select_current(campaign_id)


# --- A whole campaign ---


def derive_claims(
    session: Session, campaign_id: str, submission_ids: Mapping[str, str], basis: ScheduleBasis | None = None
) -> DerivedClaims:
    """Derive the claims among these submissions (by member ID), as of *basis* or as of now."""
    restrictions = basis.restrictions if basis else {}
    shared = _match_rows(
        [
            row
            for row in _shared_rows_query(session, tuple(submission_ids.values()))
            if REMOVED not in restrictions.get(row.submission_id, {}).get(row.number, ())
        ]
    )
    history = decisions.load_claim_history(session, campaign_id, basis.decision_ids if basis else None)
    claims = _build_claims(shared, _build_fingerprints(shared), history)
    if basis and not basis.keeps_title_matches:
        claims = tuple(replace(claim, title_only_ids=frozenset()) for claim in claims)
    return DerivedClaims(submission_ids, shared, claims, history)


def derive_current_claims(session: Session, campaign_id: str) -> DerivedClaims:
    """Derive the claims among the campaign's current submissions."""
    return derive_claims(session, campaign_id, get_current_submission_ids(session, campaign_id))


def select_overlapping_submissions(campaign_id: str) -> sa.Select[str, str]:
    """Select the member and ID of the current submissions that have a shared key. No others have claims."""
    return _select_current(campaign_id, sa.exists().where(WorkKey.submission_id == Submission.id))


def may_have_claims(session: Session, campaign_id: str, member_id: str) -> bool:
    """Return False if none of the member's submissions in the campaign has a shared key."""
    return bool(_query_overlapping(session, campaign_id, member_id))


@db.batched_query("campaign_id")
def _query_overlapping(member_id: str) -> sa.Select[str]:
    has_shared_key = sa.exists().where(WorkKey.submission_id == Submission.id)
    return sa.select(Submission.campaign_id).where(Submission.member_id == member_id, has_shared_key)


@db.prepared_query
def _shared_rows_query(submission_ids: tuple[str, ...]) -> sa.Executable:
    in_submissions = WorkKey.submission_id.in_(submission_ids)
    shared_keys = (
        sa.select(WorkKey.key)
        .where(in_submissions)
        .group_by(WorkKey.key)
        .having(sa.func.count(sa.distinct(WorkKey.submission_id)) > 1)
    )
    positions = sa.select(WorkKey.submission_id, WorkKey.number).where(
        in_submissions, WorkKey.key.in_(shared_keys)
    )
    return _select_rows(positions.distinct().subquery())


# --- One member ---


def derive_member_claims(
    session: Session,
    campaign_id: str,
    member_id: str,
    submission_id: str | None = None,
    *,
    only_public: bool = False,
) -> DerivedClaims:
    """Derive one member's claims, at a cost that depends only on the works linked to its own.

    The claims that involve the member equal those of `derive_current_claims`. The result may include some
    other claims. *submission_id* replaces the member's current submission.

    With *only_public*, the other members' entries are ignored unless they are public.
    """
    if submission_id is None:
        rows = _rows_linked_to_member_query(session, campaign_id, member_id)
    else:
        rows = _rows_linked_to_submission_query(session, campaign_id, member_id, submission_id)
    if only_public:
        public_ids = filter_public_members(
            session, campaign_id, {row.member_id for row in rows} - {member_id}
        )
        rows = [
            row
            for row in rows
            if row.member_id == member_id
            or (row.member_id in public_ids and row.consent == WorkListing.public)
        ]
    shared = _match_rows(rows)
    fingerprints = _build_fingerprints(shared)
    keys = chain((key_hash(work.key) for work in shared), *fingerprints)
    submission_ids = {row.member_id: row.submission_id for row in rows}
    history = decisions.load_member_history(session, campaign_id, member_id, submission_ids, keys)
    if member_id not in submission_ids and history.given_up.get(member_id):
        # The list shares nothing now, but may still contain works that the member has disclaimed.
        if submission_id is not None:
            submission_ids[member_id] = submission_id
        else:
            submission_ids.update(_current_submission_query(session, campaign_id, member_id))
    return DerivedClaims(submission_ids, shared, _build_claims(shared, fingerprints, history), history)


def filter_public_members(session: Session, campaign_id: str, member_ids: set[str]) -> set[str]:
    """Return those that chose to be named and listed publicly. One that has not signed may yet withhold."""
    choices = load_choices(session, campaign_id, member_ids) if member_ids else {}
    return {
        key for key, choice in choices.items() if choice.get("naming") == choice.get("listing") == "public"
    }


def _select_current_of(campaign_id: str, member_id: str) -> sa.Select[str, str]:
    return _select_current(campaign_id, Submission.member_id == member_id)


_current_submission_query = db.prepared_query(_select_current_of)


@db.prepared_query
def _rows_linked_to_member_query(campaign_id: str, member_id: str) -> sa.Executable:
    current = _select_current_of(campaign_id, member_id).with_only_columns(Submission.id)
    return _select_linked_rows(campaign_id, member_id, current.scalar_subquery())


@db.prepared_query
def _rows_linked_to_submission_query(campaign_id: str, member_id: str, submission_id: str) -> sa.Executable:
    return _select_linked_rows(campaign_id, member_id, submission_id)


def _select_linked_rows(campaign_id: str, member_id: str, submission_id: Any) -> sa.Executable:
    """Select a submission's rows that have a shared key, and the other members' current rows linked to them.

    Matching is transitive, so this follows keys from row to row until it finds no more.
    """
    own_rows = sa.select(WorkKey.submission_id, WorkKey.number).where(WorkKey.submission_id == submission_id)
    linked = own_rows.cte("linked", recursive=True)
    source, target = aliased(WorkKey), aliased(WorkKey)
    is_current = _select_current(
        campaign_id, Submission.id == target.submission_id, Submission.member_id != member_id
    )
    step = (
        sa.select(target.submission_id, target.number)
        .select_from(linked)
        .join(source, (source.submission_id == linked.c.submission_id) & (source.number == linked.c.number))
        .join(target, (target.key == source.key) & (target.submission_id != source.submission_id))
        .where(is_current.exists())
    )
    return _select_rows(linked.union(step))


# --- Matching ---


def _select_rows(positions: sa.FromClause) -> sa.Executable:
    """Select the works at *positions*, each with its member and its stored keys, separated by spaces."""
    keys = sa.select(sa.func.aggregate_strings(sa.cast(WorkKey.key, sa.Text), " ")).where(
        WorkKey.submission_id == SubmittedWork.submission_id, WorkKey.number == SubmittedWork.number
    )
    member_id = sa.select(Submission.member_id).where(Submission.id == SubmittedWork.submission_id)
    return sa.select(
        *raw_work_columns(SubmittedWork),
        SubmittedWork.submission_id,
        SubmittedWork.number,
        member_id.scalar_subquery().label("member_id"),
        keys.scalar_subquery().label("match_keys"),
    ).join_from(
        positions,
        SubmittedWork,
        (SubmittedWork.submission_id == positions.c.submission_id)
        & (SubmittedWork.number == positions.c.number),
        isouter=True,  # Every position has a work, but with an inner join SQLite may scan all works.
    )


def _match_rows(rows: Iterable[Any]) -> tuple[SharedWork, ...]:
    """Return the shared works among rows from `_select_rows`."""
    ordered = sorted(rows, key=lambda row: (row.submission_id, row.number))
    keys_by_member: dict[str, set[int]] = defaultdict(set)
    for row in ordered:
        keys_by_member[row.member_id].update(map(int, row.match_keys.split()))
    if len(keys_by_member) < 2:
        return ()
    works = works_from_raw_rows(row[: len(STORED_COLUMNS)] for row in ordered)
    return find_shared_works(
        (
            ListedWork(row.member_id, row.number, work, keys)
            for row, work, keys in zip(ordered, works, build_match_keys(works), strict=True)
        ),
        keys_by_member,
    )


def _build_fingerprints(shared: Sequence[SharedWork]) -> list[list[str]]:
    """Return the fingerprints of each shared work's rows."""
    return [
        [decisions.build_fingerprint(entry.keys, entry.row.code) for entry in work.rows] for work in shared
    ]


def _build_claims(
    shared: Sequence[SharedWork], fingerprints: Sequence[Sequence[str]], history: ClaimHistory
) -> tuple[WorkClaim, ...]:
    return tuple(_build_claim(work, keys, history) for work, keys in zip(shared, fingerprints, strict=True))


def _build_claim(shared: SharedWork, fingerprints: Sequence[str], history: ClaimHistory) -> WorkClaim:
    work_keys = history.names(shared)
    rows: dict[str, WorkRow] = {}
    found_by: dict[str, tuple[str, ...]] = {}
    for entry, fingerprint in zip(shared.rows, fingerprints, strict=True):
        rows.setdefault(entry.member_id, entry.row)
        found_by[entry.member_id] = (*found_by.get(entry.member_id, ()), fingerprint)
    answers = {
        member_id: history.answer(member_id, (*work_keys, *keys), keys)
        for member_id, keys in found_by.items()
    }
    ruling, reason = history.ruling({*work_keys, *fingerprints}, fingerprints)
    resolution = resolve_claim(answers, ruling, is_doubtful=shared.is_doubtful)
    claim = WorkClaim(
        key=work_keys[0],
        rows=rows,
        found_by=found_by,
        answers=answers,
        finding=resolution,
        reason=reason if resolution.ruled else None,
        is_doubtful=shared.is_doubtful,
        asked_ids=frozenset(
            member_id
            for member_id, keys in found_by.items()
            if any((member_id, key) in history.asked for key in keys)
        ),
        ruling=ruling,
    )
    # A matching title is a guess. Only the member itself or staff can confirm it, never another member.
    confirmed = {key for key, answer in answers.items() if answer and not answer.is_different}
    if ruling is not None and ruling.owners:
        confirmed |= ruling.among - ruling.separate
    return replace(claim, title_only_ids=claim.claimant_ids - confirmed - _find_identified_members(shared))


def _find_identified_members(shared: SharedWork) -> set[str]:
    """Return the IDs of the members whose rows share an identifier or URL with another member's."""
    prefixes = ("id:", "at:")
    if not shared.key.startswith(prefixes):  # A work is named after its most reliable link.
        return set()
    held = {(entry.member_id, key) for entry in shared.rows for key in entry.keys if key.startswith(prefixes)}
    holders = Counter(key for _, key in held)
    return {member_id for member_id, key in held if holders[key] > 1}
