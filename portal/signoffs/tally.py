"""From rows to what they mean: the roll, the standing sign-offs, the verdict. Reads only."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from datetime import UTC, datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.core.errors import NotFound
from portal.drafting import service as drafting
from portal.signoffs import amendment_rules, consents
from portal.signoffs.amendment_rules import AmendmentView, Answer, AnswerValidity, bearing
from portal.signoffs.dto import (
    CountersignatureView,
    CountersigningView,
    ReservationView,
    RollLine,
    RoundView,
    SignoffView,
)
from portal.signoffs.models import (
    Amendment,
    Correction,
    Countersignature,
    Countersigning,
    CountersigningState,
    Decision,
    Objection,
    Reservation,
    RollEntry,
    Round,
    RoundState,
    Signoff,
)
from portal.signoffs.quorum.evaluation import (
    Tally,
    Verdict,
    VoteChoice,
    Voter,
    evaluate,
    named_members,
    rule_sentence,
)

_EVER: Final = datetime.min.replace(tzinfo=UTC)


@db.prepared
def _roll(round_id: str) -> sa.Select[RollEntry]:
    return sa.select(RollEntry).where(RollEntry.round_id == round_id).order_by(RollEntry.member_id)


@db.prepared
def _amendments(round_id: str) -> sa.Executable:
    query = sa.select(Amendment, Correction.reason).join(Correction, Correction.id == Amendment.correction_id)
    return query.where(Amendment.round_id == round_id).order_by(Amendment.number)


@db.prepared
def _acts(round_id: str) -> sa.Select[Signoff]:
    return (
        sa.select(Signoff).where(Signoff.round_id == round_id).order_by(Signoff.member_id, Signoff.sequence)
    )


@db.prepared
def _acts_of(round_id: str, member_id: str) -> sa.Select[Signoff]:
    query = sa.select(Signoff).where(Signoff.round_id == round_id, Signoff.member_id == member_id)
    return query.order_by(Signoff.sequence)


@db.prepared
def _latest_acts(round_id: str) -> sa.Select[Signoff]:
    """One look into the index for each line of the roll, also while the planner takes the table for empty."""
    own = aliased(Signoff)
    acts = sa.select(own.id).where(own.round_id == RollEntry.round_id, own.member_id == RollEntry.member_id)
    latest = acts.order_by(own.sequence.desc()).limit(1).correlate(RollEntry).scalar_subquery()
    query = sa.select(Signoff).join_from(RollEntry, Signoff, Signoff.id == latest)
    return query.where(RollEntry.round_id == round_id).order_by(RollEntry.member_id)


@db.prepared
def _rounds(letter_id: str) -> sa.Select[Round]:
    return sa.select(Round).where(Round.letter_id == letter_id).order_by(Round.number.desc())


def round_row(session: Session, round_id: str) -> Round:
    """The round's row, to be read only (for this room). Raises `NotFound`."""
    row = db.row(session, Round, round_id)
    if row is None:
        raise NotFound
    return row


@db.cached_query
def roll(session: Session, round_id: str) -> tuple[RollLine, ...]:
    """The frozen roll, by member id."""
    return tuple(roll_line(row) for row in _roll(session, round_id))


def rounds_on_roll(session: Session, member_id: str) -> frozenset[str]:
    """The ids of the rounds that have the member on their roll."""
    query = sa.select(RollEntry.round_id).where(RollEntry.member_id == member_id)
    return frozenset(session.scalars(query))


def roll_line(row: RollEntry) -> RollLine:
    """The frozen value of a roll's row (for this room)."""
    return RollLine(
        row.member_id,
        row.kind,
        row.names,
        row.language,
        row.reading,
        row.category,
        row.country,
        row.weight,
        row.submission_id,
        row.submission_digest,
        row.works,
    )


@db.cached_query
def history(session: Session, round_id: str, member_id: str | None = None) -> tuple[SignoffView, ...]:
    """Every act of the round (of one member), in its order."""
    rows = _acts(session, round_id) if member_id is None else _acts_of(session, round_id, member_id)
    return signoff_views(session, rows)


