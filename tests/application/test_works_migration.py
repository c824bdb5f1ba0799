"""Downgrading converts works' identifiers and co-owners to the format of the earlier schema."""

import json
from fractions import Fraction

import pytest
import sqlalchemy as sa

from portal import db
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import CoOwner, WorkRow
from tests.support.repository import VERSIONS
from tests.support.rows import insert
from tests.support.works.sample_lists import make_works_scenario

pytestmark = pytest.mark.both_databases


FULL = WorkRow(
    "霧",
    code="1",
    identifiers=(
        parse_identifier("isbn", "9784088725093"),
        parse_identifier("wikidata", "Q42"),
        parse_identifier("doi", "10.1000/x"),
    ),
    co_owners=(CoOwner("Harbour [East], Inc."), CoOwner("朝霧", Fraction(1, 3), agrees=True)),
)
PLAIN = WorkRow(
    "海", code="2", identifiers=(parse_identifier("isbn", "9784063842760"),), co_owners=(CoOwner("朝霧"),)
)


def _insert_pending_upload(session, _actor):
    insert(session, "works_upload", upload_id="waits")
    insert(session, "works_staged_row", upload_id="waits", kind="tv")


@pytest.mark.integration
def test_downgrade_converts_work_identifiers_and_co_owners_to_old_format(empty_database):
    db.run_migrations(empty_database)
    scenario = make_works_scenario()
    scenario.submit_works(scenario.one, FULL, PLAIN)
    scenario.fill(scenario.other, FULL, PLAIN)
    scenario.fill(scenario.other, PLAIN)  # The two replaced rows are staged for undo.
    db.run(_insert_pending_upload, scenario.staff)
    (migration,) = (path for path in VERSIONS if path.stem.endswith("works_in_full"))
    db.run_migrations(empty_database, VERSIONS[VERSIONS.index(migration) - 1].name[:4], down=True)
    full = (
        [["isbn", "978-4-08-872509-3", True], ["doi", "10.1000/x", False]],
        ["Harbour [East], Inc.", "朝霧"],
    )
    plain = [["isbn", PLAIN.identifiers[0].value, True]], ["朝霧"]
    with empty_database.write.connect() as connection:
        for table, expected in (
            ("works_row", [full, plain, plain]),
            ("works_submitted_row", [full, plain]),
            ("works_staged_row", [full, plain]),
        ):
            query = f"SELECT identifiers, co_owners FROM {table} ORDER BY code"
            rows = connection.execute(sa.text(query)).all()
            assert [tuple(map(json.loads, row)) for row in rows] == expected, table
        assert connection.scalar(sa.text("SELECT count(*) FROM works_upload")) == 0
        with pytest.raises(sa.exc.DBAPIError, match="append-only"):
            connection.execute(sa.text("UPDATE works_submitted_row SET url = ''"))
