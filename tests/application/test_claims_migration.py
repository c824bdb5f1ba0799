"""On the way down a title that was given up, or given to one of several, is open again: never "owned by all"."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.works.claim_rules import NOT_OURS, ClaimAnswer
from tests.application.rows import insert
from tests.application.test_migrations import VERSIONS, empty, postgres_cluster
from tests.works.sample_lists import make_works_scenario

__all__ = ["empty", "postgres_cluster"]


def test_what_cannot_be_said_any_more_is_open_again(empty):
    db.run_migrations(empty)
    stage = make_works_scenario()
    one, other = stage.one.member_id, stage.other.member_id
    said = {"member_id": one, "owner_ids": None}
    ruled = {"member_id": None, "answer": None}

    def decide(session, _act):
        for key, values in (
            ("joint", {**said, "answer": ClaimAnswer(ours=True).as_json()}),
            ("given up", {**said, "answer": ClaimAnswer(ours=True).as_json()}),
            ("given up", {**said, "answer": NOT_OURS.as_json()}),
            ("of one", {**ruled, "owner_ids": [one]}),
            ("of both", {**ruled, "owner_ids": sorted([one, other])}),
            ("before", {**ruled, "owner_ids": None}),
        ):
            insert(
                session, "works_claim", campaign_id=stage.campaign_id, key=key, member_ids=sorted([one, other]), **values
            )  # fmt: skip

    db.run(decide, stage.staff)
    (here,) = (path for path in VERSIONS if path.stem.endswith("claims_in_full"))
    before = VERSIONS[VERSIONS.index(here) - 1].name[:4]
    db.run_migrations(empty, before, down=True)
    with empty.write.connect() as connection:
        left = connection.scalars(sa.text("SELECT key FROM works_claim ORDER BY key")).all()
        assert left == ["before", "joint", "of both"]
        with pytest.raises(sa.exc.DBAPIError, match="append-only"):
            connection.execute(sa.text("DELETE FROM works_claim"))
