"""What seats said of authority becomes claims, and becomes what seats say again on the way down."""

import sqlalchemy as sa
from alembic.script import ScriptDirectory

from portal import db
from tests.application.test_migrations import empty, postgres_cluster

__all__ = ["empty", "postgres_cluster"]

AT = "2026-11-20T09:00:00.000000Z"
BEFORE = """
INSERT INTO seat (id, person_id, member_id, roles, title, authority, verified_by, verified_at, verified_name, created_at)
VALUES (:id, :person, :member, :roles, '{}', :authority, :by, :at, :name, :created)
"""


def rows(database, query):
    with database.read.connect() as connection:
        return [tuple(row) for row in connection.execute(sa.text(query))]


def fill(database):
    """Seats as they were: verified, waiting, without a role that binds, verified before names were kept."""
    with database.write.begin() as connection:
        connection.execute(sa.text(
            "INSERT INTO member (id, kind, names, reading, category, country, weight, contact_email, search_key, created_at)"
            " VALUES ('m', 'company', '{}', '', 'music', 'JP', 1, '', '', :at)"), {"at": AT})  # fmt: skip
        for who in "abcde":
            connection.execute(
                sa.text(
                    "INSERT INTO person (id, email, email_key, name, language, search_key, created_at)"
                    " VALUES (:id, :id, :id, :id, 'en', '', :at)"
                ),
                {"id": who, "at": AT},
            )
        for who, member, roles, authority, verified, name in (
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
                sa.text(BEFORE),
                {
                    "id": who,
                    "person": who,
                    "member": member,
                    "roles": roles,
                    "authority": authority,
                    **values,
                },
            )


def test_seats_become_claims_and_back(empty):
    config = db.migrations._build_alembic_config()
    before = ScriptDirectory.from_config(config).get_revision("0013").down_revision
    db.run_migrations(empty, before)
    fill(empty)
    old = "SELECT id, authority, verified_by, verified_name FROM seat ORDER BY id"
    said = rows(empty, old)
    db.run_migrations(empty, "0013")
    claims = "SELECT seat_id, kind, basis, state, verified_by, verified_name FROM authority ORDER BY seat_id"
    assert rows(empty, claims) == [
        ("a", "stated", "Director", "verified", "d", "a"),
        ("b", "stated", "Emperor", "claimed", None, None),
        ("c", "stated", "once Director", "withdrawn", "d", "c"),
        ("d", "office", "", "verified", "d", "d"),
        ("e", "stated", "Director", "claimed", None, None),  # under no name nothing bound, and nothing does
    ]
    assert "authority" not in {one["name"] for one in sa.inspect(empty.write).get_columns("seat")}
    db.run_migrations(empty, before, down=True)
    # what had no effect is not given one on the way back
    assert [row for row in rows(empty, old) if row[0] in "abd"] == [row for row in said if row[0] in "abd"]
    assert rows(empty, "SELECT id, verified_name FROM seat WHERE id IN ('c', 'e') ORDER BY id") == [
        ("c", None),
        ("e", None),
    ]
