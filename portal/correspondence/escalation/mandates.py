"""Whether the association may negotiate a licence: the members' mandates, and counsel's gate.

The mandate of a sign-off excludes negotiation (DESIGN §2), so this is one of its own. Competitors that
negotiate together may be a cartel, and whether they are depends on who they are: counsel's opinion holds
for just the circle it was given for.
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
from portal.correspondence.models import Mandate, Opinion
from portal.correspondence.visibility import require_part
from portal.members import service as members

WORDS: Final = msg(
    "We authorise the association to negotiate with the addressee of this campaign, in our name, the "
    "framework of a licence. It may not agree on prices, conclude a contract or settle for us. We stay free "
    "to negotiate by ourselves, and may revoke this mandate at any time."
)
_NO_MANDATE: Final = msg(
    "No member has given a mandate to negotiate. A signatory gives it on the page “Correspondence”."
)


@dataclass(frozen=True)
class Gate:
    """Who gave the mandate (names by language), the digest of that circle, and what counsel said of it.

    ``cleared`` is None while counsel has said nothing of this circle.
    """

    names: tuple[Mapping[str, str], ...]
    circle: str
    cleared: bool | None = None
    reason: str = ""

    @property
    def closed(self) -> LazyMessage | None:
        """Why the term sheet does not open; None: it does."""
        if not self.names:
            return _NO_MANDATE
        if not self.cleared:
            return msg("Counsel has not cleared that just these members negotiate together.")
        return None


def own_mandate(session: Session, act: Actor, *, campaign_id: str) -> datetime | None:
    """Since when (UTC) the acting member's mandate stands. Raises `NotFound` unless it takes part."""
    require_permission(act, Permission.correspondence_read)
    require_part(session, act, campaign_id)
    return _standing(session, campaign_id).get(act.member_id or "")


def place_mandate(session: Session, act: Actor, *, campaign_id: str, given: bool) -> None:
    """The acting member gives its mandate, or revokes it; the same once more changes nothing."""
    require_permission(act, Permission.mandate_give, about=step_up_binding(campaign_id, str(given)))
    campaigns.lock_campaign(session, campaign_id)
    if (own_mandate(session, act, campaign_id=campaign_id) is not None) == given:
        return
    row = Mandate(
        campaign_id=campaign_id,
        number=_next(session, Mandate, campaign_id),
        member_id=act.member_id,
        given=given,
        words=WORDS.render(act.language),
        at=act.at,
        placed_by=act.person_id,
    )
    session.add(row)
    kind = "correspondence:mandate:given" if given else "correspondence:mandate:revoked"
    log.append(session, act, kind, campaign_id, {"member": act.member_id, "words": digest_of(row.words)})


def gate(session: Session, act: Actor, *, campaign_id: str) -> Gate:
    """How the gate stands, for staff. The mandate of a member that has left the campaign has ended."""
    require_permission(act, Permission.board_read)
    joined = {one.member_id for one in campaigns.participants(session, campaign_id) if one.state == "joined"}
    ids = sorted(joined & _standing(session, campaign_id).keys())
    names, circle = tuple(one.names for one in members.roll_members(session, ids)), digest_of(ids)
    query = sa.select(Opinion).where(Opinion.campaign_id == campaign_id).order_by(Opinion.number.desc())
    said = session.scalar(query.limit(1))
    if said is None or said.circle != circle:
        return Gate(names, circle)
    return Gate(names, circle, said.cleared, said.reason)


def decide(
    session: Session, act: Actor, *, campaign_id: str, circle: str, cleared: bool, reason: str
) -> None:
    """Counsel's opinion on the *circle* that was shown.

    Raises `StaleDataError` where that is another now, `Conflict` where it is empty, `Invalid` without a reason.
    """
    require_permission(act, Permission.wording_clear)
    campaigns.lock_campaign(session, campaign_id)
    now = gate(session, act, campaign_id=campaign_id)
    if not now.names:
        raise Conflict(_NO_MANDATE)
    if now.circle != circle:
        raise StaleDataError(
            msg("A mandate was given or revoked after you opened this page. Read the names again.")
        )
    row = Opinion(
        campaign_id=campaign_id,
        number=_next(session, Opinion, campaign_id),
        circle=circle,
        cleared=cleared,
        reason=validators.text("reason", reason),
        at=act.at,
        decided_by=act.person_id,
    )
    session.add(row)
    payload = {"circle": circle, "cleared": cleared}
    log.append(session, act, "correspondence:negotiation:decided", campaign_id, payload)


def _standing(session: Session, campaign_id: str) -> dict[str, datetime]:
    query = sa.select(Mandate).where(Mandate.campaign_id == campaign_id).order_by(Mandate.number)
    latest = {row.member_id: row for row in session.scalars(query)}
    return {member_id: row.at for member_id, row in latest.items() if row.given}


def _next(session: Session, table: type[Mandate | Opinion], campaign_id: str) -> int:
    last = session.scalar(sa.select(sa.func.max(table.number)).where(table.campaign_id == campaign_id))
    return (last or 0) + 1
