"""Fixtures for monitoring tests: an installation at the newest migration, on either database."""

import pytest

from portal import db
from portal.letters.installation import Installation
from tests.letters.world import open_test_installation


def set_migration(database: db.Database, number: str | None) -> None:
    """Stamp the database with the migration *number*, or clear the stamp if it is None."""
    with database.write.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE IF NOT EXISTS alembic_version (version_num VARCHAR(32))")
        connection.exec_driver_sql("DELETE FROM alembic_version")
        if number:
            connection.exec_driver_sql(f"INSERT INTO alembic_version VALUES ('{number}')")
    if database.is_sqlite:
        with database.write.connect() as connection:
            connection.exec_driver_sql("COMMIT")


@pytest.fixture
def installation(database, tmp_path) -> Installation:
    set_migration(database, db.migrations._get_head_revision())
    return open_test_installation(tmp_path / "installation")
