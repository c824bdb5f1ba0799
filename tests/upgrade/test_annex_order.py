"""A case that has an exhibit at the upgrade keeps its exhibits before the schedule of works."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.models import Campaign
from portal.evidence.models import Exhibit

pytestmark = [pytest.mark.variation, pytest.mark.parametrize("baseline", ["aadad93d"], indirect=True)]


def test_only_cases_with_an_exhibit_keep_exhibits_first(upgraded_database, baseline):
    marked = baseline.manifest["campaign"]
    db.run_migrations(upgraded_database, "0118", down=True)
    with upgraded_database.write.begin() as connection:
        remove = sa.update(Exhibit).where(Exhibit.campaign_id != marked).values(removed_at=Exhibit.added_at)
        assert connection.execute(remove).rowcount
    db.run_migrations(upgraded_database)
    query = sa.select(Campaign.id).where(Campaign.exhibits_first)
    assert db.fetch(lambda session: session.scalars(query).all()) == [marked]
