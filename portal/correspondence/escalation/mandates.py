"""Members' mandates to negotiate a licence, and counsel's competition-law clearance.

The mandate in a sign-off excludes negotiation, so a separate one is needed. Whether competitors that
negotiate jointly form a cartel depends on who they are, so counsel's opinion applies only to the exact set of
members (the *circle*) that it was given for.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import Conflict, StaleDataError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.correspondence import validators
from portal.correspondence.models import NegotiationMandate, NegotiationOpinion
from portal.correspondence.visibility import require_participant
from portal.members import service as members

MANDATE_WORDING: Final = msg(
    "We authorise the association to negotiate, in our name, the framework of a licence with the "
    "recipient in this campaign. The association may not agree prices, conclude a contract or settle on "
    "our behalf. We remain free to negotiate independently and may revoke this mandate at any time."
)
_NO_MANDATE: Final = msg(
    "No member has granted a mandate to negotiate. Signers can grant one on the “Correspondence” page."
)


@dataclass(frozen=True)
class NegotiationClearance:
    """The members that gave the mandate (names by language), their digest, and counsel's opinion.

    ``cleared`` is None until counsel has given an opinion on this set of members.
    """

    names: tuple[Mapping[str, str], ...]
    circle: str
    cleared: bool | None = None
    reason: str = ""

    @property
    def unavailable_reason(self) -> LazyMessage | None:
        """The reason why the term sheet is unavailable, or None if it is available."""
        if not self.names:
            return _NO_MANDATE
        if not self.cleared:
            return msg("Counsel has not approved joint negotiation by these members.")
        return None


def get_mandate_time(session: Session, act: Actor, *, campaign_id: str) -> datetime | None:
    """Return when (UTC) the actor's member gave its current mandate, or None if it has none.

    Raise `NotFound` unless the member takes part in the campaign.
    """
    require_permission(act, Permission.correspondence_read)
    require_participant(session, act, campaign_id)
    return _get_active_mandates(session, campaign_id).get(act.member_id or "")


def set_mandate(session: Session, act: Actor, *, campaign_id: str, given: bool) -> None:
    """Give the mandate of the actor's member, or revoke it if *given* is False. This is idempotent."""
    require_permission(act, Permission.mandate_give, about=step_up_binding(campaign_id, str(given)))
    campaigns.lock_campaign(session, campaign_id)
    if given:  # The mandate is for negotiating a licence of the listed works.
        campaigns.require_collects_works(session, campaign_id)
    if (get_mandate_time(session, act, campaign_id=campaign_id) is not None) == given:
        return
    row = NegotiationMandate(
        campaign_id=campaign_id,
        number=_get_next_number(session, NegotiationMandate, campaign_id),
        member_id=act.member_id,
        given=given,
        words=MANDATE_WORDING.render(act.language),
        at=act.at,
        placed_by=act.person_id,
    )
    session.add(row)
    kind = "correspondence:mandate:given" if given else "correspondence:mandate:revoked"
    log.append(session, act, kind, campaign_id, {"member": act.member_id, "words": digest_of(row.words)})


def get_negotiation_clearance(session: Session, act: Actor, *, campaign_id: str) -> NegotiationClearance:
    """Return the clearance status, for staff. A mandate ends when its member leaves the campaign."""
    require_permission(act, Permission.board_read)
    joined_ids = {
        participant.member_id
        for participant in campaigns.list_participants(session, campaign_id)
        if participant.state == "joined"
    }
    ids = sorted(joined_ids & _get_active_mandates(session, campaign_id).keys())
    names, circle = tuple(member.names for member in members.roll_members(session, ids)), digest_of(ids)
    query = (
        sa.select(NegotiationOpinion)
        .where(NegotiationOpinion.campaign_id == campaign_id)
        .order_by(NegotiationOpinion.number.desc())
    )
    opinion = session.scalar(query.limit(1))
    if opinion is None or opinion.circle != circle:
        return NegotiationClearance(names, circle)
    return NegotiationClearance(names, circle, opinion.cleared, opinion.reason)


def record_negotiation_opinion(
    session: Session, act: Actor, *, campaign_id: str, circle: str, cleared: bool, reason: str
) -> None:
    """Record counsel's opinion on the set of members that was displayed, identified by *circle*.

    Raise `StaleDataError` if the set has changed, `Conflict` if it is empty, and `ValidationError` if there
    is no reason.
    """
    require_permission(act, Permission.wording_clear)
    campaigns.lock_campaign(session, campaign_id)
    clearance = get_negotiation_clearance(session, act, campaign_id=campaign_id)
    if not clearance.names:
        raise Conflict(_NO_MANDATE)
    if clearance.circle != circle:
        raise StaleDataError(
            msg("A member has just granted or revoked a mandate. Review the list of members again.")
        )
    row = NegotiationOpinion(
        campaign_id=campaign_id,
        number=_get_next_number(session, NegotiationOpinion, campaign_id),
        circle=circle,
        cleared=cleared,
        reason=validators.validate_required_text("reason", reason),
        at=act.at,
        decided_by=act.person_id,
    )
    session.add(row)
    payload = {"circle": circle, "cleared": cleared}
    log.append(session, act, "correspondence:negotiation:decided", campaign_id, payload)


def _get_active_mandates(session: Session, campaign_id: str) -> dict[str, datetime]:
    query = (
        sa.select(NegotiationMandate)
        .where(NegotiationMandate.campaign_id == campaign_id)
        .order_by(NegotiationMandate.number)
    )
    latest = {row.member_id: row for row in session.scalars(query)}
    return {member_id: row.at for member_id, row in latest.items() if row.given}


def _get_next_number(
    session: Session, table: type[NegotiationMandate | NegotiationOpinion], campaign_id: str
) -> int:
    last = session.scalar(sa.select(sa.func.max(table.number)).where(table.campaign_id == campaign_id))
    return (last or 0) + 1
