"""Sign in, and confirm one's identity again, at a provider."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.permissions import Role
from portal.identity.models import SignInSession
from portal.identity.sessions import load_session
from portal.identity.sso.errors import OidcError
from portal.identity.sso.login import start_sso_reauthentication
from tests.support.actors import make_anonymous_actor
from tests.support.sso.world import BROWSER, SsoWorld


def signed_in(world: SsoWorld, person_id: str = "", *, minutes: int = 0):
    """Return the actor and session token of a user who signed in at the provider *minutes* ago."""
    result = world.sign_in()
    assert result.entered is not None
    at = datetime.now(UTC) - timedelta(minutes=minutes)
    view = db.fetch(load_session, result.entered.token, datetime.now(UTC))
    factors = tuple(replace(factor, at=at) for factor in view.factors)
    actor = make_anonymous_actor(
        person_id=person_id or view.person_id,
        member_id=world.member,
        roles=frozenset({Role.viewer}),
        factors=factors,
    )
    return actor, result.entered.token


def start_reauthentication(world: SsoWorld, actor, provider: str = "") -> str:
    return start_sso_reauthentication(
        actor, provider_id=provider or world.provider, browser=BROWSER, setup=world.setup
    )


def finish_reauthentication(world: SsoWorld, actor, token: str, response):
    return world.back(response, actor=actor, token=token)


def reauthenticate(world: SsoWorld, actor, token: str):
    return finish_reauthentication(
        world, actor, token, world.server.authorize(start_reauthentication(world, actor))
    )


def assert_rejected(reason: str, call, *given) -> None:
    with pytest.raises(OidcError) as caught:
        call(*given)
    assert caught.value.reason == reason


def age_sessions() -> None:
    """Backdate the factors of all sessions by half an hour."""
    old = (datetime.now(UTC) - timedelta(minutes=30)).isoformat()
    with db.transaction() as session:
        for row in session.scalars(sa.select(SignInSession)):
            row.factors = [{**factor, "at": old} for factor in row.factors]
