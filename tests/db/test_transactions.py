"""Transactions through `db.run` and `db.read`, on both databases."""

import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta, timezone
from types import SimpleNamespace

import pytest
import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError, IntegrityError
from sqlalchemy.orm import Mapped, Session, mapped_column

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, NotFound
from portal.core.ids import new_id
from tests.support.actors import make_actor
from tests.support.rows import insert

pytestmark = pytest.mark.both_databases

AT = datetime(2026, 11, 21, 9, 30, 0, 123456, tzinfo=UTC)


class Thing(db.Base):
    """A table that exists only in these tests."""

    __tablename__ = "test_thing"

    id: Mapped[str] = mapped_column(db.Id, primary_key=True)
    name: Mapped[str] = mapped_column(sa.Text, unique=True)
    at: Mapped[datetime | None] = mapped_column(db.Instant)
    value: Mapped[object] = mapped_column(db.Json)


class AppendOnlyRow(db.Base):
    """An append-only table that exists only in these tests."""

    __tablename__ = "test_stone"

    id: Mapped[str] = mapped_column(db.Id, primary_key=True)


db.append_only(AppendOnlyRow.__table__)
TABLES = [Thing.__table__, AppendOnlyRow.__table__]
for table in TABLES:
    db.Base.metadata.remove(table)  # not part of the portal


@pytest.fixture
def things(database):
    """Return the database with the test tables created."""
    with database.write.begin() as connection:
        for table in TABLES:
            table.create(connection)
    return database


def add(session: Session, _actor, name, **kw):
    session.add(Thing(id=new_id(), name=name, **{"at": AT, "value": {}, **kw}))


def list_names(session: Session, _actor):
    return session.scalars(sa.select(Thing.name).order_by(Thing.name)).all()


def run(use_case, **kw):
    return db.run(use_case, system_actor(AT), **kw)


def read(query, **kw):
    return db.read(query, system_actor(AT), **kw)


def test_use_case_changes_are_committed(things):
    run(add, name="髙橋")
    assert read(list_names) == ["髙橋"]


def test_exception_in_a_use_case_rolls_back_its_changes(things):
    def fail(session, actor):
        add(session, actor, "a")
        session.flush()
        raise NotFound

    with pytest.raises(NotFound):
        run(fail)
    assert read(list_names) == []


def test_before_commit_hook_runs_once_per_key_in_the_same_transaction(things):
    def use_case(session, actor):
        db.before_commit(session, lambda s: add(s, actor, "hook"), once_key="k")
        db.before_commit(session, lambda s: add(s, actor, "again"), once_key="k")

    run(use_case)
    assert read(list_names) == ["hook"]


def test_use_case_is_retried_once_after_a_unique_violation(things):
    run(add, name="taken")
    attempts = []

    def use_case(session, actor):
        attempts.append(1)
        add(session, actor, "taken" if len(attempts) == 1 else "free")

    run(use_case)
    assert len(attempts) == 2
    assert read(list_names) == ["free", "taken"]


def test_repeated_unique_violation_raises_conflict(things):
    run(add, name="taken")
    with pytest.raises(Conflict, match="has just changed this item"):
        run(add, name="taken")


def test_not_null_violation_is_raised_instead_of_becoming_a_conflict(things):
    with pytest.raises(IntegrityError, match=r"(?i)not.null"):
        run(add, name=None)


def test_read_transaction_cannot_write(things):
    def write(session, actor):
        add(session, actor, "a")
        session.flush()

    with pytest.raises(DBAPIError, match=r"readonly|read-only"):
        read(write)
    run(add, name="b")
    assert read(list_names) == ["b"]  # The connection can read and write again.


def test_datetime_column_keeps_the_instant_and_rejects_naive_values(things):
    tokyo = AT.astimezone(timezone(timedelta(hours=9)))
    run(add, name="a", at=tokyo)
    assert read(lambda s, _a: s.scalars(sa.select(Thing.at)).one()) == AT
    with pytest.raises(sa.exc.StatementError, match="without a zone"):
        run(add, name="b", at=AT.replace(tzinfo=None))


def test_datetime_column_sorts_chronologically(things):
    for n in (3, 1, 2):
        run(add, name=str(n), at=AT + timedelta(microseconds=n))
    assert read(lambda s, _a: s.scalars(sa.select(Thing.name).order_by(Thing.at)).all()) == ["1", "2", "3"]


def test_json_column_round_trips_its_value(things):
    value = {"names": ["𠮷田", "é", None, True, 1.5], "deep": {"z": 1, "a": []}}
    run(add, name="a", value=value)
    assert read(lambda s, _a: s.scalars(sa.select(Thing.value)).one()) == value


@pytest.mark.parametrize("statement", ["UPDATE test_stone SET id = 'x'", "DELETE FROM test_stone"])
def test_append_only_table_rejects_updates_and_deletes(things, statement):
    run(lambda session, _actor: session.add(AppendOnlyRow(id=new_id())))
    with pytest.raises(DBAPIError, match="append-only"), db.transaction() as session:
        session.execute(sa.text(statement))
    assert len(read(lambda s, _a: s.scalars(sa.select(AppendOnlyRow.id)).all())) == 1


