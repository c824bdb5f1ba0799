"""All that the portal holds about one person, for that person (GDPR Art. 15 and 20).

Found by the tables themselves: every column that refers to people is looked through, so that nothing is left
out because somebody forgot to add it here.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from datetime import date, datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.db import Base, Instant
from portal.identity import service as identity
from portal.members import service as members
from portal.privacy.inventory import OWN


def gather(session: Session, act: Actor) -> Mapping[str, Any]:
    """The acting person's own data as JSON: account, seats, sign-ins, mail, and what they did when.

    Texts that a company wrote belong to the company and stay on its pages. Of a sign-off the person is given
    who, when, from where and how proven, as the evidence has it; not how the company voted.
    """
    require_permission(act, Permission.own_account_use)
    person = identity.people(session, [act.person_id or ""]).get(act.person_id or "")
    if person is None:
        raise NotFound
    addresses = {one.lower() for one in (person.email, *identity.earlier_addresses(session, person.id))}
    return {
        "format": "rensho/person/1",
        "made_at": act.at.isoformat(),
        "account": {
            "id": person.id,
            "name": person.name,
            "email": person.email,
            "language": person.language,
            "calendar": person.calendar,
            "timezone": person.timezone,
        },
        "seats": [
            {
                "for": dict(one.member_names) if one.member_names else "association",
                "title": dict(one.title),
                "roles": sorted(role.value for role in one.granted),
            }
            for one in members.seats_of(session, person.id)
        ],
        **{table: list(_own(session, table, person.id)) for table, columns in OWN.items() if columns},
        "mail": list(_mail(session, addresses)),
        "invitations": list(_invitations(session, addresses)),
        "signed": list(_signed(session, person.id)),
        "done": list(_done(session, person.id)),
    }


def _plain(row: sa.RowMapping) -> dict[str, Any]:
    return {
        key: value.isoformat() if isinstance(value, datetime | date) else value for key, value in row.items()
    }


def _rows(session: Session, table: str, columns: tuple[str, ...], where: Any) -> Iterator[dict[str, Any]]:
    held = Base.metadata.tables[table]
    query = sa.select(*(held.c[name] for name in columns)).where(where(held.c))
    return (_plain(row) for row in session.execute(query).mappings())


def _own(session: Session, table: str, person_id: str) -> Iterator[dict[str, Any]]:
    return _rows(session, table, OWN[table], lambda c: c.person_id == person_id)


def _mail(session: Session, addresses: Collection[str]) -> Iterator[dict[str, Any]]:
    columns = ("template", "language", "created_at", "sent_at", "state")
    return _rows(session, "message", columns, lambda c: sa.func.lower(c.recipient).in_(addresses))


def _invitations(session: Session, addresses: Collection[str]) -> Iterator[dict[str, Any]]:
    columns = ("email", "name", "title", "roles", "state", "created_at", "answered_at", "reason")
    return _rows(session, "invitation", columns, lambda c: sa.func.lower(c.email).in_(addresses))


def _signed(session: Session, person_id: str) -> Iterator[dict[str, Any]]:
    for row in _rows(session, "signoff", ("id", "at", "act"), lambda c: c.person_id == person_id):
        yield {"id": row["id"], "at": row["at"], "evidence": row["act"].get("evidence")}


def _done(session: Session, person_id: str) -> Iterator[dict[str, Any]]:
    """Everywhere else that the person's identifier stands: where, as what, and when."""
    for name, table in sorted(Base.metadata.tables.items()):
        if name in OWN:
            continue
        for column in table.columns:
            if not any(key.column.table.name == "person" for key in column.foreign_keys):
                continue
            when = _when(table, column.name)
            shown = [*table.primary_key.columns, *([when] if when is not None else [])]
            for row in session.execute(sa.select(*shown).where(column == person_id)).mappings():
                yield {"where": name, "as": column.name, **_plain(row)}


def _when(table: sa.Table, who: str) -> sa.Column[Any] | None:
    """The time that belongs to a column of a person: ``written_at`` to ``written_by``, else ``at``."""
    for name in (who.replace("_by", "_at"), "at", "created_at"):
        if name in table.columns and isinstance(table.columns[name].type, Instant):
            return table.columns[name]
    return None
