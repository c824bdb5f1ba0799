"""Old nodes run on the new tables until each has been restarted (docs/operations.md, "Upgrading").

So a migration only adds. One that does more says why that is no harm, or what has to be stopped first, in a
constant ``OLD_CODE`` of its file.
"""

import importlib.util

import pytest
import sqlalchemy as sa

from portal import db
from tests.conftest import ROOT

VERSIONS = sorted((ROOT / "migrations" / "versions").glob("*.py"))
SINCE = "0030"
"""Every migration after this one keeps the rule; there was no release before."""


def columns(engine: sa.Engine) -> dict[str, dict[str, tuple[str, bool]]]:
    """By table and column: the type, and whether a row may be written that does not name it."""
    inspector = sa.inspect(engine)
    return {
        table: {
            one["name"]: (str(one["type"]), bool(one["nullable"] or one["default"] or one.get("primary_key")))
            for one in inspector.get_columns(table)
        }
        for table in inspector.get_table_names()
    }


def in_the_way(before: dict, after: dict) -> list[str]:
    """What the program for the tables *before* stumbles over in those *after*."""
    found = [f"{table} is gone" for table in before if table not in after]
    for table in before.keys() & after.keys():
        old, new = before[table], after[table]
        found += [f"{table}.{name} is gone" for name in old if name not in new]
        found += [
            f"{table}.{name} has another type"
            for name in old.keys() & new.keys()
            if old[name][0] != new[name][0]
        ]
        found += [
            f"{table}.{name} must be given" for name, (_type, may_lack) in new.items()
            if not may_lack and (name not in old or old[name][1])
        ]  # fmt: skip
    return sorted(found)


def excuse(path) -> str:
    spec = importlib.util.spec_from_file_location(path.stem, path)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return getattr(module, "OLD_CODE", "")


def test_each_migration_leaves_the_old_program_running(tmp_path):
    database = db.Database(f"sqlite:///{tmp_path / 'rolling.db'}")
    try:
        db.run_migrations(database, SINCE)
        before, broken = columns(database.write), {}
        for path in VERSIONS:
            if path.name[:4] > SINCE:
                db.run_migrations(database, path.name[:4])
                after = columns(database.write)
                if (found := in_the_way(before, after)) and not excuse(path):
                    broken[path.name] = found
                before = after
    finally:
        database.dispose()
    assert broken == {}


@pytest.mark.parametrize(
    ("change", "found"),
    [
        ("CREATE TABLE more (id TEXT NOT NULL)", []),
        ("ALTER TABLE thing ADD COLUMN more TEXT", []),
        ("ALTER TABLE thing ADD COLUMN more TEXT NOT NULL DEFAULT 'x'", []),
        ("DROP TABLE thing", ["thing is gone"]),
        ("ALTER TABLE thing DROP COLUMN name", ["thing.name is gone"]),
        ("ALTER TABLE thing RENAME COLUMN name TO title", ["thing.name is gone"]),
        ("DROP TABLE thing; CREATE TABLE thing (id TEXT, name INTEGER)", ["thing.name has another type"]),
        ("DROP TABLE thing; CREATE TABLE thing (id TEXT, name TEXT NOT NULL)", ["thing.name must be given"]),
        (
            "DROP TABLE thing; CREATE TABLE thing (id TEXT, name TEXT, a TEXT NOT NULL)",
            ["thing.a must be given"],
        ),
    ],
)
def test_what_an_old_program_stumbles_over_is_seen(change, found):
    engine = sa.create_engine("sqlite://", poolclass=sa.StaticPool)
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE thing (id TEXT, name TEXT)")
    before = columns(engine)
    with engine.begin() as connection:
        for statement in change.split("; "):
            connection.exec_driver_sql(statement)
    assert in_the_way(before, columns(engine)) == found
    engine.dispose()