@pytest.mark.variation
def test_lock_row_prevents_lost_updates_between_threads(things):
    run(add, name="a", value=0)
    key = read(lambda s, _a: s.scalars(sa.select(Thing.id)).one())

    def increment(session, _actor):
        db.lock_row(session, Thing, key).value += 1

    threads = [threading.Thread(target=run, args=(increment,)) for _ in range(12)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert read(lambda s, _a: s.scalars(sa.select(Thing.value)).one()) == 12
    with pytest.raises(NotFound):
        run(lambda session, _actor: db.lock_row(session, Thing, "none"))


@pytest.mark.variation
def test_bulk_insert_returns_the_number_of_rows(things):
    rows = ({"id": new_id(), "name": str(n), "at": AT, "value": n} for n in range(12_001))
    assert run(lambda session, _actor: db.bulk_insert(session, Thing.__table__, rows)) == 12_001


def test_sqlite_runs_with_the_durable_settings(sqlite_database):
    with sqlite_database.write.connect() as connection:
        pragmas = {
            name: connection.exec_driver_sql(f"PRAGMA {name}").scalar()
            for name in ("journal_mode", "synchronous", "foreign_keys", "busy_timeout")
        }
    assert pragmas == {"journal_mode": "wal", "synchronous": 2, "foreign_keys": 1, "busy_timeout": 30_000}


def test_foreign_keys_are_enforced(database):
    with pytest.raises(IntegrityError, match=r"(?i)foreign key"), db.transaction() as session:
        session.execute(
            sa.text(
                "INSERT INTO participation (campaign_id, member_id, state, invited_at) VALUES ('x', 'y', 'invited', :at)"
            ),
            {"at": "2026-11-21T00:00:00.000000Z"},
        )


def test_fetch_shares_the_page_transaction_but_not_the_previous_actors_time(database):
    with db.shared_read_transaction():
        session = db.read(lambda session, _actor: session, system_actor(AT))
        assert db.fetch(lambda session: session) is session
        assert abs(db.fetch(db.get_action_time) - datetime.now(UTC)) < timedelta(minutes=1)


def test_cached_query_is_cached_only_within_one_read_transaction(database):
    @db.cached_query
    def people(session):
        return session.scalars(sa.text("SELECT id FROM person")).all()

    def twice(session, _actor):
        assert people(session) is people(session)
        return len(people(session))

    def add_one(session, _actor):
        before = len(people(session))
        insert(session, "person")
        return before, len(people(session))

    assert [db.read(twice, make_actor()), db.run(add_one, make_actor()), db.read(twice, make_actor())] == [
        0,
        (0, 1),
        1,
    ]


@pytest.fixture
def two_nodes(tmp_path, monkeypatch):
    """Yield one SQLite file opened as by two processes, each with a busy timeout of two seconds."""
    monkeypatch.setattr("portal.db.engines._SQLITE_BUSY_TIMEOUT", 2.0)
    nodes = [db.Database(f"sqlite:///{tmp_path / 'rensho.db'}") for _ in range(2)]
    yield nodes
    for database in nodes:
        database.dispose()


@pytest.mark.integration
def test_continuous_sqlite_writer_does_not_starve_another_process(two_nodes):
    """SQLite's own busy handler polls, and rarely hits the gap between the other writer's transactions."""
    busy, occasional = two_nodes
    writes, waits, stop = [], [], threading.Event()

    def write_continuously():
        while not stop.is_set() and len(writes) < 200:
            with busy.write.begin():
                writes.append(1)
                stop.wait(0.05)

    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(write_continuously)
        for _ in range(7):
            time.sleep(0.12)
            before = len(writes)
            with occasional.write.begin():
                waits.append(len(writes) - before)
        stop.set()
        future.result()
    assert 3 < len(writes) < 200
    assert sorted(waits)[-2] <= 1  # Allow one late attempt on a busy machine.


@pytest.mark.parametrize(("queued", "milliseconds_left"), [(0, 2_000), (1.5, 500), (9, 0)])
def test_time_in_the_writers_queue_counts_against_the_busy_timeout(two_nodes, queued, milliseconds_left):
    database, timeouts = two_nodes[0], [2_000]
    with database.write.connect() as connection, pytest.MonkeyPatch.context() as patch:
        statements = []
        connection.connection.driver_connection.set_trace_callback(statements.append)
        patch.setattr(
            "portal.db.engines.time", SimpleNamespace(monotonic=itertools.count(step=queued).__next__)
        )
        connection.begin()
        for statement in statements[: statements.index("BEGIN IMMEDIATE")]:
            timeouts.append(int(statement.removeprefix("PRAGMA busy_timeout=")))
        assert timeouts[-1] == milliseconds_left
        assert connection.exec_driver_sql("PRAGMA busy_timeout").scalar() == 2_000


def test_unread_result_does_not_keep_later_reads_on_an_old_snapshot(things):
    """An exception's traceback can keep such a result alive after its connection has returned to the pool."""
    run(add, name="a")
    run(add, name="b")
    _unread = read(lambda session, _actor: session.execute(sa.select(Thing.name)))
    run(add, name="c")
    assert read(list_names) == ["a", "b", "c"]
