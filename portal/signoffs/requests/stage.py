"""The stage that a company's link opens: a round of the letter, or the draft that is out for comments."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import get_participant
from portal.core.actor import Actor
from portal.core.assurance import Assurance
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting import service as drafting
from portal.drafting.recipient_names import name_recipients
from portal.drafting.sent_drafts import map_last_drafts
from portal.members.member_merge import get_company_id
from portal.members.registry.membership import is_former_member
from portal.signoffs import tally
from portal.signoffs.dto import RoundView
from portal.signoffs.models import SUPPORTER_KIND, RollEntry, Round
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.frame import get_assurance, has_schedule, restrict_to_supporter
from portal.signoffs.rounds.outstanding import list_withdrawn_ids
from portal.signoffs.rounds.queries import build_round_view, list_letter_rounds


@dataclass(frozen=True, kw_only=True)
class Stage:
    """A letter's current stage for one company. ``round`` is None while the draft is out for comments."""

    letter_id: str
    campaign_id: str
    revision_id: str
    subject: Mapping[str, str]
    assurance: Assurance
    collects_works: bool
    round: RoundView | None = None
    takes_comments: bool = False
    """For a draft: False once it has been discarded, or put to a vote without this company."""
    for_supporter: bool = False
    entry_id: str | None = None
    """The member record that was asked, if known. After a merge, a company has several."""

    @property
    def round_id(self) -> str | None:
        return self.round.id if self.round else None

    @property
    def closed_message(self) -> LazyMessage:
        """The error for an action that needs the stage to be open."""
        if self.round and self.round.is_paused:
            return msg("The deadline has passed. Answers will be accepted again if it is extended.")
        if self.round:
            return msg("Signing has closed, so answers are no longer accepted.")
        return msg("This draft is no longer open for comments.")

    @property
    def is_finished(self) -> bool:
        """Whether the letter was issued or has ended. One that is paused or awaits its officer has not."""
        view = self.round
        return (view.frozen_at is not None or not view.leads_to_letter) if view else not self.takes_comments

    def is_open(self, at: datetime) -> bool:
        """Return True if the company can still answer, comment or upload its works list."""
        return self.round.accepts_answers(at) if self.round else self.takes_comments

    def name_recipients(self, session: Session) -> dict[str, str]:
        """Return the names of the round's recipients or, for a draft, the case's."""
        if self.round:
            return self.round.recipient_names
        campaign = campaigns.load_campaign(session, self.campaign_id)
        return name_recipients(campaign.addressee, campaign.short_names)


def get_request_stage(session: Session, row: SignatureRequest) -> Stage:
    """Return the stage of the request's own letter."""
    return get_stage(session, row.letter_id, row.member_id)


@db.cached_query
def get_stage(session: Session, letter_id: str, member_id: str) -> Stage:
    """Return the latest round with the member on its roll, unless a draft has been circulated since.

    A supporter never sees a draft, and none is open to a company that has left. One that was dropped keeps
    what it was last sent. Raises `NotFound` if the member has been shown neither. The caller checks access.
    """
    view = None
    if row := db.first_or_none(_query_latest_round(session, letter_id, member_id)):
        status = drafting.read_revision_status(row)
        db.prime_query(session, drafting.load_revision_status, letter_id, row.revision_id, result=status)
        view = build_round_view(session, row, reader=member_id, status=status)
        if row.kind == SUPPORTER_KIND:
            return build_supporter_stage(view)
        if view.leads_to_letter:
            return build_round_stage(view)
    letter = drafting.load_letter(session, letter_id)
    if member_id in letter.dropped:
        return _build_last_stage(session, letter, member_id, view)
    if is_former_member(session, member_id):
        return (
            build_round_stage(view)
            if view
            else replace(build_draft_stage(session, letter), takes_comments=False)
        )
    if get_company_id(session, member_id) != member_id:  # Its participation moved in the merge.
        return build_round_stage(view) if view else build_draft_stage(session, letter)
    participant = get_participant(session, letter.campaign_id, member_id)
    if view is not None and (
        participant.state == "left" or letter.abandoned_at or not _is_circulated(session, view, member_id)
    ):
        return build_round_stage(view)
    return build_draft_stage(session, letter)


def _build_last_stage(
    session: Session, letter: drafting.LetterView, member_id: str, view: RoundView | None
) -> Stage:
    """Return a dropped company's last round *view* or, closed to comments, a draft that it was sent since."""
    draft_id = map_last_drafts(session, letter.id, after=view.revision_number if view else 0).get(member_id)
    if view and not draft_id:
        return build_round_stage(view)
    stage = build_draft_stage(session, letter)
    draft = drafting.load_revision(session, draft_id or letter.revisions[-1].id)
    return replace(stage, revision_id=draft.id, subject=draft.document.subject, takes_comments=False)


