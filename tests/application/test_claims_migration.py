"""Downgrading reopens a claim that was disclaimed or awarded to one member. It must not become joint ownership."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.works.claim_rules import NOT_OURS, ClaimAnswer
from tests.support.repository import VERSIONS
from tests.support.rows import insert
from tests.support.works.sample_lists import make_works_scenario

pytestmark = pytest.mark.both_databases


@pytest.mark.integration
def test_downgrade_reopens_work_claims_that_old_schema_cannot_represent(empty_database):
    db.run_migrations(empty_database)
    scenario = make_works_scenario()
    first, second = scenario.one.member_id, scenario.other.member_id
    by_member = {"member_id": first, "owner_ids": None}
    by_staff = {"member_id": None, "answer": None}

    def insert_claims(session, _actor):
        for key, values in (
            ("joint", {**by_member, "answer": ClaimAnswer(ours=True).as_json()}),
            ("given up", {**by_member, "answer": ClaimAnswer(ours=True).as_json()}),
            ("given up", {**by_member, "answer": NOT_OURS.as_json()}),
            ("of one", {**by_staff, "owner_ids": [first]}),
            ("of both", {**by_staff, "owner_ids": sorted([first, second])}),
            ("before", {**by_staff, "owner_ids": None}),
        ):
            insert(
                session,
                "works_claim",
                campaign_id=scenario.campaign_id,
                key=key,
                member_ids=sorted([first, second]),
                **values,
            )

    db.run(insert_claims, scenario.staff)
    (migration,) = (path for path in VERSIONS if path.stem.endswith("claims_in_full"))
    old_revision = VERSIONS[VERSIONS.index(migration) - 1].name[:4]
    db.run_migrations(empty_database, old_revision, down=True)
    with empty_database.write.connect() as connection:
        remaining = connection.scalars(sa.text("SELECT key FROM works_claim ORDER BY key")).all()
        assert remaining == ["before", "joint", "of both"]
        with pytest.raises(sa.exc.DBAPIError, match="append-only"):
            connection.execute(sa.text("DELETE FROM works_claim"))
