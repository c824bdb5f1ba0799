"""One's own links to company accounts: which there are, and how one is taken back. Use cases."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.identity.mfa.service import enrolled_factors
from portal.identity.models import OidcIdentity, OidcProvider, Person
from portal.identity.people.service import current_person
from portal.identity.sso import providers
from portal.identity.sso.discovery import host_of


@dataclass(frozen=True)
class LinkView:
    """A company account that somebody signs in with. ``in_use``: whether its provider lets anybody in."""

    id: str
    provider_id: str
    provider_name: str
    host: str
    created_at: datetime
    last_used_at: datetime
    in_use: bool


def links(session: Session, act: Actor) -> tuple[LinkView, ...]:
    """One's own, the oldest first."""
    query = (
        sa.select(OidcIdentity, OidcProvider)
        .join(OidcProvider, OidcProvider.id == OidcIdentity.provider_id)
        .where(OidcIdentity.person_id == current_person(act))
        .order_by(OidcIdentity.id)
    )
    return tuple(
        LinkView(
            one.id,
            row.id,
            row.name,
            host_of(row.issuer),
            one.created_at,
            one.last_used_at,
            row.disabled_at is None,
        )
        for one, row in session.execute(query).tuples()
    )


def unlink(session: Session, act: Actor, *, link_id: str) -> None:
    """Take a link back: sessions begun with it end, and the person is told by mail.

    Raises `NotFound` for anybody else's, `Conflict` for the last way in: nobody locks themselves out.
    """
    require_permission(act, Permission.link_change, about=step_up_binding("unlink", link_id))
    row = session.get(OidcIdentity, link_id, with_for_update=True, populate_existing=True)
    if row is None or row.person_id != current_person(act):
        raise NotFound
    person = session.get_one(Person, row.person_id, with_for_update=True)
    if not _other_ways_in(session, person, row.id):
        raise Conflict(msg("This is your only way in. Set a password first, then unlink it."))
    provider = session.get_one(OidcProvider, row.provider_id)
    providers.end_sessions_of(session, act, provider_id=row.provider_id, person_id=person.id)
    session.delete(row)
    session.flush()
    log.append(session, act, "identity:link:ended", link_id, {"provider": provider.id})
    providers.tell(session, act, person, "unlinked", provider, link_id)


def _other_ways_in(session: Session, person: Person, link_id: str) -> bool:
    """Whether the person can come in without this link: by password, passkey or another company's account."""
    if person.password_hash is not None or enrolled_factors(session, person.id).passkeys:
        return True
    others = (
        sa.select(OidcIdentity.id)
        .join(OidcProvider, OidcProvider.id == OidcIdentity.provider_id)
        .where(
            OidcIdentity.person_id == person.id,
            OidcIdentity.id != link_id,
            OidcProvider.disabled_at.is_(None),
        )
    )
    return session.scalar(others.limit(1)) is not None
