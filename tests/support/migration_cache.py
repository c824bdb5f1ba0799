"""A pytest plugin for tests of restores, each of which first migrates an empty database."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.db import migrations

_POSTGRES_STATEMENTS: list[tuple[str, object]] = []
"""What the longest migration of an empty PostgreSQL database executed."""


@pytest.fixture
def replayed_migrations(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give an empty database its schema without Alembic, if possible. One with tables is really migrated."""
    migrate, head = migrations._attempt_migration, migrations._get_head_revision()

    def migrate_or_replay(database: db.Database, revision: str, *, down: bool) -> None:
        if down or set(sa.inspect(database.read).get_table_names()) - {"alembic_version"}:
            return migrate(database, revision, down=down)
        with database.write.begin() as connection:
            connection.exec_driver_sql("DROP TABLE IF EXISTS alembic_version")  # A downgrade leaves it.
        number = head if revision == "head" else revision
        if database.is_sqlite:  # The cached_migrations fixture has a copy of the head.
            return migrate(database, "head" if number == head else number, down=False)
        for index, (statement, _) in enumerate(_POSTGRES_STATEMENTS, 1):
            if f"alembic_version SET version_num='{number}'" in statement:
                with database.write.begin() as connection:
                    for arguments in _POSTGRES_STATEMENTS[:index]:
                        connection.exec_driver_sql(*arguments)
                return None
        executed = []

        def record(_connection, _cursor, statement, parameters, *_) -> None:
            executed.append((statement, parameters))

        sa.event.listen(database.write, "after_cursor_execute", record)
        migrate(database, number, down=False)
        sa.event.remove(database.write, "after_cursor_execute", record)
        _POSTGRES_STATEMENTS[:] = executed
        return None

    monkeypatch.setattr(migrations, "_attempt_migration", migrate_or_replay)
