"""The fuzzer's restore point detects and undoes writes, so that every request sees the same data."""

from contextlib import ExitStack

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import Actor
from portal.identity.people import service as people
from tests.fuzz.restore import create_restore_point

pytestmark = [pytest.mark.variation, pytest.mark.both_databases]


def test_restore_point_detects_and_undoes_writes(database: db.Database, staff: Actor) -> None:
    def create_person(name: str) -> None:
        db.run(people.create_person, staff, email=f"{name}@company.example", name=name, language="en")

    def read_all_rows() -> dict[str, list[str]]:
        return {name: sorted(map(repr, restore_point.rows(f'SELECT * FROM "{name}"'))) for name in tables}

    tables = db.Base.metadata.tables
    create_person("first")
    with ExitStack() as stack:
        restore_point = create_restore_point(database)
        stack.callback(restore_point.leave)
        restore_point.keep()
        before = read_all_rows()
        assert not restore_point.was_changed()
        for _ in range(2):
            create_person("second")
            with db.transaction() as session:
                session.execute(sa.update(tables["person"]).values(name="another"))
            assert restore_point.was_changed()
            restore_point.put_back()
            assert (restore_point.was_changed(), read_all_rows()) == (False, before)
        with (
            pytest.raises(sa.exc.DBAPIError),
            db.transaction() as session,
        ):  # Triggers still apply to the portal.
            session.execute(sa.delete(tables["log_entry"]))
