"""Works that several members list: who has to say what about them; and the schedule of a letter.

Claims are derived from the latest submissions each time, never stored; only what was said and decided about
them is (`portal.works.claims.decisions`). A work that two claim and that is not settled stays out of the schedule.
A letter keeps the schedule that it was issued with: what is said later counts for later letters.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.works.claim_rules import NOT_OURS, Answer, find, seen_by
from portal.works.claims import decisions
from portal.works.claims.decisions import Decided, keys_in, known_by
from portal.works.dto import Claim, OwnClaim, ScheduleRow
from portal.works.fields.work import Listing, WorkRow
from portal.works.lists.service import locked_list
from portal.works.matching.keys import Listed, Shared, shared_works
from portal.works.models import ListState, Submission, SubmittedWork, WorkKey
from portal.works.repository import row_of
from portal.works.submissions.overlaps import numbers_of
from portal.works.submissions.service import key_hash, submission_rows, submissions, submissions_of

MOST_SHARES: Final = 5
"""How often a member may say its share of a title: whoever goes on trying finds out what the others said."""


# --- for staff ------------------------------------------------------------------------------------


def claims(session: Session, act: Actor, *, campaign_id: str) -> tuple[Claim, ...]:
    """Every work of the campaign that several members list, for staff; and what a member gave up."""
    require_permission(act, Permission.claim_read)
    if not act.is_staff:
        raise NotFound
    found = _now(session, campaign_id)
    alone = [_given_up(session, found, member_id) for member_id in sorted(found.decided.given_up)]
    return (*found.claims, *(one for some in alone for one in some))


def shared_claims(session: Session, campaign_id: str) -> tuple[Claim, ...]:
    """Every work that several members list, for this room. Access is the caller's."""
    return _now(session, campaign_id).claims


def settle(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    reason: str,
    keys: Iterable[str] | None = None,
    owners: Mapping[str, Collection[str]] | None = None,
    shown: Mapping[str, str] | None = None,
) -> int:
    """Staff decide, with a reason, whose the works of *keys* are (None: of all that are open). How many.

    *owners* are member ids by key, among those who claim the work; without them it belongs to all of these.
    *shown* is `Claim.digest` by key, as it was on the screen: `StaleDataError` if somebody said something else since.
    Raises `NotFound` for no campaign, and for a title that does not stand in two lists.
    """
    require_permission(act, Permission.claim_settle)
    campaigns.get(session, act, campaign_id)
    if not reason.strip():
        raise ValidationError([FieldError("reason", msg("Say on what basis; it is kept with the decision."))])
    found = {one.key: one for one in _now(session, campaign_id).claims}
    if keys is None:
        keys = [key for key, one in found.items() if not one.settled]
    new = []
    for key in dict.fromkeys(keys):
        claim = found.get(key)
        if claim is None:
            raise NotFound(msg("This title does not stand in two lists any more."))
        if shown is not None and shown.get(key) != claim.digest:
            raise StaleDataError(
                msg("Somebody has answered, or lists the title anew. Look at it again, then decide.")
            )
        chosen = claim.claiming if owners is None else frozenset(owners.get(key, ()))
        if not chosen or not chosen <= claim.claiming:
            raise ValidationError(
                [FieldError("reason", msg("Choose for each title whose it is, of those who claim it."))]
            )
        if chosen != claim.finding.owners:
            new.append((claim, chosen))
    decisions.write_rulings(session, act, campaign_id, new, reason.strip())
    return len(new)


# --- for a member ---------------------------------------------------------------------------------