def signoff_views(session: Session, rows: Iterable[Signoff]) -> tuple[SignoffView, ...]:
    """The frozen values of sign-offs, with their reservations (for this room)."""
    signoffs = list(rows)
    found: dict[str, ReservationView] = {}
    ids = [row.id for row in signoffs if row.decision is Decision.approve_with_reservation]
    for start in range(0, len(ids), 500):
        query = sa.select(Reservation).where(Reservation.signoff_id.in_(ids[start : start + 500]))
        found.update((row.signoff_id, reservation_view(row)) for row in session.scalars(query))
    return tuple(
        SignoffView(
            row.id,
            row.round_id,
            row.member_id,
            row.sequence,
            row.decision,
            consents.from_json(row.consents),
            found.get(row.id),
            row.submission_id,
            row.submission_digest,
            row.works,
            row.digest,
            row.at,
            row.act,
        )
        for row in signoffs
    )


def reservation_view(row: Reservation) -> ReservationView:
    """The frozen value of a reservation's row (for this room)."""
    return ReservationView(
        row.id, row.section_id, row.text, row.state, row.answer, row.answered_at, row.lifted_at
    )


@db.cached_query
def amendments(session: Session, round_id: str) -> tuple[AmendmentView, ...]:
    """The editorial corrections that joined the round, oldest first."""
    return tuple(
        AmendmentView(
            row.id,
            row.number,
            row.before_id,
            row.before_digest,
            row.revision_id,
            row.revision_digest,
            row.reason,
            row.at,
            row.object_until,
        )
        for row in _amendments(session, round_id)
    )


def turned(session: Session, round_id: str, at: datetime) -> datetime:
    """The last moment up to *at* when time alone could change the count: counted then, all is as at *at*.

    So a count can be asked for `db.cached_query`, although no two requests have the same time.
    """
    turns = (turn for one in amendments(session, round_id) for turn in (one.at, one.object_until))
    return max((turn for turn in turns if turn <= at), default=_EVER)


def text_of(session: Session, letter_id: str, digest: str) -> drafting.RevisionSummary:
    """The revision of the letter with this digest, the newest where a text came back. Raises `NotFound`."""
    for one in drafting.letter_of(session, letter_id).revisions:
        if one.digest == digest:
            return one
    raise NotFound


@db.cached_query
def answers(session: Session, round_id: str) -> Mapping[str, SignoffView]:
    """Each member's latest act, unless that is a withdrawal; whether it counts, `bearings` says.

    What was counted when the letter got its number stays counted: a withdrawal since is no act of the vote.
    """
    rows = _latest_acts(session, round_id)
    acts = [_counted(session, round_id, one) for one in signoff_views(session, rows)]
    return {one.member_id: one for one in acts if one.voice is not None}


def _counted(session: Session, round_id: str, latest: SignoffView) -> SignoffView:
    """The latest act of the vote itself; after a withdrawal from the issued letter there is none."""
    return history(session, round_id, latest.member_id)[-2] if latest.after_number else latest


def withdrawn_since(session: Session, round_id: str) -> tuple[SignoffView, ...]:
    """The withdrawals since the letter got its number, oldest first (for other rooms)."""
    rows = session.scalars(
        sa.select(Signoff)
        .where(Signoff.round_id == round_id, Signoff.decision == Decision.withdraw)
        .order_by(Signoff.at, Signoff.id)
    )
    return tuple(one for one in signoff_views(session, rows) if one.after_number)


def signed(rule: Mapping[str, Any], stand: Mapping[str, SignoffView]) -> tuple[SignoffView, ...]:
    """Of the standing answers those that the letter is signed with, by member."""
    held = rule["reservations"] == "hold"
    return tuple(
        one
        for _, one in sorted(stand.items())
        if one.voice is VoteChoice.approve or (one.voice is VoteChoice.reserve and not held)
    )


def holds_without(session: Session, round_id: str, gone: Collection[str], at: datetime) -> bool:
    """Whether the quorum would be there if the members with these ids had not answered."""
    row = session.get_one(Round, round_id)
    stand = {
        member: one for member, one in current_signoffs(session, round_id, at).items() if member not in gone
    }
    votes = {member: one.voice for member, one in stand.items() if one.voice is not None}
    return evaluate(row.rule, voters(roll(session, round_id), stand), votes).reached


