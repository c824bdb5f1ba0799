"""Migrations are numbered consecutively, can be reversed with data, and produce the models' schema."""

import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.runtime.migration import MigrationContext

from portal import db
from tests.support.repository import VERSIONS


def test_migrations_are_numbered_without_gaps():
    numbers = [re.match(r"(\d{4})_\w+\.py$", path.name)[1] for path in VERSIONS]
    assert numbers == [f"{number:04d}" for number in range(1, len(numbers) + 1)]


def test_migrated_schema_matches_models(empty_database):
    db.run_migrations(empty_database)
    with empty_database.write.connect() as connection:
        context = MigrationContext.configure(
            connection, opts={"compare_type": True, "compare_server_default": True}
        )
        differences = compare_metadata(context, db.Base.metadata)
    differences = [difference for difference in differences if not _is_type_difference(difference)]
    assert differences == []
    migrated = _read_schema(empty_database)
    with empty_database.write.begin() as connection:
        db.Base.metadata.drop_all(connection)
    with empty_database.write.begin() as connection:
        db.Base.metadata.create_all(connection)
    assert migrated == _read_schema(empty_database)


def _is_type_difference(difference):
    """SQLite reflects Instant, Json and enum columns as their storage types."""
    return isinstance(difference, list) and all(change[0] == "modify_type" for change in difference)


def _read_schema(database):
    """Return the tables with their columns, constraints, indexes and triggers, as the database reports them."""
    if database.is_sqlite:
        with database.write.connect() as connection:
            rows = connection.exec_driver_sql(
                "SELECT type, name, sql FROM sqlite_master WHERE tbl_name != 'alembic_version' AND sql IS NOT NULL"
            ).all()
        return {
            (kind, name): " ".join(sorted(re.split(r"[\s,()]+", sql.replace('"', ""))))
            for kind, name, sql in rows
        }
    schema = {}
    inspector = sa.inspect(database.write)
    for table in inspector.get_table_names():
        if table == "alembic_version":
            continue
        schema[table] = {
            "columns": sorted(
                (c["name"], str(c["type"]), c["nullable"], c["comment"]) for c in inspector.get_columns(table)
            ),
            "pk": inspector.get_pk_constraint(table),
            "fk": sorted(map(str, inspector.get_foreign_keys(table))),
            "uq": sorted(map(str, inspector.get_unique_constraints(table))),
            "ix": sorted(map(str, inspector.get_indexes(table))),
            "ck": sorted(map(str, inspector.get_check_constraints(table))),
        }
    with database.write.connect() as connection:
        schema["triggers"] = sorted(
            connection.exec_driver_sql(
                "SELECT tgname, pg_get_triggerdef(oid) FROM pg_trigger WHERE NOT tgisinternal"
            )
        )
    return schema


@pytest.mark.integration
def test_all_migrations_downgrade_with_demo_data_and_upgrade_again(empty_database, tmp_path):
    from portal.config.settings import Settings
    from portal.letters.installation import open_installation
    from portal.notifications import delivery, mailer
    from portal.rehearsal import demo

    settings = Settings(data_dir=tmp_path / "data", database_url=empty_database.url, secret_key="s" * 40)
    (tmp_path / "data").mkdir()
    db.run_migrations(empty_database)
    mailer.configure_mailer(delivery.create_mailer(settings))
    demo.create_demo_data(datetime.now(UTC), open_installation(settings))
    for path in reversed(VERSIONS):
        number = int(path.name[:4]) - 1
        db.run_migrations(empty_database, f"{number:04d}" if number else "base", down=True)
    assert set(sa.inspect(empty_database.write).get_table_names()) == {"alembic_version"}
    db.run_migrations(empty_database)
    assert db.is_schema_at_head(empty_database)
    assert Path(settings.data_dir).is_dir()
