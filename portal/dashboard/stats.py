"""What the pictures of a campaign are drawn from: as many statements for five hundred members as for five."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.service import CampaignView, Participant
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import service as correspondence
from portal.dashboard import progress
from portal.drafting import service as drafting
from portal.letters import service as letters
from portal.letters import timeline
from portal.letters.timeline import Happening
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.quorum.evaluation import Verdict
from portal.works import stats
from portal.works.stats import WorksFigures


@dataclass(frozen=True)
class CategoryLine:
    """One category: who approves, answered otherwise, has not answered, and who does not take part."""

    category: str
    approved: int
    other: int
    unanswered: int
    out: int

    @property
    def parts(self) -> tuple[int, int, int, int]:
        return self.approved, self.other, self.unanswered, self.out


@dataclass(frozen=True)
class Vote:
    """The round that the campaign is about now, as it stands; ``best`` if all who are left approved."""

    round: signoffs.RoundView
    verdict: Verdict
    best: Verdict
    approvals: tuple[tuple[datetime, int], ...]


@dataclass(frozen=True)
class Figures:
    """A campaign in figures. ``bases`` is how many of those taking part are in which country.

    ``reached`` is when each stage began, for those that it has been at.
    """

    campaign: CampaignView
    letter: drafting.LetterView | None
    vote: Vote | None
    categories: tuple[CategoryLine, ...]
    works: WorksFigures
    bases: Mapping[str, int]
    reached: Mapping[str, datetime]
    happenings: tuple[Happening, ...]


def gather(session: Session, act: Actor, campaign_id: str) -> Figures:
    """Everything that staff look at as pictures. Raises `NotFound`."""
    require_permission(act, Permission.board_read)
    campaign = campaigns.get(session, act, campaign_id)
    letter = progress.current_letter(session, act, campaign_id)
    rounds = signoffs.rounds_of_campaign(session, act, campaign_id=campaign_id)
    current = next((one for one in rounds if letter and one.letter_id == letter.id), None)
    asked = campaigns.participants(session, campaign_id)
    registry = {one.member_id: one for one in members.roll_members(session, [one.member_id for one in asked])}
    bases = Counter(registry[one.member_id].country for one in asked if one.state == "joined")
    reached = timeline.reached(session, act, campaign)
    return Figures(
        campaign=campaign,
        letter=letter,
        vote=vote(session, act, current) if current else None,
        categories=_categories(session, act, asked, registry, current),
        works=stats.of_campaign(session, campaign_id),
        bases={country: n for country, n in bases.items() if country},
        reached=reached,
        happenings=_happenings(session, act, campaign, asked, rounds),
    )


def vote(session: Session, act: Actor, round_: signoffs.RoundView) -> Vote:
    """How the round stands and came to stand so. Access is the caller's."""
    verdict, best = tally.prospects(session, round_.id, act.at)
    return Vote(round_, verdict, best, tally.course(session, round_.id, act.at))


def _categories(
    session: Session,
    act: Actor,
    asked: Iterable[Participant],
    registry: Mapping[str, members.RollMember],
    round_: signoffs.RoundView | None,
) -> tuple[CategoryLine, ...]:
    """Everybody asked, by the category it has on the roll, else in the registry; largest category first."""
    stand = tally.current_signoffs(session, round_.id, act.at) if round_ else {}
    frozen = {line.member_id: line.category for line in signoffs.roll(session, round_.id)} if round_ else {}
    counts: dict[str, Counter[str]] = {}
    for one in asked:
        category = frozen.get(one.member_id) or registry[one.member_id].category
        signoff = stand.get(one.member_id)
        if signoff is not None:
            part = "approved" if signoff.approves else "other"
        else:
            asked_now = one.member_id in frozen or not frozen
            part = "unanswered" if asked_now and one.state not in {"declined", "left"} else "out"
        counts.setdefault(category, Counter())[part] += 1
    lines = [
        CategoryLine(category, found["approved"], found["other"], found["unanswered"], found["out"])
        for category, found in counts.items()
    ]
    return tuple(sorted(lines, key=lambda line: (-sum(line.parts), line.category)))


# --- what happened ----------------------------------------------------------------------------------


def _happenings(
    session: Session,
    act: Actor,
    campaign: CampaignView,
    asked: Iterable[Participant],
    rounds: Iterable[signoffs.RoundView],
) -> tuple[Happening, ...]:
    found = timeline.happenings(session, act, campaign, asked, rounds)
    for issue in letters.issues_of_campaign(session, campaign.id):
        found += _of_issue(issue)
    today = act.at.date()  # only the answers are looked at, not which deadline has passed
    for one in correspondence.correspondence(session, act, campaign_id=campaign.id, today=today).issues:
        found += _of_correspondence(one)
    return tuple(sorted(found, key=lambda one: one.at))


def _of_issue(issue: letters.IssueView) -> Iterator[Happening]:
    if issue.sealed_at:
        yield Happening(issue.sealed_at, msg("%(reference)s issued", reference=issue.reference))
    if issue.published_at:
        yield Happening(issue.published_at, msg("%(reference)s published", reference=issue.reference))


def _of_correspondence(one: correspondence.IssueCorrespondence) -> Iterator[Happening]:
    reference = one.issue.reference
    for delivery in one.deliveries:
        if delivery.dispatched_at:
            yield Happening(delivery.dispatched_at, msg("%(reference)s sent", reference=reference))
        if delivery.confirmed_at:
            yield Happening(delivery.confirmed_at, msg("%(reference)s delivered", reference=reference))
    for response in one.responses:
        yield Happening(response.received_at, msg("%(reference)s answered", reference=reference))