def bearings(
    session: Session, round_id: str, given: Mapping[str, SignoffView], at: datetime
) -> dict[str, AnswerValidity]:
    """How each of the answers stands at this time to the text as it was corrected.

    Of a round that is over it is said how they stood when it ended.
    """
    row = round_row(session, round_id)
    made = amendments(session, round_id)
    objected = _objections(session, round_id) if made else {}
    until = at if row.closed_at is None else row.closed_at
    return {member_id: bearing(_answer(one, objected), made, until) for member_id, one in given.items()}


def course(session: Session, round_id: str, at: datetime) -> tuple[tuple[datetime, int], ...]:
    """How many approvals counted from when on, until now or until the round ended; see `amended.course`."""
    return _course(session, round_id, turned(session, round_id, at))


@db.cached_query
def _course(session: Session, round_id: str, at: datetime) -> tuple[tuple[datetime, int], ...]:
    row = round_row(session, round_id)
    made = amendments(session, round_id)
    objected = _objections(session, round_id) if made else {}
    acts = (
        (one.at, one.member_id, _answer(one, objected) if one.approves else None)
        for one in history(session, round_id)
        if not one.after_number
    )
    return amendment_rules.course(acts, made, row.closed_at or at)


def _objections(session: Session, round_id: str) -> Mapping[str, set[str]]:
    """The ids of the amendments to which each member objected."""
    found: dict[str, set[str]] = defaultdict(set)
    query = sa.select(Objection.member_id, Objection.amendment_id).where(Objection.round_id == round_id)
    for member_id, amendment_id in session.execute(query).tuples():
        found[member_id].add(amendment_id)
    return found


def _answer(one: SignoffView, objected: Mapping[str, set[str]]) -> Answer:
    allowed = None if one.consents is None else one.consents.corrections
    return Answer(one.text, allowed, objected.get(one.member_id, ()))


def current_signoffs(session: Session, round_id: str, at: datetime) -> Mapping[str, SignoffView]:
    """The standing sign-off of each member at this time: its latest act, if that counts for the text."""
    if not amendments(session, round_id):
        return answers(session, round_id)
    return _bearing(session, round_id, turned(session, round_id, at), AnswerValidity.counts)


def standing_of(session: Session, round_id: str, member_id: str, at: datetime) -> Mapping[str, SignoffView]:
    """What `current_signoffs` says of one member, without reading the others' answers."""
    latest = [_counted(session, round_id, one) for one in history(session, round_id, member_id)[-1:]]
    given = {one.member_id: one for one in latest if one.voice is not None}
    return given if bearings(session, round_id, given, at).get(member_id) is AnswerValidity.counts else {}


def waiting(session: Session, round_id: str, at: datetime) -> Mapping[str, SignoffView]:
    """The approvals, by member, that count for the corrected text once the time to object is over."""
    if not amendments(session, round_id):
        return {}
    return _bearing(session, round_id, turned(session, round_id, at), AnswerValidity.waits)


@db.cached_query
def _bearing(
    session: Session, round_id: str, at: datetime, wanted: AnswerValidity
) -> Mapping[str, SignoffView]:
    given = answers(session, round_id)
    how = bearings(session, round_id, given, at)
    return {member_id: one for member_id, one in given.items() if how[member_id] is wanted}


def voters(lines: Iterable[RollLine], stand: Mapping[str, SignoffView]) -> tuple[Voter, ...]:
    """The roll as the quorum rule sees it; a member's works are those it signed with."""
    return tuple(
        Voter(
            line.member_id,
            line.category,
            line.weight,
            stand[line.member_id].works if line.member_id in stand else line.works,
            line.names,
        )
        for line in lines
    )


def verdict(session: Session, round_id: str, at: datetime) -> Verdict:
    """The round counted at this time. Who decides on it holds the lock on the round's row."""
    return _verdict(session, round_id, turned(session, round_id, at))


@db.cached_query
def _verdict(session: Session, round_id: str, at: datetime) -> Verdict:
    row = round_row(session, round_id)
    stand = current_signoffs(session, round_id, at)
    votes = {member: one.voice for member, one in stand.items() if one.voice is not None}
    return evaluate(row.rule, voters(roll(session, round_id), stand), votes)


