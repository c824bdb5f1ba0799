"""Prepared queries return what SQLAlchemy returns, and leave connections in their original state."""

from contextlib import suppress
from datetime import UTC, datetime

import pytest
import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError, IntegrityError

from portal import db
from portal.audit.models import LogHead, LogNode
from portal.core.actor import system_actor
from portal.core.errors import DatabaseUnreachableError
from portal.notifications import outbox
from portal.notifications.models import Message
from tests.bench.query_counter import count_queries
from tests.support.databases import ON_POSTGRES

pytestmark = pytest.mark.both_databases

SYSTEM = system_actor(datetime(2026, 12, 25, tzinfo=UTC))
SPECIAL_CHARACTERS = "100% 'it' \\ ? :name %(name)s 連署"


def read(query, *args):
    return db.read(lambda session, _actor: query(session, *args), SYSTEM)


def run(statement, *args):
    return db.run(lambda session, _actor: statement(session, *args), SYSTEM)


def select_messages(keys, template):
    query = sa.select(Message.__table__).where(Message.key.in_(keys), Message.template == template)
    return query.where(Message.recipient == SPECIAL_CHARACTERS).order_by(Message.key)


@pytest.mark.variation
@pytest.mark.parametrize("count", [0, 1, 8, 9])
def test_prepared_query_returns_the_same_rows_as_sqlalchemy(database, count):
    for number in range(10):
        db.run(
            outbox.enqueue_message,
            SYSTEM,
            key=f"{SPECIAL_CHARACTERS}{number}",
            to=SPECIAL_CHARACTERS,
            language="ja",
            template=SPECIAL_CHARACTERS,
            context={SPECIAL_CHARACTERS: [number]},
        )
    keys = tuple(f"{SPECIAL_CHARACTERS}{number}" for number in range(count))
    expected = read(lambda session: session.execute(select_messages(keys, SPECIAL_CHARACTERS)).all())
    assert len(expected) == count
    for execute in (read, run):
        rows = execute(db.prepared_query(select_messages), keys, SPECIAL_CHARACTERS)
        assert [repr(row._asdict()) for row in rows] == [repr(row._asdict()) for row in expected]


@pytest.mark.variation
@pytest.mark.parametrize("count", [1, 8, 9])
def test_bulk_inserted_rows_are_found_by_key_and_duplicates_are_rejected(database, count):
    nodes = [{"level": 1, "place": number, "hash": bytes([number])} for number in range(count)]
    assert run(db.bulk_insert, LogNode.__table__, nodes) == count
    rows = read(db.get_rows, LogNode, [(level, place) for level in (0, 1) for place in range(10)])
    assert [row._asdict() for row in sorted(rows)] == nodes
    with pytest.raises(IntegrityError), db.transaction() as session:
        db.bulk_insert(session, LogNode.__table__, nodes)


def test_bulk_insert_fails_in_a_read_transaction(database):
    with pytest.raises(DBAPIError, match=r"read-?only"):
        read(db.bulk_insert, LogHead.__table__, [{"id": 1, "size": 0}])


@ON_POSTGRES
@pytest.mark.parametrize("divisor", [1, 0, object()], ids=["row", "server error", "client error"])
def test_transaction_still_rolls_back_after_a_prepared_read(database, divisor):
    with suppress(DBAPIError):
        read(db.prepared_query(lambda by: sa.select(sa.literal(1) // sa.cast(by, sa.Integer))), divisor)
    with suppress(KeyError), db.transaction() as session:
        db.bulk_insert(session, LogHead.__table__, [{"id": 1, "size": 0}])
        raise KeyError
    assert read(db.get_row, LogHead, 1) is None


@ON_POSTGRES
@pytest.mark.parametrize("execute", [read, run])
def test_connection_dropped_while_idle_is_replaced_without_an_error(
    database, postgres_admin, monkeypatch, execute
):
    monkeypatch.setattr(db.engines, "_PRE_PING_INTERVAL", 3600)
    select_pid = db.prepared_query(lambda: sa.select(sa.func.pg_backend_pid()))
    [(before,)] = execute(select_pid)
    postgres_admin.execute(sa.select(sa.func.pg_terminate_backend(before, 5000)))
    assert execute(select_pid) != [(before,)]


@ON_POSTGRES
@pytest.mark.parametrize("execute", [read, run])
def test_disconnect_during_a_statement_raises_and_replaces_all_connections(database, execute):
    with database.write.connect() as first, database.write.connect() as second:
        before = {connection.scalar(sa.func.pg_backend_pid()) for connection in (first, second)}
    with pytest.raises(DatabaseUnreachableError):
        execute(db.prepared_query(lambda: sa.select(sa.func.pg_terminate_backend(sa.func.pg_backend_pid()))))
    with database.write.connect() as first, database.write.connect() as second:
        assert not before & {connection.scalar(sa.func.pg_backend_pid()) for connection in (first, second)}


@ON_POSTGRES
def test_locking_a_row_fails_in_a_read_transaction(database):
    with pytest.raises(DBAPIError, match="read-only"):
        read(db.lock_row_readonly, LogHead, 1)


@ON_POSTGRES
def test_a_disconnect_during_copy_replaces_all_connections(database, postgres_admin):
    def copy_after_disconnect(session):
        pid = session.scalar(sa.func.pg_backend_pid())
        postgres_admin.execute(sa.select(sa.func.pg_terminate_backend(pid, 5000)))
        db.bulk_copy(session, LogHead.__table__, {"id": [1], "size": [0]})

    with database.write.connect() as first, database.write.connect() as second:
        before = {connection.scalar(sa.func.pg_backend_pid()) for connection in (first, second)}
    with pytest.raises(DatabaseUnreachableError):
        run(copy_after_disconnect)
    with database.write.connect() as first, database.write.connect() as second:
        assert not before & {connection.scalar(sa.func.pg_backend_pid()) for connection in (first, second)}


def test_bulk_copy_reports_a_duplicate_as_an_integrity_error(database):
    with pytest.raises(IntegrityError), db.transaction() as session:
        db.bulk_copy(session, LogHead.__table__, {"id": [1, 1], "size": [0, 0]})


def test_a_parameter_named_like_a_column_does_not_update_it(database):
    @db.prepared_query
    def grow(id):  # noqa: A002
        return sa.update(LogHead).where(LogHead.id < id).values(size=1)

    run(db.bulk_insert, LogHead.__table__, [{"id": 1, "size": 0}])
    run(grow, 2)
    assert read(db.get_row, LogHead, 1).size == 1


def test_a_prepared_insert_fills_in_column_defaults(database):
    columns = sa.Column("id", sa.Integer, primary_key=True), sa.Column("size", sa.Integer, default=lambda: 7)
    head = sa.Table(LogHead.__tablename__, sa.MetaData(), *columns)
    run(db.prepared_query(lambda key: head.insert().values(id=key)), 1)
    assert read(db.get_row, LogHead, 1).size == 7


def test_listeners_see_every_execution_of_a_prepared_query(database):
    with count_queries() as counter:
        for key in range(3):
            read(db.get_row, LogHead, key)
    assert counter.statements == 3


def test_a_prepared_query_accepts_a_constant_without_a_literal_form(database):
    constant = sa.literal({"a": 1}, sa.JSON)
    assert read(db.prepared_query(lambda: sa.select(constant))) == [({"a": 1},)]
