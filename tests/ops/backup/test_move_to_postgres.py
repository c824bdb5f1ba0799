"""SQLite has no column limits, so a move to PostgreSQL must cope with longer values or name them."""

import json

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import PortalError
from portal.ops.backup import dump
from tests.support.databases import ON_POSTGRES

pytestmark = pytest.mark.postgres


def get_category_length(database: db.Database) -> int:
    columns = sa.inspect(database.write).get_columns("roll_entry")
    return next(column["type"].length for column in columns if column["name"] == "category")


@pytest.mark.integration
def test_roll_category_is_wide_for_old_backups_and_after_an_upgrade(create_empty_installation):
    create_empty_installation("postgres")
    database = db.get_database()
    db.run_migrations(database, "0060")  # A backup of version 0.2 is loaded at this revision.
    assert get_category_length(database) == 64
    with database.write.begin() as connection:  # The column as version 0.2 created it.
        connection.exec_driver_sql("ALTER TABLE roll_entry ALTER category TYPE varchar(40)")
    db.run_migrations(database)
    assert get_category_length(database) == 64


@ON_POSTGRES
@pytest.mark.parametrize(
    ("column", "value", "detail"),
    [
        ("lei", "2138 00KU D8LA JWSQ 9D15", "column lei"),
        ("weight", 2**31, "column weight"),
        ("slug", "a\0", "NUL"),
    ],
)
def test_value_that_postgres_cannot_store_is_reported(database, column, value, detail):
    lines = [json.dumps([column]), json.dumps([value])]
    with pytest.raises(PortalError) as caught, dump.begin_bulk_load(database) as connection:
        dump.load_table(connection, "member", lines)
    assert "cannot store a value in table member" in str(caught.value.message)
    assert detail in str(caught.value.message)
