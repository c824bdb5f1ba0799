"""How a campaign stands, gathered from the rooms: for a member its steps, for staff the board."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.discussion import comments
from portal.letters import service as letters
from portal.members import service as members
from portal.members.names import OrderRule, looked_up_in, ordered
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.quorum.evaluation import Verdict, VoteChoice
from portal.works import service as works


class MemberProgress(StrEnum):
    """How far a member has come in a campaign."""

    invited = "invited"
    declined_part = "declined_part"
    left = "left"
    joined = "joined"
    works = "works"
    read = "read"
    approved = "approved"
    waiting = "waiting"
    reserved = "reserved"
    abstained = "abstained"
    declined = "declined"


@dataclass(frozen=True)
class MemberLine:
    """A member on the board. ``works`` is the number in its latest submission; ``last`` its last act.

    ``did`` is what that was. ``takes_part`` is None while the member has not said.
    """

    member_id: str
    names: Mapping[str, str]
    reading: str
    category: str
    kind: str
    progress: MemberProgress
    submitted: bool
    works: int
    read_at: datetime | None
    answered_at: datetime | None
    last: datetime | None
    did: MemberProgress
    on_roll: bool
    takes_part: bool | None

    @property
    def is_missing(self) -> bool:
        """Whether the vote waits for this member."""
        return self.on_roll and self.answered_at is None


@dataclass(frozen=True)
class Situation:
    """How a campaign stands as a whole, for staff. ``asked``: how many members were."""

    campaign: campaigns.CampaignView
    letter: drafting.LetterView | None
    round: signoffs.RoundView | None
    verdict: Verdict | None
    issue: letters.IssueView | None
    asked: int
    claims: int


@dataclass(frozen=True)
class Sums:
    """The board's lines counted. ``on_roll`` and ``missing`` are by category."""

    progress: Counter[MemberProgress]
    categories: tuple[str, ...]
    on_roll: Counter[str]
    missing: Counter[str]
    taking_part: int
    lists: int
    works: int

    @classmethod
    def of(cls, lines: Sequence[MemberLine]) -> Sums:
        """Count *lines*."""
        return cls(
            progress=Counter(line.progress for line in lines),
            categories=tuple(sorted({line.category for line in lines})),
            on_roll=Counter(line.category for line in lines if line.on_roll),
            missing=Counter(line.category for line in lines if line.is_missing),
            taking_part=sum(bool(line.takes_part or line.answered_at) for line in lines),
            lists=sum(line.submitted for line in lines),
            works=sum(line.works for line in lines),
        )


@dataclass(frozen=True)
class Board(Situation):
    """The same with a line for each member, in the order in which the reader looks names up."""

    lines: tuple[MemberLine, ...]
    sums: Sums
    approvals: tuple[tuple[datetime, int], ...]


@dataclass(frozen=True)
class Steps:
    """What a member still has to do in a campaign. ``answered``: comments of its that are answered."""

    campaign: campaigns.CampaignView
    own: campaigns.Participant
    submission: works.SubmissionView | None
    letter: drafting.LetterView | None
    revision: drafting.RevisionView | None
    read_at: datetime | None
    ballot: signoffs.MemberBallot | None
    issue: letters.IssueView | None
    claims: int
    answered: int
    signed: str | None = None
    """The revision of the letter that the member approved last."""


_VOICES: Mapping[VoteChoice, MemberProgress] = {
    VoteChoice.approve: MemberProgress.approved,
    VoteChoice.reserve: MemberProgress.reserved,
    VoteChoice.abstain: MemberProgress.abstained,
    VoteChoice.decline: MemberProgress.declined,
}


def current_letter(session: Session, act: Actor, campaign_id: str) -> drafting.LetterView | None:
    """The letter the campaign is about now: the one on its way through a vote, else the newest.

    One that was given up does not count. Whoever begins the next letter does not lose sight of the vote.
    """
    found = [
        one
        for one in drafting.letters_of(session, act, campaign_id=campaign_id)
        if not (one.supplements and act.member_id in one.supplements.signed)  # asks nothing of who has signed
    ]
    alive = sorted((one for one in found if one.abandoned_at is None), key=lambda one: -one.number)
    return next((one for one in alive if _is_under_way(session, one.id)), alive[0] if alive else None)


def _is_under_way(session: Session, letter_id: str) -> bool:
    """Whether a vote on the letter is open, or carried and not issued yet."""
    last = max(signoffs.rounds_of(session, letter_id), key=lambda one: one.number, default=None)
    if last is None or letters.issue_of_letter(session, letter_id) is not None:
        return False
    officers = last.countersigning
    return last.state == "open" or (officers is not None and officers.state != "refused")


def situation(session: Session, act: Actor, campaign_id: str) -> Situation:
    """What staff need to know of a campaign to see what is next."""
    require_permission(act, Permission.board_read)
    campaign = campaigns.get(session, act, campaign_id)
    letter = current_letter(session, act, campaign_id)
    rounds = signoffs.rounds_of(session, letter.id) if letter else ()
    round_ = max(rounds, key=lambda one: one.number, default=None)
    return Situation(
        campaign=campaign,
        letter=letter,
        round=round_,
        verdict=signoffs.verdict(session, round_.id, round_.counted_at(act.at)) if round_ else None,
        issue=letters.issue_of_letter(session, letter.id) if letter else None,
        asked=campaigns.count_participants(session, campaign_id),
        claims=works.open_claims(session, campaign_id),
    )


