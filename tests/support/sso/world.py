"""A single sign-on test scenario: two companies, their users, a provider and a simulated browser."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from typing import Any

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import Actor, StepUpProof
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity.models import SignInSession
from portal.identity.people.service import create_person
from portal.identity.sessions import load_session
from portal.identity.sso import discovery, providers
from portal.identity.sso.errors import OidcError
from portal.identity.sso.login import (
    AuthorizationResponse,
    complete_sso_flow,
    start_sso_link,
    start_sso_reauthentication,
    start_sso_sign_in,
)
from portal.identity.sso.providers import SsoConfig
from portal.lib.http_client import EgressPolicy
from portal.members.invitations.answers import SsoRegistryAdapter
from tests.support.actors import make_actor, make_anonymous_actor, system_now
from tests.support.rows import insert, insert_row, query_column
from tests.support.sso.mock_provider import (
    CLIENT,
    SECRET,
    SUBJECT,
    MockProvider,
    ProviderFaults,
    run_mock_provider,
)

TOKEN = "t0ken" * 8 + "xyz"  # In the format of real link tokens.
BROWSER = "b" * 43
EGRESS_POLICY = EgressPolicy(loopback=True)


def count_sign_in_rows() -> dict[str, int]:
    """Return the row counts of the tables that a sign-in writes to."""
    sources = {table: table for table in ("session", "oidc_identity", "person", "seat", "message")}
    sources["accepted"] = "invitation WHERE state = 'accepted'"
    return {name: query_column(f"SELECT count(*) FROM {source}")[0] for name, source in sources.items()}


@dataclass
class SsoWorld:
    """The portal's state, with one provider for Mizuki. ``mina`` is linked to it and ``aya`` is not."""

    server: MockProvider
    setup: SsoConfig
    member: str = ""
    other: str = ""
    mina: str = ""
    aya: str = ""
    provider: str = ""
    before: dict[str, int] = field(default_factory=dict)

    def fill(self) -> SsoWorld:
        """Create the members, the users, the provider and Mina's link to it."""
        discovery._cache.clear()
        self.server.faults = ProviderFaults()
        self.member = insert_row(
            "member", id=new_id(), slug="mizuki", names={"en": "Mizuki Publishing Inc."}
        )["id"]
        self.other = insert_row("member", id=new_id(), slug="hoshi", names={"en": "Hoshi Music Inc."})["id"]
        self.mina = db.run(self.person, system_now(), "mina@mizuki.example", self.member)
        self.aya = db.run(self.person, system_now(), "aya@mizuki.example", self.member)
        self.provider = self.add_provider(self.member)
        db.run(self._link, make_anonymous_actor(), person_id=self.mina)
        self.before = count_sign_in_rows()
        return self

    @staticmethod
    def person(session, actor, email: str, *members: str | None) -> str:
        """Create a user with a viewer's seat at each of *members*, and return the user's ID."""
        created = create_person(session, actor, email=email, name=email.partition("@")[0], language="en")
        for member in members:
            insert(session, "seat", id=new_id(), person_id=created.id, member_id=member, roles=["viewer"])
        return created.id

    def add_provider(self, member: str | None, issuer: str = "", admin=None, **changes: Any) -> str:
        """Add a provider as an administrator and return its ID."""
        admin = admin or make_anonymous_actor(
            roles=frozenset({Role.administrator}), proof=StepUpProof(None, "", datetime.now(UTC))
        )
        defaults = {
            "name": "Mizuki",
            "issuer": issuer or self.server.issuer,
            "client_id": CLIENT,
            "secret": SECRET,
            "domains": ["mizuki.example"],
            "max_age": timedelta(hours=12),
        }
        return db.run(
            providers.add_provider, admin, member_id=member, setup=self.setup, **{**defaults, **changes}
        ).id

    def _link(self, session, _actor, *, person_id: str, subject: str = SUBJECT) -> None:
        identity = {"provider_id": self.provider, "issuer": self.server.issuer, "subject": subject}
        insert(session, "oidc_identity", id=new_id(), person_id=person_id, **identity)

    def invite(self, email: str = "mina2@mizuki.example", *, member: str | None = "", **changes: Any) -> str:
        """Create an invitation and return its token hash."""
        token_hash = sha256(TOKEN.encode()).hexdigest()
        insert_row(
            "invitation",
            id=new_id(),
            member_id=self.member if member == "" else member,
            email=email,
            email_key=email,
            name="",
            roles=["viewer"],
            token_hash=token_hash,
            by_staff=True,
            language="en",
            **{"state": "pending", "expires_at": datetime.now(UTC) + timedelta(days=1), **changes},
        )
        self.before = count_sign_in_rows()
        return token_hash

    def update(self, statement: str, **values: Any) -> None:
        with db.transaction() as session:
            session.execute(sa.text(statement), values)

    # --- Browser simulation ---

    def begin(
        self, *, provider: str = "", browser: str = BROWSER, actor: Actor | None = None, **more: Any
    ) -> str:
        """Start a sign-in and return the provider's authorization URL."""
        return start_sso_sign_in(
            actor or make_anonymous_actor(),
            provider_id=provider or self.provider,
            browser=browser,
            setup=self.setup,
            **more,
        )

    def back(
        self,
        response: dict[str, Any],
        *,
        provider: str = "",
        browser: str = BROWSER,
        actor: Actor | None = None,
        **more: Any,
    ):
        """Complete the flow with the callback parameters in *response*."""
        return complete_sso_flow(
            actor or make_anonymous_actor(),
            provider_id=provider or self.provider,
            response=AuthorizationResponse(**response),
            browser=browser,
            setup=self.setup,
            registry=SsoRegistryAdapter(),
            **more,
        )

    def sign_in(self, **more: Any):
        """Run a complete sign-in, from the redirect to the callback."""
        return self.back(self.server.authorize(self.begin(**more)))

    def signed_in(self, person_id: str, *, member: str | None = "") -> Actor:
        """Return an actor for a signed-in user with a fresh step-up proof."""
        return make_actor(Role.viewer, person_id=person_id, member_id=self.member if member == "" else member)

    def link(self, person_id: str, **more: Any):
        """Link a company account to a signed-in user."""
        actor = self.signed_in(person_id)
        provider = more.pop("provider", self.provider)
        auth_url = start_sso_link(
            actor, provider_id=provider, browser=BROWSER, setup=self.setup, registry=SsoRegistryAdapter()
        )
        return self.back(self.server.authorize(auth_url), actor=more.pop("actor", actor), provider=provider)


@pytest.fixture(scope="module")
def mock_provider() -> Iterator[MockProvider]:
    with run_mock_provider() as provider:
        yield provider


@pytest.fixture
def sso_config() -> SsoConfig:
    """The portal's single sign-on configuration."""
    return SsoConfig("http://localhost:8000", "k" * 40, EGRESS_POLICY)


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
