"""Insert placeholder rows and change stored ones, without the checks of the use cases."""

from collections.abc import Container, Mapping
from datetime import UTC, date, datetime
from functools import cache
from hashlib import sha256
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.db import Base, Instant, Json


def insert(session: Session, table: str, **values: Any) -> Mapping[str, Any]:
    """Insert a row with *values* and return it, generating required columns and referenced rows.

    If a row with this primary key exists, it is returned unchanged.
    """
    columns = Base.metadata.tables[table].columns
    row = dict(values)
    for key in Base.metadata.tables[table].foreign_key_constraints:
        if (
            len(key.columns) > 1 and not set(key.column_keys) & row.keys()
        ):  # A composite key must refer to a single row.
            referenced = insert(session, key.referred_table.name)
            row |= {element.parent.name: referenced[element.column.name] for element in key.elements}
    for column in columns:
        if (
            column.name in row
            or column.nullable
            or column.default is not None
            or column.server_default is not None
        ):
            continue
        if column.foreign_keys:
            (key,) = column.foreign_keys
            row[column.name] = insert(session, key.column.table.name)[key.column.name]
        else:
            row[column.name] = _placeholder_value(column)
    existing = _existing(session, Base.metadata.tables[table], row)
    if existing is None:
        session.execute(sa.insert(Base.metadata.tables[table]).values(**row))
    return existing or row


def insert_row(table: str, **values: Any) -> Mapping[str, Any]:
    """Call `insert` in a transaction of its own."""
    with db.transaction() as session:
        return insert(session, table, **values)


def _existing(session: Session, table: sa.Table, row: Mapping[str, Any]) -> Mapping[str, Any] | None:
    key = {column.name: row[column.name] for column in table.primary_key if column.name in row}
    match = session.execute(_select_by(table, *key), key).mappings().first()
    return dict(match) if match else None


@cache
def _select_by(table: sa.Table, *names: str) -> sa.Executable:
    return table.select().where(*(table.c[name] == sa.bindparam(name) for name in names))


def _placeholder_value(column: sa.Column[Any]) -> Any:
    kind = column.type
    if isinstance(kind, Json):
        return {}
    if isinstance(kind, Instant):
        return datetime(2026, 11, 1, tzinfo=UTC)
    if isinstance(kind, sa.Enum):
        return (kind.enum_class and next(iter(kind.enum_class))) or kind.enums[0]
    if isinstance(kind, sa.Boolean):
        return False
    if isinstance(kind, sa.Integer):
        return 1
    if isinstance(kind, sa.Date):
        return date(2026, 11, 1)
    if isinstance(kind, sa.LargeBinary):
        return b"x"
    return new_id()[-(getattr(kind, "length", None) or 32) :]


def execute(statement) -> None:
    with db.transaction() as session:
        session.execute(statement)


def update(model: type, *where, **values: Any) -> None:
    execute(sa.update(model).where(*where).values(**values))


def insert_actors(*actors: Actor, **person: Any) -> None:
    """Insert the person and the member that each actor refers to."""
    with db.transaction() as session:
        for actor in actors:
            insert(session, "person", id=actor.person_id, **person)
            if actor.member_id:
                insert(session, "member", id=actor.member_id, names={"en": f"Member {actor.member_id[-4:]}"})


def insert_campaign(campaign_id: str, states: Mapping[str, str], **values: Any) -> None:
    """Insert a campaign, in which the members that *states* names take part."""
    with db.transaction() as session:
        insert(session, "campaign", id=campaign_id, **{"addressee": {"names": {"en": "X"}}, **values})
        for member_id, state in states.items():
            insert(session, "participation", campaign_id=campaign_id, member_id=member_id, state=state)


def query_column(query: str) -> list:
    with db.get_database().read.connect() as connection:
        return list(connection.scalars(sa.text(query)))


def update_row(model: type, key: str, **values: Any) -> None:
    update(model, model.id == key, **values)


def hash_rows(database: db.Database, skipped: Container[str], exempt: Container[str] = ()) -> dict[str, str]:
    """Return a digest of each table's rows, without *skipped* tables and *exempt* ``table.column`` names."""
    digests = {}
    with database.read.connect() as connection:
        for table in Base.metadata.sorted_tables:
            if table.name not in skipped:
                columns = [column for column in table.columns if str(column) not in exempt]
                rows = sorted(repr(tuple(row)) for row in connection.execute(sa.select(*columns)))
                digests[table.name] = sha256("\n".join(rows).encode()).hexdigest()
    return digests
