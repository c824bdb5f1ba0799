"""What a request has written is noticed and taken back, or each later one would meet another world."""

from contextlib import ExitStack

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import Actor
from portal.identity import service as identity
from tests.fuzz.restore import create_restore_point


def test_what_is_written_is_noticed_and_taken_back(database: db.Database, staff: Actor) -> None:
    def make(name: str) -> None:
        db.run(identity.create_person, staff, email=f"{name}@company.example", name=name, language="en")

    def all_of_it() -> dict[str, list[str]]:
        return {name: sorted(map(repr, one.rows(f'SELECT * FROM "{name}"'))) for name in tables}

    tables = db.Base.metadata.tables
    make("first")
    with ExitStack() as stack:
        one = create_restore_point(database)
        stack.callback(one.leave)
        one.keep()
        before = all_of_it()
        assert not one.was_changed()
        for _ in range(2):
            make("second")
            with db.transaction() as session:
                session.execute(sa.update(tables["person"]).values(name="another"))
            assert one.was_changed()
            one.put_back()
            assert (one.was_changed(), all_of_it()) == (False, before)
        with pytest.raises(sa.exc.DBAPIError), db.transaction() as session:  # for the portal, guards hold
            session.execute(sa.delete(tables["log_entry"]))
