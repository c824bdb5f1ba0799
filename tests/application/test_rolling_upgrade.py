"""Old nodes run on the new schema until each has been restarted (docs/operations.md, "Upgrading").

A migration may therefore only add. One that does more must raise ``min_revision`` (`portal.db.migrations`),
so that older code refuses to start.
"""

import pytest
import sqlalchemy as sa

from portal import db
from tests.conftest import ROOT

VERSIONS = sorted((ROOT / "migrations" / "versions").glob("*.py"))
SINCE = "0030"
"""The rule applies to every later migration. There was no earlier release."""


def read_columns(engine: sa.Engine) -> dict[str, dict[str, tuple[str, bool]]]:
    """Return each column's type and whether an INSERT may omit it, by table and column name."""
    inspector = sa.inspect(engine)
    return {
        table: {
            column["name"]: (
                str(column["type"]),
                bool(column["nullable"] or column["default"] or column.get("primary_key")),
            )
            for column in inspector.get_columns(table)
        }
        for table in inspector.get_table_names()
    }


def list_breaking_changes(before: dict, after: dict) -> list[str]:
    """Return the changes in schema *after* that break code written for schema *before*."""
    changes = [f"{table} was dropped" for table in before if table not in after]
    for table in before.keys() & after.keys():
        old, new = before[table], after[table]
        changes += [f"{table}.{name} was dropped" for name in old if name not in new]
        changes += [
            f"{table}.{name} changed type" for name in old.keys() & new.keys() if old[name][0] != new[name][0]
        ]
        changes += [
            f"{table}.{name} is required"
            for name, (_type, is_optional) in new.items()
            if not is_optional and (name not in old or old[name][1])
        ]
    return sorted(changes)


@pytest.mark.integration
def test_each_migration_is_compatible_with_old_code_or_raises_the_minimum_revision(tmp_path):
    database = db.Database(f"sqlite:///{tmp_path / 'rolling.db'}")
    try:
        db.run_migrations(database, SINCE)
        before, broken = read_columns(database.write), {}
        for path in VERSIONS:
            if path.name[:4] > SINCE:
                minimum = db.migrations._get_min_revision(database)
                db.run_migrations(database, path.name[:4])
                after = read_columns(database.write)
                is_declared = minimum < db.migrations._get_min_revision(database) <= path.name[:4]
                if (changes := list_breaking_changes(before, after)) and not is_declared:
                    broken[path.name] = changes
                before = after
    finally:
        database.dispose()
    assert broken == {}


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ("CREATE TABLE more (id TEXT NOT NULL)", []),
        ("ALTER TABLE thing ADD COLUMN more TEXT", []),
        ("ALTER TABLE thing ADD COLUMN more TEXT NOT NULL DEFAULT 'x'", []),
        ("DROP TABLE thing", ["thing was dropped"]),
        ("ALTER TABLE thing DROP COLUMN name", ["thing.name was dropped"]),
        ("ALTER TABLE thing RENAME COLUMN name TO title", ["thing.name was dropped"]),
        ("DROP TABLE thing; CREATE TABLE thing (id TEXT, name INTEGER)", ["thing.name changed type"]),
        ("DROP TABLE thing; CREATE TABLE thing (id TEXT, name TEXT NOT NULL)", ["thing.name is required"]),
        (
            "DROP TABLE thing; CREATE TABLE thing (id TEXT, name TEXT, a TEXT NOT NULL)",
            ["thing.a is required"],
        ),
    ],
)
def test_schema_changes_that_break_old_code_are_detected(change, expected):
    engine = sa.create_engine("sqlite://", poolclass=sa.StaticPool)
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE thing (id TEXT, name TEXT)")
    before = read_columns(engine)
    with engine.begin() as connection:
        for statement in change.split("; "):
            connection.exec_driver_sql(statement)
    assert list_breaking_changes(before, read_columns(engine)) == expected
    engine.dispose()
