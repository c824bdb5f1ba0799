"""Databases that many tests begin with are filled once and copied, which takes a tenth of the time."""

from __future__ import annotations

import copy
import shutil
import tempfile
from collections.abc import Callable, Hashable
from pathlib import Path
from typing import TypeVar

import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id

Made = TypeVar("Made")

_KEPT: dict[tuple[Hashable, bool], tuple[str, object]] = {}
_FOLDER = tempfile.TemporaryDirectory(prefix="rensho-filled-")


def filled(key: Hashable, fill: Callable[[], Made]) -> Made:
    """What *fill* gives after it has filled the database in use; the next time its content is copied.

    A database that holds something already is filled as it is. *key* says what *fill* depends on.
    """
    database = db.current()
    with database.read.connect() as connection:
        fresh = not connection.scalar(sa.text("SELECT count(*) FROM log_entry"))
        # A copy replaces the whole database, so it must not pass one test's migration stamp to another.
        key = key, sa.inspect(connection).has_table("alembic_version")
    if not fresh:
        return fill()
    found = _KEPT.get((key, database.is_sqlite))
    if found is None:
        made = fill()
        _KEPT[key, database.is_sqlite] = (keep(database), copy.deepcopy(made))
        return made
    where, made = found
    take(database, where)
    return copy.deepcopy(made)  # type: ignore[return-value]


def keep(database: db.Database) -> str:
    """Put a copy of *database* aside; where it is, for `take`."""
    database.dispose()
    if database.is_sqlite:
        path = Path(_FOLDER.name) / f"{new_id()}.db"
        with database.write.connect() as connection:
            connection.exec_driver_sql("COMMIT")  # which SQLAlchemy's own BEGIN began
            connection.exec_driver_sql(f"VACUUM INTO '{path}'")
            connection.exec_driver_sql("BEGIN")
        return str(path)
    name = "f" + new_id()
    _administer(database, f"CREATE DATABASE {name} TEMPLATE {_name(database)} STRATEGY FILE_COPY")
    return name


def take(database: db.Database, where: str) -> None:
    """Have in *database* what `keep` has put aside, and nothing else."""
    database.dispose()
    if database.is_sqlite:
        path = Path(database.url.removeprefix("sqlite:///"))
        # A new file: a cursor that a traceback still holds keeps its connection, and a lock on the old one.
        for ending in ("", "-wal", "-shm"):
            path.with_name(path.name + ending).unlink(missing_ok=True)
        shutil.copyfile(where, path)
        return
    name = _name(database)
    _administer(
        database, f"DROP DATABASE {name}", f"CREATE DATABASE {name} TEMPLATE {where} STRATEGY FILE_COPY"
    )


def copy_all(source: db.Database, target: db.Database) -> None:
    """All rows of *source* into *target*, which has the same tables."""
    if target.is_sqlite:
        take(target, keep(source))
        return
    with source.read.connect() as there, target.write.begin() as here:
        here.exec_driver_sql("SET LOCAL session_replication_role = replica")  # in any order, past every guard
        for table in db.Base.metadata.sorted_tables:
            here.execute(sa.delete(table))
            if rows := [dict(row) for row in there.execute(sa.select(table)).mappings()]:
                here.execute(table.insert(), rows)


def _name(database: db.Database) -> str:
    return str(sa.make_url(database.url).database)


def _administer(database: db.Database, *statements: str) -> None:
    url = sa.make_url(database.url).set(database="postgres")
    engine = sa.create_engine(url, isolation_level="AUTOCOMMIT")
    with engine.connect() as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)
    engine.dispose()
