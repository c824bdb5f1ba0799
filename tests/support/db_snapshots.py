"""Database snapshots: fill a database once and copy it for later tests, which is ten times faster."""

import copy
import shutil
import tempfile
from collections.abc import Callable, Hashable
from pathlib import Path

import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id

_SNAPSHOTS: dict[tuple[Hashable, bool], tuple[str, object]] = {}
_FOLDER = tempfile.TemporaryDirectory(prefix="rensho-filled-")


def fill_or_restore[FillResult](key: Hashable, fill: Callable[[], FillResult]) -> FillResult:
    """Run *fill* on the current database and return its result. Later calls restore a snapshot.

    *key* identifies what *fill* depends on. A database that is not empty is always filled directly.
    """
    database = db.get_database()
    with database.read.connect() as connection:
        is_empty = not connection.scalar(sa.text("SELECT count(*) FROM log_entry"))
        # A copy replaces the whole database, so it must not pass one test's migration stamp to another.
        key = key, sa.inspect(connection).has_table("alembic_version")
    if not is_empty:
        return fill()
    snapshot = _SNAPSHOTS.get((key, database.is_sqlite))
    if snapshot is None:
        result = fill()
        _SNAPSHOTS[key, database.is_sqlite] = (save_snapshot(database), copy.deepcopy(result))
        return result
    location, result = snapshot
    restore_snapshot(database, location)
    return copy.deepcopy(result)  # type: ignore[return-value]


def save_snapshot(database: db.Database) -> str:
    """Save a snapshot of *database* and return its location, for `restore_snapshot`."""
    database.dispose()
    if database.is_sqlite:
        path = Path(_FOLDER.name) / f"{new_id()}.db"
        with database.write.connect() as connection:
            connection.exec_driver_sql("COMMIT")  # End the transaction that SQLAlchemy started.
            connection.exec_driver_sql(f"VACUUM INTO '{path}'")
            connection.exec_driver_sql("BEGIN")
        return str(path)
    name = "f" + new_id()
    _run_admin_sql(database, f"CREATE DATABASE {name} TEMPLATE {_database_name(database)} STRATEGY FILE_COPY")
    return name


def restore_snapshot(database: db.Database, where: str) -> None:
    """Replace the content of *database* with a snapshot from `save_snapshot`."""
    database.dispose()
    if database.is_sqlite:
        path = Path(database.url.removeprefix("sqlite:///"))
        # Use a new file: a cursor held by a traceback may still have a lock on the old one.
        for ending in ("", "-wal", "-shm"):
            path.with_name(path.name + ending).unlink(missing_ok=True)
        shutil.copyfile(where, path)
        return
    name = _database_name(database)
    _run_admin_sql(
        database, f"DROP DATABASE {name}", f"CREATE DATABASE {name} TEMPLATE {where} STRATEGY FILE_COPY"
    )


def copy_all(source: db.Database, target: db.Database) -> None:
    """Copy all rows of *source* into *target*, which has the same tables."""
    if target.is_sqlite:
        restore_snapshot(target, save_snapshot(source))
        return
    with source.read.connect() as reader, target.write.begin() as writer:
        # Disable foreign keys and triggers.
        writer.exec_driver_sql("SET LOCAL session_replication_role = replica")
        for table in db.Base.metadata.sorted_tables:
            writer.execute(sa.delete(table))
            if rows := [dict(row) for row in reader.execute(sa.select(table)).mappings()]:
                writer.execute(table.insert(), rows)


def _database_name(database: db.Database) -> str:
    return str(sa.make_url(database.url).database)


def _run_admin_sql(database: db.Database, *statements: str) -> None:
    url = sa.make_url(database.url).set(database="postgres")
    engine = sa.create_engine(url, isolation_level="AUTOCOMMIT")
    with engine.connect() as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)
    engine.dispose()
