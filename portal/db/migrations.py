"""Which migration a database is at, and bringing it to another."""

from __future__ import annotations

import logging
import time
from functools import cache
from typing import TYPE_CHECKING, Final, cast

import sqlalchemy as sa
from sqlalchemy.exc import OperationalError

from portal.core.paths import MIGRATIONS_DIR
from portal.db.engines import Database

if TYPE_CHECKING:
    from alembic.config import Config


_MIGRATION_LOCK = 7_205_759_403  # any number, the same for all nodes
_IN_USE: Final = {"55P03", "40P01"}  # lock not available, deadlock
_PAUSE: Final = 10.0
_AS_LONG_AS_IT_TAKES = (
    "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0; "
    "SET LOCAL idle_in_transaction_session_timeout = 0; SET LOCAL tcp_user_timeout = 0"
)


def take_your_time(connection: sa.Connection) -> None:
    """Let this transaction go on as long as it takes, whatever `Limits` say: a migration, a backup."""
    if connection.dialect.name != "sqlite":
        connection.exec_driver_sql(_AS_LONG_AS_IT_TAKES)


def _migrations() -> Config:
    from alembic.config import Config

    config = Config()
    config.set_main_option("script_location", str(MIGRATIONS_DIR).replace("%", "%%"))
    return config


@cache
def _numbers() -> frozenset[str]:
    """Those of all migrations, by the names of their files: Alembic (12 MB) is loaded only to migrate."""
    return frozenset(path.name[:4] for path in MIGRATIONS_DIR.glob("versions/[0-9]*.py"))


def _head() -> str:
    return max(_numbers())


def is_at_head(database: Database) -> bool:
    """Whether the newest migration has been applied; False too for an empty database."""
    return revision_of(database) == _head()


def is_behind(database: Database) -> bool:
    """Whether migrations that this program knows are missing.

    One that a newer program applied is no hindrance: programs run on the tables of the next one, so that
    nodes can be renewed one after the other. Migrations have numbers of four digits.
    """
    return (revision_of(database) or "") < _head()


def is_known(revision: str) -> bool:
    """Whether this portal has a migration of that number."""
    return revision in _numbers()


def revision_of(database: Database) -> str | None:
    """The newest migration that was applied; None for an empty database."""
    with database.read.connect() as connection:
        if not sa.inspect(connection).has_table("alembic_version"):
            return None
        return cast("str | None", connection.scalar(sa.text("SELECT version_num FROM alembic_version")))


def migrate(database: Database, revision: str = "head", *, down: bool = False) -> None:
    """Bring *database* up (or *down*) to a numbered migration, in one transaction.

    On PostgreSQL everybody queues behind a migration that waits for a table. So where one is in use for long,
    as by a backup, the migration steps back, and begins anew until it is free.
    """
    while True:
        try:
            return _migrate(database, revision, down=down)
        except OperationalError as error:
            if getattr(error.orig, "sqlstate", None) not in _IN_USE:
                raise
        logging.getLogger(__name__).warning("a table is in use, perhaps by a backup; the migration waits")
        time.sleep(_PAUSE)


def _migrate(database: Database, revision: str, *, down: bool) -> None:
    from alembic import command

    config = _migrations()
    with database.write.connect() as connection:
        if database.is_sqlite:
            # A table that is made anew is dropped in between, which keys in force would not let happen.
            # They can only be suspended outside a transaction; all are checked before it commits.
            _sqlite_keys(connection, in_force=False)
        try:
            with connection.begin():
                if not database.is_sqlite:  # nodes that start at once take turns
                    take_your_time(connection)
                    connection.execute(sa.select(sa.func.pg_advisory_xact_lock(_MIGRATION_LOCK)))
                    # Longer than the second after which autovacuum gives way.
                    connection.exec_driver_sql("SET LOCAL lock_timeout = '2s'")
                config.attributes["connection"] = connection
                (command.downgrade if down else command.upgrade)(config, revision)
                if database.is_sqlite and connection.exec_driver_sql("PRAGMA foreign_key_check").first():
                    raise RuntimeError("a migration left rows that refer to nothing")
        finally:
            if database.is_sqlite:
                _sqlite_keys(connection, in_force=True)


def _sqlite_keys(connection: sa.Connection, *, in_force: bool) -> None:
    driver = connection.connection.driver_connection
    assert driver is not None
    driver.execute(f"PRAGMA foreign_keys={'ON' if in_force else 'OFF'}")
