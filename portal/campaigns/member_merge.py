"""When two entries of one member become one: its part in campaigns goes over."""

from __future__ import annotations

from collections.abc import Mapping

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns.models import PARTICIPATION, Campaign, Participation, ParticipationState
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage, msg, text_in
from portal.core.state_machine import transition
from portal.members.merge_plan import MergePlan

_ANSWERED_NO = frozenset({ParticipationState.declined, ParticipationState.left})
_HERE = frozenset({ParticipationState.invited, ParticipationState.joined})


def named(title: Mapping[str, str]) -> str:
    """A title in a sentence that is kept or said in any language: as it was first written."""
    return str(text_in(title, "ja"))


def moving(session: Session, *, twin_id: str, kept_id: str) -> MergePlan:
    """What becomes of the entry's part in campaigns. Of two contrary answers nobody here chooses one."""
    refusals: list[LazyMessage] = []
    moves: list[LazyMessage] = []
    stays: list[LazyMessage] = []
    for one in _parts(session, twin_id):
        title = named(session.get_one(Campaign, one.campaign_id).title)
        own = session.get(Participation, (one.campaign_id, kept_id))
        if one.state is ParticipationState.joined and own is not None and own.state in _ANSWERED_NO:
            refusals.append(
                msg(
                    "In the campaign “%(title)s” one entry takes part and the other said no. "
                    "Ask the company which it is, and let the one that takes part leave, or the other join.",
                    title=title,
                )
            )
        elif one.state not in _HERE:
            stays.append(msg("Its answer in the campaign “%(title)s”", title=title))
        else:
            moves.append(msg("Its part in the campaign “%(title)s”", title=title))
    return MergePlan(tuple(refusals), tuple(moves), tuple(stays))


def hold_all(session: Session, *, member_ids: tuple[str, ...]) -> None:
    """Lock every campaign of these members, in one order: no roll is drawn up while they are merged."""
    query = sa.select(Participation.campaign_id).where(Participation.member_id.in_(member_ids)).distinct()
    for campaign_id in sorted(session.scalars(query)):
        db.lock(session, Campaign, campaign_id)


def move_member(session: Session, act: Actor, *, twin_id: str, kept_id: str) -> None:
    """Let the entry that stays take part where the other did; for `portal.dashboard.member_merge`, after its checks."""
    for one in _parts(session, twin_id):
        own = session.get(Participation, (one.campaign_id, kept_id))
        if one.state in _HERE:
            _take_part(session, act, one, own, kept_id)
        if one.state is ParticipationState.joined:
            one.state = transition(
                PARTICIPATION, one.state, ParticipationState.left, msg("The participation")
            )
            one.answered_at = act.at
        elif one.state is ParticipationState.invited:
            session.delete(one)
    session.flush()


def _take_part(
    session: Session, act: Actor, one: Participation, own: Participation | None, kept_id: str
) -> None:
    if own is None:
        session.add(
            Participation(
                campaign_id=one.campaign_id,
                member_id=kept_id,
                state=one.state,
                invited_at=one.invited_at,
                answered_at=one.answered_at,
                reason=one.reason,
            )
        )
    elif own.state is ParticipationState.invited and one.state is ParticipationState.joined:
        own.state = transition(PARTICIPATION, own.state, ParticipationState.joined, msg("The participation"))
        own.answered_at = one.answered_at
    else:
        return
    log.append(
        session,
        act,
        "campaigns:participation:moved",
        one.campaign_id,
        {"member": kept_id, "twin": one.member_id},
    )


def _parts(session: Session, member_id: str) -> list[Participation]:
    query = sa.select(Participation).where(Participation.member_id == member_id)
    return list(session.scalars(query.order_by(Participation.campaign_id)))
