"""Every response that an earlier release stored stays shared."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.correspondence.models import Response


@pytest.mark.variation
@pytest.mark.parametrize("baseline", ["eaa2cad4", "31af2408", "0e5ccd6e", "5f68b2dd"], indirect=True)
def test_stored_responses_are_shared(upgraded_app):
    query = sa.select(Response.is_shared_with_members).select_from(Response)
    assert db.fetch(lambda session: set(session.scalars(query))) == {True}
