"""What somebody can see of the things that an address names, over all rooms.

Whoever lacks the role for an act is told so (403) of a thing that they can see. Of any other, another
company's above all, they are told what they would be told of one that does not exist (404): else the
difference would say that it exists (DESIGN §3.6).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import Forbidden, NotFound
from portal.correspondence import service as correspondence
from portal.drafting import service as drafting
from portal.evidence import service as evidence
from portal.identity import service as identity
from portal.letters import service as letters
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs.offline import service as offline

Parts = Mapping[str, Any]


def _own_reservation(session: Session, act: Actor, parts: Parts) -> None:
    ballot = signoffs.ballot(session, act, round_id=parts["round_id"])
    found = [one.reservation.id for one in ballot.acts if one.reservation is not None]
    if parts["reservation_id"] not in found:
        raise NotFound


_LOOKS: Final[Mapping[str, Callable[[Session, Actor, Parts], object]]] = {
    "campaign_id": lambda s, act, at: campaigns.get(s, act, at["campaign_id"]),
    "member_id": lambda s, act, at: members.get_member(s, act, member_id=at["member_id"]),
    "seat_id": lambda s, act, at: members.get_seat(s, act, seat_id=at["seat_id"]),
    "authority_id": lambda s, act, at: members.get_claim(s, act, claim_id=at["authority_id"]),
    "provider_id": lambda s, act, at: identity.provider(s, act, provider_id=at["provider_id"]),
    "letter_id": lambda s, act, at: drafting.letter(s, act, letter_id=at["letter_id"]),
    "revision_id": lambda s, act, at: drafting.revision(s, act, revision_id=at["revision_id"]),
    "round_id": lambda s, act, at: signoffs.get_round(s, act, round_id=at["round_id"]),
    "reservation_id": _own_reservation,
    "signoff_id": lambda s, act, at: signoffs.receipt(s, act, signoff_id=at["signoff_id"]),
    "heard_id": lambda s, act, at: offline.get(s, act, heard_id=at["heard_id"]),
    "exhibit_id": lambda s, act, at: evidence.exhibit(s, act, exhibit_id=at["exhibit_id"]),
    "issue_id": lambda s, act, at: letters.issue(s, act, at["issue_id"]),
    "delivery_id": lambda s, act, at: correspondence.delivery(s, act, delivery_id=at["delivery_id"]),
    "response_id": lambda s, act, at: correspondence.response(s, act, response_id=at["response_id"]),
    "inquiry_id": lambda s, act, at: correspondence.inquiry(s, act, inquiry_id=at["inquiry_id"]),
}
"""How each part of an address is looked at, by the rights of whoever asks; others are seen by nobody."""


def sees(session: Session, act: Actor, *, parts: Parts) -> bool:
    """Whether the act could look at everything that the *parts* of an address name."""
    named = [name for name in parts if name.endswith("_id")]
    try:
        for name in named:
            if name not in _LOOKS:
                return False
            _LOOKS[name](session, act, parts)
    except (NotFound, Forbidden):
        return False
    return True