def is_left_behind(session: Session, stage: Stage, member_id: str) -> bool:
    """Return True if the letter was sent again without the member whose *stage* this is."""
    if member_id in drafting.load_letter(session, stage.letter_id).dropped:
        return True
    rounds = list_letter_rounds(session, stage.letter_id)
    if stage.round:
        return stage.round.id != rounds[0].id
    return any(view.leads_to_letter for view in rounds)


def require_still_asked(session: Session, stage: Stage, member_id: str) -> None:
    """Raise `Conflict` if the member `is_left_behind`."""
    if is_left_behind(session, stage, member_id):
        raise Conflict(msg("The letter was sent again without this company, so it needs no signer."))


def lock_stage(session: Session, letter_id: str, member_id: str) -> Stage:
    """Return the member's stage, serialized with its answers and with sending the letter again.

    The locks are taken in the same order as for an answer: round, roll entry, and then the letter.
    """
    if round_id := get_stage(session, letter_id, member_id).round_id:
        db.lock_row_shared(session, Round, round_id)
        db.lock_row_readonly(session, RollEntry, round_id, member_id)
    drafting.lock_letter(session, letter_id)
    return get_stage(session, letter_id, member_id)


def awaits_answer(session: Session, actor: Actor, row: SignatureRequest, stage: Stage) -> bool:
    """Return True if the stage is open and the request's company has not answered, withdrawn or left."""
    if is_former_member(session, row.member_id):
        return False
    return stage.is_open(actor.at) and not (
        stage.round
        and (
            tally.get_member_signoff(session, stage.round.id, row.member_id, actor.at)
            or row.member_id in list_withdrawn_ids(session, stage.round.id)
        )
    )


def build_round_stage(view: RoundView) -> Stage:
    """Return the stage of the companies on a round's roll."""
    assurance, collects_works = get_assurance(view.frame), has_schedule(view.frame)
    return Stage(
        letter_id=view.letter_id,
        campaign_id=view.campaign_id,
        revision_id=view.revision_id,
        subject=view.subject,
        assurance=assurance,
        collects_works=collects_works,
        round=view,
    )


def build_supporter_stage(view: RoundView) -> Stage:
    """Return the stage of a round's supporters."""
    return replace(build_round_stage(restrict_to_supporter(view)), for_supporter=True)


def build_draft_stage(session: Session, letter: drafting.LetterView) -> Stage:
    """Return the stage of the companies that are asked for comments. Raises `NotFound` if none can be."""
    if letter.latest is None:
        raise NotFound
    is_voted_on = any(view.leads_to_letter for view in list_letter_rounds(session, letter.id))
    return Stage(
        letter_id=letter.id,
        campaign_id=letter.campaign_id,
        revision_id=letter.latest.id,
        subject=letter.title,
        assurance=campaigns.get_campaign_assurance(session, letter.campaign_id),
        collects_works=campaigns.load_campaign(session, letter.campaign_id).collects_works,
        takes_comments=letter.abandoned_at is None and not is_voted_on,
    )


@db.batched_query("letter_id")
def _query_latest_round(member_id: str) -> sa.Select[*tuple[Any, ...]]:
    query = sa.select(Round, RollEntry.kind).join(RollEntry, RollEntry.round_id == Round.id)
    query = drafting.join_revision_status(query, Round.revision_id).where(RollEntry.member_id == member_id)
    return query.order_by(Round.number.desc()).limit(1)


def _is_circulated(session: Session, view: RoundView, member_id: str) -> bool:
    """Return True if a newer revision has been published, or comments requested, since the round opened."""
    return view.superseded or any(
        row.member_id == member_id and row.sent_at >= view.opened_at
        for row in _query_comment_requests(session, view.letter_id)
    )


@db.batched_query("letter_id")
def _query_comment_requests() -> sa.Select[*tuple[Any, ...]]:
    """Select the unrevoked requests about a letter's draft, newest first."""
    row = SignatureRequest
    query = sa.select(row.letter_id, row.member_id, row.for_works, row.sent_at, row.comments_due)
    return query.where(row.round_id.is_(None), row.revoked_at.is_(None)).order_by(row.sent_at.desc())


@dataclass(frozen=True)
class Circulation:
    """A request for comments. ``due`` is None if staff gave no date."""

    due: datetime | None = None


def find_circulation(session: Session, letter_id: str, *, since: datetime) -> Circulation | None:
    """Return the letter's latest request for comments from *since* on. The caller checks access."""
    rows = _query_comment_requests(session, letter_id)
    row = next((row for row in rows if not row.for_works and row.sent_at >= since), None)
    return None if row is None else Circulation(row.comments_due)
