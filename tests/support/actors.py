"""Actors for calling use cases directly."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from portal.core.actor import Actor, StepUpProof, system_actor
from portal.core.digest import hash_token
from portal.core.ids import new_id
from portal.core.permissions import Role


def make_actor(
    *roles: Role,
    member_id: str | None = None,
    person_id: str | None = None,
    at: datetime | None = None,
    **changes,
) -> Actor:
    """Return an actor with these roles and a fresh step-up proof."""
    at = at or datetime.now(UTC)
    actor = Actor(
        at=at,
        person_id=person_id or new_id(),
        person_name="試験 花子",
        member_id=member_id,
        roles=frozenset(roles),
        proof=StepUpProof(None, "", at),
        language="en",
        address="192.0.2.7",
        user_agent="test",
        request_id=new_id(),
        authority="Head of Legal",
    )
    return replace(actor, **changes)


@pytest.fixture
def staff() -> Actor:
    """Return an actor with every staff role."""
    return make_actor(Role.case_manager, Role.counsel, Role.officer, Role.auditor, Role.administrator)


def refresh_actor(actor: Actor) -> Actor:
    """Return *actor* with its time and step-up proof set to now."""
    at = datetime.now(UTC)
    return replace(actor, at=at, proof=StepUpProof(None, "", at))


def system_now(**later) -> Actor:
    """Return the system actor, now or the `timedelta` of *later* from now."""
    return system_actor(datetime.now(UTC) + timedelta(**later))


def anonymous_actor(**later):
    """Return an anonymous actor, now or that much later."""
    return replace(system_now(**later), roles=frozenset())


def proven_invitee(token, **later):
    """Return an anonymous actor who has entered the code for the invitation that *token* opens."""
    return replace(anonymous_actor(**later), proven_invitation=hash_token(token))


def make_anonymous_actor(at: datetime | None = None, **changes: Any) -> Actor:
    """Return an anonymous actor."""
    actor = replace(
        system_actor(at or datetime.now(UTC)), roles=frozenset(), address="192.0.2.7", user_agent="test"
    )
    return replace(actor, **changes)
