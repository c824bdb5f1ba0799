"""Upgrading converts the authority stored on seats to claims, and downgrading converts it back."""

import pytest
import sqlalchemy as sa
from alembic.script import ScriptDirectory

from portal import db

pytestmark = [pytest.mark.variation, pytest.mark.both_databases]


AT = "2026-11-20T09:00:00.000000Z"
INSERT_OLD_SEAT = """
INSERT INTO seat (id, person_id, member_id, roles, title, authority, verified_by, verified_at, verified_name, created_at)
VALUES (:id, :person, :member, :roles, '{}', :authority, :by, :at, :name, :created)
"""


def fetch_rows(database, query):
    with database.read.connect() as connection:
        return [tuple(row) for row in connection.execute(sa.text(query))]


def insert_old_seats(database):
    """Insert seats in the old schema: verified, pending, without a signing role, and verified without a name."""
    with database.write.begin() as connection:
        connection.execute(
            sa.text(
                "INSERT INTO member (id, kind, names, reading, category, country, weight, contact_email, search_key, created_at)"
                " VALUES ('m', 'company', '{}', '', 'music', 'JP', 1, '', '', :at)"
            ),
            {"at": AT},
        )
        for person_id in "abcde":
            connection.execute(
                sa.text(
                    "INSERT INTO person (id, email, email_key, name, language, search_key, created_at)"
                    " VALUES (:id, :id, :id, :id, 'en', '', :at)"
                ),
                {"id": person_id, "at": AT},
            )
        for person_id, member, roles, authority, verified, name in (
            ("a", "m", '["signatory"]', "Director", True, "a"),
            ("b", "m", '["signatory","viewer"]', "Emperor", False, None),
            ("c", "m", '["viewer"]', "once Director", True, "c"),
            ("d", None, '["officer"]', "", True, "d"),
            ("e", "m", '["signatory"]', "Director", True, None),
        ):
            values = {
                "by": "d" if verified else None,
                "at": AT if verified else None,
                "name": name,
                "created": AT,
            }
            connection.execute(
                sa.text(INSERT_OLD_SEAT),
                {
                    "id": person_id,
                    "person": person_id,
                    "member": member,
                    "roles": roles,
                    "authority": authority,
                    **values,
                },
            )


def test_migration_converts_seat_authority_to_claims_and_back(empty_database):
    config = db.migrations._build_alembic_config()
    old_revision = ScriptDirectory.from_config(config).get_revision("0013").down_revision
    db.run_migrations(empty_database, old_revision)
    insert_old_seats(empty_database)
    seats = "SELECT id, authority, verified_by, verified_name FROM seat ORDER BY id"
    original = fetch_rows(empty_database, seats)
    db.run_migrations(empty_database, "0013")
    claims = "SELECT seat_id, kind, basis, state, verified_by, verified_name FROM authority ORDER BY seat_id"
    assert fetch_rows(empty_database, claims) == [
        ("a", "stated", "Director", "verified", "d", "a"),
        ("b", "stated", "Emperor", "claimed", None, None),
        ("c", "stated", "once Director", "withdrawn", "d", "c"),
        ("d", "office", "", "verified", "d", "d"),
        ("e", "stated", "Director", "claimed", None, None),  # Verified without a name, so it was never valid.
    ]
    assert "authority" not in {
        column["name"] for column in sa.inspect(empty_database.write).get_columns("seat")
    }
    db.run_migrations(empty_database, old_revision, down=True)
    # A verification that had no effect must not gain one in the downgrade.
    assert [row for row in fetch_rows(empty_database, seats) if row[0] in "abd"] == [
        row for row in original if row[0] in "abd"
    ]
    assert fetch_rows(
        empty_database, "SELECT id, verified_name FROM seat WHERE id IN ('c', 'e') ORDER BY id"
    ) == [
        ("c", None),
        ("e", None),
    ]
