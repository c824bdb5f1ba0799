"""The data of a member's checklist. The page for the letter has replaced it."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from flask_babel import gettext
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.dashboard.charts import _get_answer_labels, _join_counts
from portal.dashboard.progress import get_current_letter
from portal.drafting import read_confirmations
from portal.drafting import service as drafting
from portal.drafting.discussion import comments
from portal.letters import service as letters
from portal.letters.dto import IssueView
from portal.lib.charts import bars
from portal.lib.charts.bars import StackedBar
from portal.lib.charts.shapes import ChartLabels
from portal.signoffs import service as signoffs
from portal.signoffs.quorum.evaluation import Tally
from portal.web.components.charts import (
    ChartFigure,
    build_chart_table,
    render_responsive_chart,
)
from portal.works import service as works


@dataclass(frozen=True)
class MemberChecklist:
    """A member's status in a campaign. ``own`` is its participation.

    ``answered`` counts its comments that have received an answer.
    """

    campaign: campaigns.CampaignView
    own: campaigns.Participant
    submission: works.SubmissionView | None
    letter: drafting.LetterView | None
    revision: drafting.RevisionView | drafting.RevisionSummary | None
    read_at: datetime | None
    ballot: signoffs.MemberBallot | None
    issue: IssueView | None
    claims: int
    answered: int
    signed: str | None = None
    """The id of the revision that the member approved most recently."""


def get_member_checklist(
    session: Session, act: Actor, campaign_id: str, *, with_text: bool = True
) -> MemberChecklist:
    """Return the acting member's status in a campaign. Raises `NotFound` if it was not invited.

    Without *with_text*, ``revision`` is only a summary, which saves loading the letter's text.
    """
    require_permission(act, Permission.steps_read)
    if act.member_id is None:
        raise NotFound
    campaign = campaigns.get_campaign(session, act, campaign_id)
    participant = campaigns.get_participant(session, campaign_id, act.member_id)
    letter = get_current_letter(session, act, campaign_id)
    revision: drafting.RevisionView | drafting.RevisionSummary | None = None
    ballot = None
    if letter is not None:
        revision = drafting.load_latest_revision(session, letter.id) if with_text else letter.latest
        ballot = signoffs.find_letter_ballot(session, act, letter_id=letter.id)
    elif participant.state != "joined":
        # A member that has not joined, or has left, sees no letters, but does see the votes that include it.
        rounds = signoffs.list_campaign_rounds(session, act, campaign_id=campaign_id)
        ballot = signoffs.get_ballot(session, act, round_id=rounds[0].id) if rounds else None
    ended_round = ballot.round if ballot and ballot.round.state != "open" else None
    return MemberChecklist(
        campaign=campaign,
        own=participant,
        submission=works.get_latest_submission(session, campaign_id, act.member_id),
        letter=letter,
        revision=revision,
        read_at=read_confirmations.get_read_time(session, act, revision_id=revision.id) if revision else None,
        ballot=ballot,
        issue=letters.find_letter_issue(session, ended_round.letter_id) if ended_round else None,
        claims=works.count_open_claims(session, campaign_id, act.member_id),
        answered=comments.count_answered_threads_in(session, act, letter) if letter else 0,
        signed=signoffs.get_last_approved_revision(session, act, letter_id=letter.id) if letter else None,
    )


def build_tally_chart(tally: Tally) -> ChartFigure:
    """Chart the totals that members may see of a vote whose count is visible."""
    title = gettext("Signing progress")
    names = _get_answer_labels()[:3]
    parts = (tally.approved + tally.held, tally.declined + tally.abstained, tally.unanswered)
    stacks = [StackedBar(gettext("Members"), parts)]
    labels = ChartLabels("standing", title, _join_counts(names, parts))
    return ChartFigure(
        "standing",
        title,
        render_responsive_chart(
            lambda width: bars.draw_stacked_bars(stacks, said=labels, names=names, width=width)
        ),
        build_chart_table([*names, gettext("Members")], [(*parts, tally.roll)]),
        "",
    )
