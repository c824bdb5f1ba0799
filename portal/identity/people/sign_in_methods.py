"""Describe many accounts' ways of signing in as SQL, for other packages to join. Callers check access."""

from __future__ import annotations

from typing import Any, NamedTuple

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.identity.models import OidcIdentity, OidcProvider, Passkey, Person, Totp


class _Conditions(NamedTuple):
    is_linked: sa.ColumnElement[bool]
    """Linked to any identity provider, even a disabled one."""
    can_sign_in: sa.ColumnElement[bool]
    """Has a password, a passkey, or an account at one of the member's enabled providers."""
    takes_no_code: sa.ColumnElement[bool]
    """Has an authenticator app, or an account at any enabled provider."""


def select_accounts() -> sa.Subquery:
    """Return a subquery with each person's ``id``, ``email_key``, ``disabled_at`` and ``has_password``."""
    has_password = Person.password_hash.is_not(None).label("has_password")
    return sa.select(Person.id, Person.email_key, Person.disabled_at, has_password).subquery()


def build_sign_in_conditions(account: sa.Subquery, member_id: sa.SQLColumnExpression[Any]) -> _Conditions:
    """Return conditions on a row of `select_accounts` whose person is to act for the member."""
    is_linked = sa.exists().where(OidcIdentity.person_id == account.c.id)
    has_provider = is_linked.where(
        OidcProvider.id == OidcIdentity.provider_id, OidcProvider.disabled_at.is_(None)
    )
    has_passkey = sa.exists().where(Passkey.person_id == account.c.id, Passkey.revoked_at.is_(None))
    return _Conditions(
        is_linked,
        account.c.has_password | has_passkey | has_provider.where(OidcProvider.member_id == member_id),
        has_provider | sa.exists().where(Totp.person_id == account.c.id),
    )


def list_covered_domains(session: Session) -> set[tuple[str | None, str]]:
    """Return each member id and email domain that has an enabled identity provider."""
    query = sa.select(OidcProvider.member_id, OidcProvider.domains).where(OidcProvider.disabled_at.is_(None))
    return {(member_id, domain) for member_id, domains in session.execute(query) for domain in domains}
