"""A page reads from one snapshot and caches results until it ends or writes."""

from datetime import UTC, datetime

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id
from portal.identity.models import Person
from tests.bench.query_counter import count_queries
from tests.support.actors import make_actor
from tests.support.databases import ON_POSTGRES
from tests.support.rows import insert

pytestmark = pytest.mark.both_databases


@db.cached_query
def list_names(session):
    return sorted(session.scalars(sa.select(Person.name)))


def read(query=list_names, *args):
    return db.read(lambda session, _actor: query(session, *args), make_actor())


def read_as_page(query=list_names):
    with db.shared_read_transaction():
        return read(query)


def add_person(name, **columns):
    db.run(lambda session, _actor: insert(session, "person", name=name, **columns), make_actor())


@pytest.fixture
def other_connection(database):
    """Yield a connection like that of another node or an SQL shell. The database has one person, Aki."""
    add_person("Aki")
    other = db.Database(database.url)
    with other.write.connect() as connection:
        yield connection
    other.dispose()


def test_results_are_cached_within_a_page_but_not_across_pages(other_connection):
    with db.shared_read_transaction():
        first = read()
        assert read() is first
    assert read_as_page() == first
    assert read_as_page() is not first
    assert read() is not read()


@pytest.mark.variation
def test_primed_rows_are_not_read_again_within_a_page(other_connection):
    def list_people(session):
        rows = session.execute(Person.__table__.select()).all()
        db.prime_rows(session, Person, rows)
        return rows

    with db.shared_read_transaction():
        [aki] = read(list_people)
        assert read(db.get_row, Person, aki.id) is aki
    assert read(db.get_row, Person, aki.id) is not aki


def test_change_committed_by_any_connection_is_visible_on_the_next_page(other_connection):
    assert read_as_page() == ["Aki"]
    other_connection.exec_driver_sql("UPDATE person SET name = 'Ben'")
    assert read_as_page() == ["Aki"]
    other_connection.commit()
    assert read_as_page() == ["Ben"]
    add_person("Cho")
    assert read_as_page() == ["Ben", "Cho"]


@pytest.mark.postgres
@ON_POSTGRES
def test_transaction_that_commits_out_of_order_is_visible_on_the_next_page(other_connection):
    other_connection.exec_driver_sql("UPDATE person SET name = 'Ben'")
    add_person("Cho")
    assert read_as_page() == ["Aki", "Cho"]
    other_connection.commit()
    assert read_as_page() == ["Ben", "Cho"]


def test_commit_during_a_page_is_invisible_until_the_next_page(other_connection):
    with db.shared_read_transaction():
        read()
        other_connection.exec_driver_sql("UPDATE person SET name = 'Ben'")
        other_connection.commit()
        assert read(list_names.__wrapped__) == ["Aki"], "an uncached query must agree with the cached one"
    assert read_as_page() == ["Ben"]


def test_shared_read_transaction_sees_the_pages_own_writes(other_connection):
    with db.shared_read_transaction():
        read()
        add_person("Ben")
        assert read() == ["Aki", "Ben"]
        read(lambda _session: add_person("Cho"))
        assert read() == ["Aki", "Ben", "Cho"]


def test_shared_read_transaction_survives_a_failed_query_and_frees_its_connection(database):
    with db.shared_read_transaction():
        with pytest.raises(sa.exc.DBAPIError):
            read(lambda session: session.execute(sa.text("SELECT nonsense")))
        assert read(lambda _session: read()) == []
    assert database.read.pool.checkedout() == 0


def test_prepared_query_sees_pending_changes_and_skips_an_empty_in_list(database):
    @db.prepared_query
    def select_people(ids, before):
        return sa.select(Person).where(Person.id.in_(ids), Person.created_at < before)

    def rename(session, _actor):
        session.get_one(Person, key).name = "Ben"
        return db.get_row(session, Person, key).name

    key, far_future = new_id(), datetime(2199, 1, 1, tzinfo=UTC)
    add_person("Aki", id=key)
    assert db.run(rename, make_actor()) == "Ben"
    assert [row.name for row in read(select_people, (key, new_id()), far_future)] == ["Ben"]
    assert read(db.get_row, Person, new_id()) is None
    with count_queries() as counter:
        assert not read(select_people, (), far_future)
    assert counter.statements == 0
