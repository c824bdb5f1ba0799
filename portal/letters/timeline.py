"""A campaign's timeline up to its letters, shared by the statistics page and the certificate."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from sqlalchemy.orm import Session

from portal.campaigns.participation import Participant
from portal.campaigns.service import CampaignView, list_stage_history
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.drafting import service as drafting
from portal.signoffs.dto import RoundView
from portal.signoffs.rounds.queries import list_reopenings

_CERTIFICATE_LABELS: Final[Mapping[str, LazyMessage]] = {
    "created": msg("Campaign created"),
    "revision": msg("Revision %(n)s shared with members"),
    "open": msg("Vote %(n)s opened"),
    "carried": msg("Vote %(n)s passed"),
    "lapsed": msg("Vote %(n)s failed (not enough approvals)"),
    "cancelled": msg("Vote %(n)s cancelled"),
}
"""The certificate's labels for the campaign's creation, a revision and each state of a round."""
PAGE_LABELS: Final[Mapping[str, LazyMessage]] = {
    "created": msg("Letter created"),
    "revision": msg("Revision %(n)s shared with members"),
    "open": msg("Signing round %(n)s opened"),
    "carried": msg("Signing round %(n)s closed with enough signatures"),
    "lapsed": msg("Signing round %(n)s closed without enough signatures"),
    "cancelled": msg("Signing round %(n)s cancelled"),
}


@dataclass(frozen=True)
class CampaignEvent:
    """An event in a campaign's timeline."""

    at: datetime
    what: LazyMessage


def get_stage_start_times(session: Session, actor: Actor, campaign: CampaignView) -> dict[str, datetime]:
    """Return the start time of each stage that the campaign has reached. For staff only."""
    history = list_stage_history(session, actor, campaign_id=campaign.id)
    return {entry.stage.value: entry.at for entry in history if entry.at}


def list_campaign_events(
    session: Session,
    actor: Actor,
    campaign: CampaignView,
    asked: Iterable[Participant],
    rounds: Iterable[RoundView],
    labels: Mapping[str, LazyMessage] = _CERTIFICATE_LABELS,
    *,
    only: drafting.LetterView | None = None,
) -> list[CampaignEvent]:
    """Return the campaign's creation, invitations, revisions, votes and countersignatures, oldest first.

    *asked* holds the invited members. With *only*, the campaign's other letters are left out. The creation
    and the invitations count as the first letter's.
    """
    created_at = campaign.created_at
    if only and only.number > 1:
        created_at, asked = only.created_at, ()
    events = [CampaignEvent(created_at, labels["created"])]
    events += [
        CampaignEvent(at, msg_plural("%(n)s member invited", "%(n)s members invited", count))
        for at, count in Counter(participant.invited_at for participant in asked).items()
    ]
    for letter in [only] if only else drafting.list_letters(session, actor, campaign_id=campaign.id):
        events += [
            CampaignEvent(revision.published_at, msg(labels["revision"].msgid, n=revision.number))
            for revision in letter.revisions
        ]
    # A round that is sent again ends at the instant that the next one opens.
    for round_ in sorted(rounds, key=lambda view: (view.opened_at, view.number)):
        if only is None or round_.letter_id == only.id:
            events += _iter_round_events(session, round_, labels)
    return sorted(events, key=lambda event: event.at)


def _iter_round_events(
    session: Session, round_: RoundView, labels: Mapping[str, LazyMessage]
) -> Iterator[CampaignEvent]:
    yield CampaignEvent(round_.opened_at, msg(labels["open"].msgid, n=round_.number))
    for reopening in list_reopenings(session, round_):
        label = labels["carried"]
        yield CampaignEvent(reopening.closed_at, msg(label.msgid, n=round_.number))
        yield CampaignEvent(reopening.at, msg("Signing reopened"))
    if round_.closed_at:
        label = labels[round_.state.value]
        yield CampaignEvent(round_.closed_at, msg(label.msgid, n=round_.number))
    countersigning = round_.countersigning
    if countersigning and countersigning.signatures:
        signed_at = max(signature.at for signature in countersigning.signatures)
        count = len(countersigning.signatures)
        yield CampaignEvent(
            signed_at, msg_plural("Countersigned by %(n)s officer", "Countersigned by %(n)s officers", count)
        )
