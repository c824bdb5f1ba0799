"""Both test databases reject a value that does not fit its column."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.jobs.models import Job
from portal.jobs.queue import enqueue_job

pytestmark = [pytest.mark.both_databases, pytest.mark.usefixtures("database")]


def _enqueue(actor, key):
    db.run(lambda session, actor: enqueue_job(session, "tests.example", key, {}, actor.at), actor)


def test_inserted_text_may_fill_its_column_but_not_exceed_it(staff):
    _enqueue(staff, "署" * Job.key.type.length)
    with pytest.raises(sa.exc.DBAPIError, match=r"value too (large|long)"):
        _enqueue(staff, "連" * (Job.key.type.length + 1))


@pytest.mark.parametrize("values", [{"kind": "x" * 65}, {"attempts": 2**31}], ids=["text", "integer"])
def test_update_beyond_a_column_limit_is_rejected(staff, values):
    _enqueue(staff, "example")
    with pytest.raises(sa.exc.DBAPIError, match=r"value too (large|long)|out of range"):
        db.run(lambda session, _: session.execute(sa.update(Job).values(**values)), staff)