def prospects(session: Session, round_id: str, at: datetime) -> tuple[Verdict, Verdict]:
    """The round counted at this time, and as it would stand if everybody who has not answered approved.

    In the second, reservations are lifted too; whoever declined or abstained is taken at his word.
    """
    row = round_row(session, round_id)
    stand, lines = current_signoffs(session, round_id, at), roll(session, round_id)
    votes = {member: one.voice for member, one in stand.items() if one.voice is not None}
    settled = {member: voice for member, voice in votes.items() if voice is not VoteChoice.reserve}
    best = {line.member_id: settled.get(line.member_id, VoteChoice.approve) for line in lines}
    entitled = voters(lines, stand)
    return evaluate(row.rule, entitled, votes), evaluate(row.rule, entitled, best)


def tally(session: Session, round_id: str, at: datetime) -> Tally:
    """How many stand how at this time."""
    return verdict(session, round_id, at).tally


def round_view(session: Session, row: Round, *, reader: str | None = None) -> RoundView:
    """The frozen value of a round's row (for this room).

    With *reader* (a member's id) the rule names no other member: who must approve is not theirs to know.
    """
    made = amendments(session, row.id)
    text = drafting.published(session, row.letter_id, made[-1].revision_id if made else row.revision_id)
    revision = text.revision
    mentioned = named_members(row.rule)
    names: dict[str, Mapping[str, str] | None] = dict(
        session.execute(
            sa.select(RollEntry.member_id, RollEntry.names).where(
                RollEntry.round_id == row.id, RollEntry.member_id.in_(mentioned)
            )
        )
        .tuples()
        .all()
        if mentioned
        else ()
    )
    if reader is not None:
        names = {member_id: known if member_id == reader else None for member_id, known in names.items()}
    return RoundView(
        id=row.id,
        letter_id=row.letter_id,
        campaign_id=text.campaign_id,
        number=row.number,
        revision_id=revision.id,
        revision_number=revision.number,
        revision_digest=revision.digest,
        opened_revision_id=row.revision_id,
        amendments=made,
        subject=revision.subject,
        rule=row.rule,
        rule_sentence=rule_sentence(row.rule, names),
        rule_digest=row.rule_digest,
        consent_texts=row.consent_texts,
        consent_digest=row.consent_digest,
        roll_digest=row.roll_digest,
        frame=row.frame,
        frame_digest=row.frame_digest,
        visibility=row.visibility,
        officers_needed=row.officers_needed,
        deadline=row.deadline,
        state=row.state,
        opened_at=row.opened_at,
        closed_at=row.closed_at,
        close_reason=row.close_reason,
        close_code=row.close_code,
        frozen_at=row.frozen_at,
        superseded=text.superseded,
        countersigning=countersigning(session, row),
    )


def countersigning(session: Session, row: Round) -> CountersigningView | None:
    """The officers' part of a round; None before it is carried."""
    part = None if row.state is RoundState.open else session.get(Countersigning, row.id)
    if part is None:
        return None
    signatures = session.scalars(
        sa.select(Countersignature).where(Countersignature.round_id == row.id).order_by(Countersignature.id)
    )
    return CountersigningView(
        part.state,
        part.quorum_lost,
        part.reason,
        row.officers_needed,
        tuple(
            CountersignatureView(one.id, one.person_id, one.names, one.title, one.at, one.digest)
            for one in signatures
        ),
    )


@db.cached_query
def rounds_of(session: Session, letter_id: str, *, reader: str | None = None) -> tuple[RoundView, ...]:
    """The letter's rounds, newest first; for *reader* see `round_view`."""
    return tuple(round_view(session, row, reader=reader) for row in _rounds(session, letter_id))


def carried_row(session: Session, letter_id: str) -> Round | None:
    """The carried round the letter can be issued from: the officers have not refused it."""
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


def carried_round(session: Session, letter_id: str) -> RoundView | None:
    """The carried round of the letter that stands: not refused, its quorum not lost, its text the latest."""
    row = carried_row(session, letter_id)
    if row is None:
        return None
    view = round_view(session, row)
    return None if view.superseded and view.frozen_at is None else view
