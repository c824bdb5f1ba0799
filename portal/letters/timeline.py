"""What happened to a campaign until its letters: told alike by its page of figures and by the certificate."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns.service import CampaignView, Participant
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.drafting import service as drafting
from portal.signoffs import service as signoffs


@dataclass(frozen=True)
class Happening:
    """Something that happened to the campaign."""

    at: datetime
    what: LazyMessage


def _moves(session: Session, act: Actor, campaign_id: str) -> list[tuple[datetime, str]]:
    """When the campaign was taken to which stage, from the log, in order of time."""
    found = log.entries(session, act, kind="campaigns:stage:moved", subject=campaign_id, limit=50)
    return [(one.at, str(one.content["payload"]["to"])) for one in reversed(found) if one.content]


def reached(session: Session, act: Actor, campaign: CampaignView) -> dict[str, datetime]:
    """When each stage began that the campaign has been at; for staff."""
    first = {"outreach": campaign.created_at}
    return first | {stage: at for at, stage in _moves(session, act, campaign.id)}


def happenings(
    session: Session,
    act: Actor,
    campaign: CampaignView,
    asked: Iterable[Participant],
    rounds: Iterable[signoffs.RoundView],
) -> list[Happening]:
    """Its beginning, invitations, revisions, votes and countersignatures, in order of time."""
    found = [Happening(campaign.created_at, msg("Campaign set up"))]
    found += [
        Happening(at, msg_plural("%(n)s member asked", "%(n)s members asked", n))
        for at, n in Counter(one.invited_at for one in asked).items()
    ]
    for letter in drafting.letters_of(session, act, campaign_id=campaign.id):
        found += [
            Happening(one.published_at, msg("Revision %(n)s published", n=one.number))
            for one in letter.revisions
        ]
    for round_ in rounds:
        found += _of_round(round_)
    return sorted(found, key=lambda one: one.at)


_CLOSED: Mapping[str, LazyMessage] = {
    "carried": msg("Vote %(n)s closed: the quorum was reached"),
    "lapsed": msg("Vote %(n)s closed: the quorum was not reached"),
    "cancelled": msg("Vote %(n)s cancelled"),
}


def _of_round(round_: signoffs.RoundView) -> Iterator[Happening]:
    yield Happening(round_.opened_at, msg("Vote %(n)s opened", n=round_.number))
    if round_.closed_at:
        closed = _CLOSED[round_.state.value]
        yield Happening(round_.closed_at, msg(closed.msgid, n=round_.number))
    part = round_.countersigning
    if part and part.signatures:
        last = max(one.at for one in part.signatures)
        n = len(part.signatures)
        yield Happening(
            last, msg_plural("Countersigned by %(n)s officer", "Countersigned by %(n)s officers", n)
        )