def board(session: Session, act: Actor, campaign_id: str) -> Board:
    """Everything about a campaign that staff look at on one page."""
    found = situation(session, act, campaign_id)
    round_, latest = found.round, found.letter.latest if found.letter else None
    vote = (round_.id, tally.turned(session, round_.id, round_.counted_at(act.at))) if round_ else None
    lines, sums = _lines(
        session, campaign_id, latest.id if latest else None, vote, looked_up_in(act.language)
    )
    approvals = tally.course(session, round_.id, act.at) if round_ else ()
    return Board(**vars(found), lines=lines, sums=sums, approvals=approvals)


@db.cached_query
def _lines(
    session: Session,
    campaign_id: str,
    revision_id: str | None,
    vote: tuple[str, datetime] | None,
    order: OrderRule,
) -> tuple[tuple[MemberLine, ...], Sums]:
    """*vote* is the id of the round, and the time for which it is counted."""
    everyone = campaigns.participants(session, campaign_id)
    registry = members.members(session, [one.member_id for one in everyone])
    submissions = works.submissions(session, campaign_id)
    readers = drafting.readers(session, revision_id) if revision_id else {}
    stand = signoffs.current_signoffs(session, *vote) if vote else {}
    waiting = signoffs.waiting(session, *vote) if vote else {}
    on_roll = {line.member_id for line in signoffs.roll(session, vote[0])} if vote else set()
    lines = []
    for one in everyone:
        submission, read_at, voice = (
            submissions.get(one.member_id),
            readers.get(one.member_id),
            stand.get(one.member_id) or waiting.get(one.member_id),
        )
        waits = one.member_id in waiting
        progress = MemberProgress.waiting if waits else _progress(one, submission is not None, read_at, voice)
        last, did = _last_act(one, submission, read_at, voice)
        lines.append(
            MemberLine(
                member_id=one.member_id,
                names=registry[one.member_id].names,
                reading=registry[one.member_id].reading,
                category=registry[one.member_id].category,
                kind=registry[one.member_id].kind,
                progress=progress,
                submitted=submission is not None,
                works=submission.count if submission else 0,
                read_at=read_at,
                answered_at=voice.at if voice else None,
                last=last,
                did=did,
                on_roll=one.member_id in on_roll,
                takes_part=None if one.state == "invited" else one.state == "joined",
            )
        )
    return ordered(lines, order), Sums.of(lines)


def _last_act(
    one: campaigns.Participant,
    submission: works.SubmissionView | None,
    read_at: datetime | None,
    voice: signoffs.SignoffView | None,
) -> tuple[datetime | None, MemberProgress]:
    """When the member last did something in the campaign, and what."""
    said = _progress(one, False, None, None)
    acts = [
        (one.answered_at, said),
        (submission.submitted_at if submission else None, MemberProgress.works),
        (read_at, MemberProgress.read),
        (voice.at if voice else None, _VOICES[voice.voice] if voice and voice.voice else said),
    ]
    known = [(at, did) for at, did in reversed(acts) if at is not None]  # of two at once, the later step
    return max(known, key=lambda act: act[0]) if known else (None, said)


def _progress(
    one: campaigns.Participant, submitted: bool, read_at: datetime | None, voice: signoffs.SignoffView | None
) -> MemberProgress:
    if voice is not None and voice.voice is not None:
        return _VOICES[voice.voice]
    if one.state != "joined":
        return {"invited": MemberProgress.invited, "declined": MemberProgress.declined_part}.get(
            one.state, MemberProgress.left
        )
    if read_at is not None:
        return MemberProgress.read
    return MemberProgress.works if submitted else MemberProgress.joined


def steps(session: Session, act: Actor, campaign_id: str) -> Steps:
    """What is asked of the acting member in a campaign; `NotFound` where it was not asked to take part."""
    require_permission(act, Permission.steps_read)
    if act.member_id is None:
        raise NotFound
    campaign = campaigns.get(session, act, campaign_id)
    own = campaigns.participation(session, campaign_id, act.member_id)
    letter = current_letter(session, act, campaign_id)
    revision = drafting.latest_revision(session, letter.id) if letter else None
    rounds = signoffs.rounds_of_campaign(session, act, campaign_id=campaign_id)
    # Who has left sees no letters any more, but still the votes it was in.
    mine = {one.letter_id for one in rounds} if own.state == "left" else {letter.id} if letter else set()
    current = next((one for one in rounds if one.letter_id in mine), None)
    ballot = signoffs.ballot(session, act, round_id=current.id) if current else None
    return Steps(
        campaign=campaign,
        own=own,
        submission=works.latest_submission(session, campaign_id, act.member_id),
        letter=letter,
        revision=revision,
        read_at=drafting.has_read(session, act, revision_id=revision.id) if revision else None,
        ballot=ballot,
        issue=letters.issue_of_letter(session, current.letter_id) if current else None,
        claims=works.open_claims(session, campaign_id, act.member_id),
        answered=comments.answered(session, act, letter_id=letter.id) if letter else 0,
        signed=signoffs.signed_revision(session, act, letter_id=letter.id) if letter else None,
    )