def own_claims(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> tuple[OwnClaim, ...]:
    """The works of *member_id* that another member lists too, without saying who.

    Those that it has given up are among them, whether another still lists them or not.
    """
    require_permission(act, Permission.claim_read, member_id=member_id)
    campaigns.participation(session, campaign_id, member_id)
    return _own_claims(session, campaign_id, member_id)


@db.cached_query
def _own_claims(session: Session, campaign_id: str, member_id: str) -> tuple[OwnClaim, ...]:
    found = _around(session, campaign_id, member_id)
    return tuple(_seen(one, member_id) for one in _of_member(session, found, member_id).values())


@db.cached_query
def open_claims(session: Session, campaign_id: str, member_id: str | None = None) -> int:
    """How many are unsettled; with *member_id*, of how many something is asked of that member."""
    found = _around(session, campaign_id, member_id).claims
    if member_id is None:
        return sum(not one.settled for one in found)
    return sum(_seen(one, member_id).asked for one in found if member_id in one.rows)


def mark_joint(session: Session, act: Actor, *, campaign_id: str, member_id: str, keys: Iterable[str]) -> int:
    """The member says that it owns these works with whoever else lists them, as its list says. How many."""
    require_permission(act, Permission.claim_mark, member_id=member_id)
    return _answer(session, act, campaign_id, member_id, dict.fromkeys(keys))


def answer_claims(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, keys: Iterable[str], answer: Answer
) -> int:
    """The member says the same of each of these works; what it said before counts no more. How many are new.

    Raises `NotFound` for a title that another member does not list, `Conflict` after too many shares.
    """
    require_permission(act, Permission.claim_mark, member_id=member_id)
    return _answer(session, act, campaign_id, member_id, dict.fromkeys(keys, answer))


def _answer(
    session: Session, act: Actor, campaign_id: str, member_id: str, given: Mapping[str, Answer | None]
) -> int:
    """*given* by key; None: as the list says, unless the member has said more already."""
    campaigns.require_joined(session, campaign_id, member_id)
    if given:
        locked_list(session, campaign_id, member_id)  # else many at once would not be counted
    found = _now(session, campaign_id)
    own = _of_member(session, found, member_id)
    new = []
    for key, said in given.items():
        claim = own.get(key)
        if claim is None:
            raise NotFound(msg("This title does not stand in another member’s list any more."))
        before = claim.answers[member_id]
        if said is None and before is not None and before.ours:
            continue
        answer = said or Answer.of(claim.rows[member_id])
        if answer == before:
            continue
        keys = (claim.key, *claim.found_by[member_id])
        if answer.share is not None and found.decided.shares_given(member_id, keys) >= MOST_SHARES:
            raise Conflict(
                msg(
                    "Your company has given its share of a title %(n)s times. Ask the association to decide.",
                    n=MOST_SHARES,
                )
            )
        new.append((claim, answer))
    decisions.write_answers(session, act, campaign_id, member_id, new)
    return len(new)


# --- for a letter ---------------------------------------------------------------------------------


def schedule(
    session: Session, campaign_id: str, submission_ids: Mapping[str, str]
) -> tuple[ScheduleRow, ...]:
    """The works of a letter: those of these submissions (by member id), co-owned ones once.

    Rows come in the order of *submission_ids* and of the lists; a co-owned work stands with its first
    owner. A work that some other member of the campaign lists too and that is not settled is left out
    (`unsettled` tells which), and so is what a member has given up; settled ones name those owners only
    that are in *submission_ids*.
    """
    found = _derived(session, campaign_id, {**standing(session, campaign_id), **submission_ids})
    group_of = {(one.member_id, one.number): group for group in found.shared for one in group.rows}
    owners_of = {group.key: one.finding.owners for group, one in zip(found.shared, found.claims, strict=True)}
    done: set[str] = set()
    rows: list[ScheduleRow] = []
    for member_id, submission_id in submission_ids.items():
        given_up = _alone(session, found, member_id)
        for number, row in enumerate(submission_rows(session, submission_id), start=1):
            group = group_of.get((member_id, number))
            if group is None:
                if number not in given_up:
                    rows.append(_scheduled((member_id,), [row]))
            elif member_id in owners_of[group.key] and group.key not in done:
                done.add(group.key)
                rows.append(_together(group, [one for one in submission_ids if one in owners_of[group.key]]))
    return tuple(rows)


def unsettled(session: Session, campaign_id: str, submission_ids: Mapping[str, str]) -> tuple[Claim, ...]:
    """The works of these submissions that stay out of the schedule since nobody knows yet whose they are."""
    found = _derived(session, campaign_id, {**standing(session, campaign_id), **submission_ids})
    return tuple(one for one in found.claims if not one.settled and one.claiming & submission_ids.keys())


def not_owned(session: Session, campaign_id: str, member_id: str, submission_id: str) -> Mapping[int, bool]:
    """The works of a submission, by number, that nobody may say are the member's. Access is the caller's.

    True where it is not settled yet whose the work is; False where it is another's, or given up.
    """
    found = _derived(session, campaign_id, {**standing(session, campaign_id), member_id: submission_id})
    others = {
        row.number: not claim.settled
        for group, claim in zip(found.shared, found.claims, strict=True)
        for row in group.rows
        if row.member_id == member_id and member_id not in claim.finding.owners
    }
    return others | dict.fromkeys(_alone(session, found, member_id), False)


# --- inside ---------------------------------------------------------------------------------------


def standing(session: Session, campaign_id: str) -> dict[str, str]:
    """The latest submission of every member that takes part and whose list was not returned."""
    joined = {one.member_id for one in campaigns.participants(session, campaign_id) if one.state == "joined"}
    return {
        member_id: one.id
        for member_id, one in sorted(submissions(session, campaign_id).items())
        if member_id in joined and one.state is not ListState.returned
    }


def _shared(session: Session, submission_ids: Mapping[str, str]) -> tuple[Shared, ...]:
    """What several of these submissions list: the database finds the keys that meet, the rule decides."""
    owner = {submission_id: member_id for member_id, submission_id in submission_ids.items()}
    if len(owner) < 2:
        return ()
    among = WorkKey.submission_id.in_(list(owner))
    meeting = (
        sa.select(WorkKey.key)
        .where(among)
        .group_by(WorkKey.key)
        .having(sa.func.count(sa.distinct(WorkKey.submission_id)) > 1)
    )
    places = (
        sa.select(WorkKey.submission_id, WorkKey.number).where(among, WorkKey.key.in_(meeting)).distinct()
    )
    at = places.subquery()
    query = (
        sa.select(*SubmittedWork.__table__.columns)
        .join(
            at,
            sa.and_(SubmittedWork.submission_id == at.c.submission_id, SubmittedWork.number == at.c.number),
        )
        .order_by(SubmittedWork.submission_id, SubmittedWork.number)
    )
    told: dict[str, set[int]] = defaultdict(set)
    keys = sa.select(WorkKey.submission_id, WorkKey.key).where(among, WorkKey.key.in_(meeting)).distinct()
    for submission_id, key in session.execute(keys):
        told[owner[submission_id]].add(key)
    return shared_works(
        (Listed(owner[row.submission_id], row.number, row_of(row)) for row in session.execute(query)), told
    )


@dataclass(frozen=True)
class _Derived:
    """What several of some submissions list, a claim for each, and all that was decided in the campaign."""

    submission_ids: Mapping[str, str]
    shared: tuple[Shared, ...]
    claims: tuple[Claim, ...]
    decided: Decided


def _derived(session: Session, campaign_id: str, submission_ids: Mapping[str, str]) -> _Derived:
    shared, said = _shared(session, submission_ids), decisions.of_campaign(session, campaign_id)
    return _Derived(submission_ids, shared, tuple(_claim(one, said) for one in shared), said)


def _now(session: Session, campaign_id: str) -> _Derived:
    return _derived(session, campaign_id, standing(session, campaign_id))


def _around(session: Session, campaign_id: str, member_id: str | None) -> _Derived:
    """As `_now`, without the lists that meet no other; for a member whose own meets none, that alone."""
    among = {member_id} if member_id else set()
    if member_id is None or _meets(session, campaign_id, member_id):
        among |= {row.member_id for row in _meeting(session, campaign_id)}
    joined = campaigns.joined_among(session, campaign_id, sorted(among))
    lists = sorted(submissions_of(session, campaign_id, sorted(joined)).items())
    return _derived(
        session, campaign_id, {key: one.id for key, one in lists if one.state is not ListState.returned}
    )


def _with_shared_keys(campaign_id: str) -> sa.Select[str]:
    shares = sa.exists().where(WorkKey.submission_id == Submission.id)
    return sa.select(Submission.member_id).where(Submission.campaign_id == campaign_id, shares)


_meeting: Final = db.prepared(_with_shared_keys)


@db.prepared
def _meets(campaign_id: str, member_id: str) -> sa.Executable:
    return _with_shared_keys(campaign_id).where(Submission.member_id == member_id)


def _claim(shared: Shared, said: Decided) -> Claim:
    names = said.names(shared)
    rows: dict[str, WorkRow] = {}
    found_by: dict[str, list[str]] = defaultdict(list)
    for one in shared.rows:
        rows.setdefault(one.member_id, one.row)
        found_by[one.member_id].append(known_by(one.row))
    answers = {member_id: said.answer(member_id, (*names, *keys)) for member_id, keys in found_by.items()}
    ruling, reason = said.ruling({*names, *(one for keys in found_by.values() for one in keys)})
    finding = find(answers, ruling)
    return Claim(
        names[0],
        rows,
        {member_id: tuple(keys) for member_id, keys in found_by.items()},
        answers,
        finding,
        reason if finding.ruled else None,
    )


def _seen(claim: Claim, member_id: str) -> OwnClaim:
    stands = seen_by(member_id, claim.answers, claim.finding)
    return OwnClaim(claim.key, claim.rows[member_id], claim.answers[member_id], stands, claim.finding.ruled)


def _of_member(session: Session, found: _Derived, member_id: str) -> dict[str, Claim]:
    """The claims that a member is told of; with titles that it gave up and that nobody else lists now."""
    own = [one for one in found.claims if member_id in one.rows]
    return {one.key: one for one in (*_given_up(session, found, member_id), *own)}


def _given_up(session: Session, found: _Derived, member_id: str) -> Iterable[Claim]:
    """The titles that the member says are not its own, as far as it still lists them and nobody else does."""
    answers = {member_id: NOT_OURS}
    for known, row in {known_by(row): row for row in _alone(session, found, member_id).values()}.items():
        yield Claim(key_hash(known), {member_id: row}, {member_id: (known,)}, answers, find(answers), None)


def _alone(session: Session, found: _Derived, member_id: str) -> dict[int, WorkRow]:
    """The rows that the member has given up and that nobody else lists now, by number."""
    listed = {known for one in found.claims for known in one.found_by.get(member_id, ())}
    alone = found.decided.given_up.get(member_id, set()) - listed
    if not alone or member_id not in found.submission_ids:
        return {}
    return _rows_of(session, found.submission_ids[member_id], alone)


def _rows_of(session: Session, submission_id: str, known: Collection[str]) -> dict[int, WorkRow]:
    """The rows of a submission that are `known_by` one of these, by number."""
    numbers = numbers_of(session, submission_id, {key for one in known for key in keys_in(one)})
    found: dict[int, WorkRow] = {}
    for start in range(0, len(numbers), 500):  # a statement has a limited number of values
        query = sa.select(SubmittedWork).where(
            SubmittedWork.submission_id == submission_id,
            SubmittedWork.number.in_(numbers[start : start + 500]),
        )
        for one in session.scalars(query.order_by(SubmittedWork.number)):
            if known_by(row := row_of(one)) in known:
                found[one.number] = row
    return found


_NARROWNESS = tuple(Listing)


def _together(group: Shared, owners: list[str]) -> ScheduleRow:
    """One row for what these *owners* list of a work, in their order."""
    listed = [one for one in group.rows if one.member_id in owners]
    listed.sort(key=lambda one: (owners.index(one.member_id), one.number))
    return _scheduled(tuple(owners), [one.row for one in listed])


def _scheduled(owners: tuple[str, ...], rows: list[WorkRow]) -> ScheduleRow:
    """One row of the schedule; what the first owner does not say is taken from the next."""
    first = rows[0]
    titles = {
        "ja": next((row.title_ja for row in rows if row.title_ja), ""),
        "en": next((row.title_en for row in rows if row.title_en), ""),
    }
    identifiers = {one.key: str(one) for row in rows for one in row.identifiers}
    return ScheduleRow(
        owners=owners,
        title=first.title,
        titles={language: title for language, title in titles.items() if title},
        kind=first.kind.value,
        year=next((row.year for row in rows if row.year), None),
        identifiers=tuple(identifiers.values()),
        consent=max((row.consent or Listing.withheld for row in rows), key=_NARROWNESS.index),
    )
