"""Loading ids together changes the number of statements, but no result."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id
from portal.members.models import Member
from tests.support.factories import make_member

pytestmark = pytest.mark.variation


@db.batched_query("id")
def query_member(weight):
    return sa.select(Member.id, Member.names).where(Member.weight == weight).limit(1)


def look_up(session, ids, together):
    db.load_together(session, together)
    statements = []
    sa.event.listen(session.connection(), "before_cursor_execute", lambda *_: statements.append(1))
    results = [
        (
            db.get_row(session, Member, id_),
            [*query_member(session, id_, 1), *query_member(session, id_, 2)],
            [row.names for row in db.list_related(session, Member.id, id_)],
        )
        for id_ in ids
    ]
    return results, len(statements)


@pytest.mark.both_databases
def test_ids_loaded_together_give_the_same_rows(database):
    ids = [make_member(f"c{number}", f"Company {number}", f"会社{number}").id for number in range(3)] + [
        new_id()
    ]
    separately, statements = db.fetch(look_up, ids, [])
    assert ([len(rows) for _, rows, _ in separately], statements) == ([1, 1, 1, 0], 16)
    assert db.fetch(look_up, ids, ids) == (separately, 4)
    assert db.fetch(look_up, ids, ids[1:]) == (separately, 8)
