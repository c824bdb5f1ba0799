"""Read a round, its roll and its amendments. Nothing here checks access."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.errors import NotFound
from portal.core.i18n.messages import msg
from portal.drafting import service as drafting
from portal.signoffs.corrections.amendment_rules import AmendmentView, RecipientChange
from portal.signoffs.corrections.models import Amendment, Correction
from portal.signoffs.dto import CountersignatureView, CountersigningView, RollLine, RoundView
from portal.signoffs.models import (
    IS_MEMBER,
    SUPPORTER_KIND,
    Countersignature,
    Countersigning,
    CountersigningState,
    Reopening,
    RollEntry,
    Round,
    RoundState,
)
from portal.signoffs.quorum.rules import describe_quorum_rule, list_named_members


def get_round_row(session: Session, round_id: str) -> Round:
    """Return a round's row for reading only. Raises `NotFound`. Package-internal."""
    row = db.get_row(session, Round, round_id)
    if row is None:
        raise NotFound
    return row


def list_round_rows(session: Session, letter_id: str) -> Sequence[Round]:
    """Return the rows of a letter's rounds for reading only, newest first. Package-internal."""
    return _query_rounds(session, letter_id)


@db.batched_query("letter_id")
def _query_rounds() -> sa.Select[Round]:
    return sa.select(Round).order_by(Round.number.desc())


def build_round_view(
    session: Session, row: Round, *, reader: str | None = None, status: drafting.RevisionStatus | None = None
) -> RoundView:
    """Convert a `Round` row to its DTO. Package-internal.

    If *reader* (a member id) is given, the rule's description hides the names of other members.
    Pass the *status* of the row's revision if it was selected with the row.
    """
    status = status or drafting.load_revision_status(session, row.letter_id, row.revision_id)
    # Every amendment publishes a revision, so a round on the newest revision has none.
    amendments = list_amendments(session, row.id) if status.superseded else ()
    if amendments:
        status = drafting.load_revision_status(session, row.letter_id, amendments[-1].revision_id)
    revision = status.revision
    corrected = next((amendment.recipient for amendment in reversed(amendments) if amendment.recipient), None)
    mentioned = list_named_members(row.rule)
    names: dict[str, Mapping[str, str] | None] = {
        entry.member_id: entry.names for entry in _query_names(session, row.id, tuple(sorted(mentioned)))
    }
    if reader is not None:
        names = {
            member_id: member_names if member_id == reader else None
            for member_id, member_names in names.items()
        }
    return RoundView(
        id=row.id,
        letter_id=row.letter_id,
        campaign_id=status.campaign_id,
        number=row.number,
        revision_id=revision.id,
        revision_number=revision.number,
        revision_digest=revision.digest,
        opened_revision_id=row.revision_id,
        amendments=amendments,
        subject=revision.subject,
        rule=row.rule,
        rule_sentence=describe_quorum_rule(row.rule, names),
        rule_digest=row.rule_digest,
        consent_texts=row.consent_texts,
        consent_digest=row.consent_digest,
        roll_digest=row.extended_roll_digest or row.roll_digest,
        frame={**row.frame, "addressee": corrected.after} if corrected else row.frame,
        frame_digest=corrected.frames_after[0] if corrected else row.frame_digest,
        visibility=row.visibility,
        officers_needed=row.officers_needed,
        deadline=row.deadline,
        state=row.state,
        opened_at=row.opened_at,
        closed_at=row.closed_at,
        close_reason=row.close_reason,
        close_code=row.close_code,
        frozen_at=row.frozen_at,
        superseded=status.superseded,
        countersigning=get_countersigning(session, row),
        decision_due=row.deadline + timedelta(days=row.decision_days) if row.decision_days else None,
        is_paused=row.state is RoundState.open and row.paused_at is not None and not status.superseded,
        reopenings=row.reopenings,
        short_names=status.short_names,
    )


def list_reopenings(session: Session, view: RoundView) -> Sequence[Reopening]:
    """Return the round's reopenings for reading only, oldest first."""
    query = sa.select(Reopening).where(Reopening.round_id == view.id).order_by(Reopening.number)
    return session.scalars(query).all() if view.reopenings else ()


@db.batched_query("round_id")
def _query_names(member_ids: tuple[str, ...]) -> sa.Select[*tuple[Any, ...]]:
    query = sa.select(RollEntry.round_id, RollEntry.member_id, RollEntry.names)
    return query.where(RollEntry.member_id.in_(member_ids))


def get_countersigning(session: Session, row: Round) -> CountersigningView | None:
    """Return a round's countersigning state, or None unless the round is carried."""
    countersigning = db.get_row(session, Countersigning, row.id) if row.state is RoundState.carried else None
    if countersigning is None:
        return None
    signatures = db.list_related(session, Countersignature.round_id, row.id)
    return CountersigningView(
        state=countersigning.state,
        quorum_lost=countersigning.quorum_lost,
        reason=countersigning.reason,
        needed=row.officers_needed,
        signatures=tuple(
            CountersignatureView(
                id=signature.id,
                person_id=signature.person_id,
                names=signature.names,
                title=signature.title,
                at=signature.at,
                digest=signature.digest,
                signature=signature.signature,
            )
            for signature in signatures
        ),
        void_reference=countersigning.void_reference,
    )


