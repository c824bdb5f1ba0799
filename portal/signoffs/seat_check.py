"""Who acts: whether it still may, asked again inside the transaction; and whether two are two people."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import Forbidden
from portal.core.i18n.messages import msg
from portal.core.permissions import POLICY, Permission, Role
from portal.members import service as members
from portal.members.authority_rules import same_name


def require_live_seat(session: Session, act: Actor, permission: Permission) -> Mapping[str, Any] | None:
    """Stop unless the acting person has a live seat with a role in effect that *permission* asks for.

    The roles in *act* were read when the request began. A seat that ended, or whose authority was
    withdrawn or has ended, must not bind anybody; its row is locked, so that a withdrawal at the same
    moment is before this act, or after it. Raises `Forbidden`. Returns on which authority the person acts,
    for the evidence (`members.authority_record`); None for the system.
    """
    if act.person_id is None or Role.system in act.roles:
        return None
    seat = members.hold_seat(session, act, *POLICY[permission].roles)
    if seat is None:
        raise Forbidden(
            msg("You may not do this any more: your seat has ended or its role is no longer in effect.")
        )
    return members.authority_record(session, seat.standing) if seat.standing else None


def is_same_person(act: Actor, person_id: str, name: str) -> bool:
    """Whether the acting person is this one, by account or by name.

    Where two people are wanted, one with two accounts is not two. Two who do share a name need a third.
    """
    return act.person_id == person_id or same_name(act.person_name, name)
