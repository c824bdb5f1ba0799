"""Actors with a fresh step-up proof, for calling use cases directly."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from portal.core.actor import Actor, StepUpProof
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