@db.cached_query
def list_letter_rounds(session: Session, letter_id: str) -> tuple[RoundView, ...]:
    """Return the letter's rounds, newest first."""
    rows = _query_rounds(session, letter_id)
    db.prime_rows(session, Round, rows)
    views = tuple(build_round_view(session, row) for row in rows)
    for view in views:
        db.prime_query(session, list_amendments, view.id, result=view.amendments)
    return views


def find_carried_row(session: Session, letter_id: str) -> Round | None:
    """Return the letter's latest carried round that has not been returned to drafting, if any."""
    return session.scalars(
        sa.select(Round)
        .join(Countersigning, Countersigning.round_id == Round.id)
        .where(
            Round.letter_id == letter_id,
            Round.state == RoundState.carried,
            Countersigning.state != CountersigningState.refused,
        )
        .order_by(Round.number.desc())
        .limit(1)
    ).first()


def find_carried_round(session: Session, letter_id: str) -> RoundView | None:
    """Return the letter's carried round, unless it was returned to drafting or superseded before issuance."""
    row = find_carried_row(session, letter_id)
    if row is None:
        return None
    view = build_round_view(session, row)
    return None if view.superseded and view.frozen_at is None else view


@db.cached_query
def list_amendments(session: Session, round_id: str) -> tuple[AmendmentView, ...]:
    """Return the round's confirmed corrections, oldest first."""
    return tuple(
        AmendmentView(
            id=row.id,
            number=row.number,
            before_id=row.before_id,
            before_digest=row.before_digest,
            revision_id=row.revision_id,
            digest=row.revision_digest,
            reason=row.reason,
            at=row.at,
            object_until=row.object_until,
            recipient=_read_recipient_change(row.act),
        )
        for row in _query_amendments(session, round_id)
    )


@db.batched_query("round_id")
def _query_amendments() -> sa.Select[Amendment, str]:
    query = sa.select(Amendment, Correction.reason).join(Correction, Correction.id == Amendment.correction_id)
    return query.order_by(Amendment.number)


def get_revision_by_digest(
    session: Session, letter_id: str, digest: str, number: int | None = None
) -> drafting.RevisionSummary:
    """Return the letter's revision with this digest: *number*, or else the newest. Raises `NotFound`.

    Correcting only the recipient adds a revision with the same digest.
    """
    revisions = drafting.load_letter(session, letter_id).revisions
    for revision in sorted(revisions, key=lambda one: one.number != number):
        if revision.digest == digest:
            return revision
    raise NotFound


@db.cached_query
def get_roll(session: Session, round_id: str, *, supporters: bool = False) -> tuple[RollLine, ...]:
    """Return the frozen roll's members, or its *supporters* instead, ordered by member id."""
    return tuple(to_roll_line(row) for row in _query_roll(session, round_id, supporters))


@db.prepared_query
def _query_roll(round_id: str, supporters: bool) -> sa.Select[RollEntry]:
    query = sa.select(RollEntry).where(RollEntry.round_id == round_id)
    return query.where((RollEntry.kind == SUPPORTER_KIND) == supporters).order_by(RollEntry.member_id)


def get_roll_line(session: Session, round_id: str, member_id: str) -> RollLine:
    """Return a member's or a supporter's line of the roll. Raises `NotFound`."""
    row = db.get_row(session, RollEntry, round_id, member_id)
    if row is None:
        raise NotFound(msg("This company was not asked to sign this letter."))
    return to_roll_line(row)


def list_roll_member_ids(session: Session, round_id: str) -> Sequence[str]:
    """Return the ids of the members on the roll, without the supporters."""
    query = sa.select(RollEntry.member_id).where(RollEntry.round_id == round_id, IS_MEMBER)
    return session.scalars(query).all()


def get_member_round_ids(session: Session, member_id: str) -> frozenset[str]:
    """Return the ids of the rounds whose roll includes the member."""
    query = sa.select(RollEntry.round_id).where(RollEntry.member_id == member_id)
    return frozenset(session.scalars(query))


def list_unissued_rounds(session: Session, member_id: str | None) -> list[RoundView]:
    """Return the rounds whose letter can still be issued: those that ask *member_id*, or all for None."""
    query = sa.select(Round).where(
        Round.state.in_((RoundState.open, RoundState.carried)), Round.frozen_at.is_(None)
    )
    if member_id is not None:
        query = query.join(RollEntry, RollEntry.round_id == Round.id).where(RollEntry.member_id == member_id)
    views = [build_round_view(session, row) for row in session.scalars(query).all()]
    return [view for view in views if view.leads_to_letter]


def to_roll_line(row: RollEntry | RollLine) -> RollLine:
    """Convert a `RollEntry` row to its DTO. Package-internal."""
    return RollLine(
        member_id=row.member_id,
        kind=row.kind,
        names=row.names,
        language=row.language,
        reading=row.reading,
        category=row.category,
        country=row.country,
        weight=row.weight,
        submission_id=row.submission_id,
        submission_digest=row.submission_digest,
        works=row.works,
        added_at=row.added_at,
        legal_name=row.legal_name,
        location=row.location,
    )


def _read_recipient_change(amendment: Mapping[str, Any]) -> RecipientChange | None:
    return RecipientChange(**amendment["recipient"]) if "recipient" in amendment else None
