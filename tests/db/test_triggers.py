"""What the database refuses by itself: evidence keeps what it says, and nobody waits without an end."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from deploy.loopback import wait_until
from portal import db
from portal.cli.auditor import EVIDENCE_TABLES, IDENTITY_COLUMNS, role_sql
from portal.core.actor import system_actor
from portal.core.errors import Conflict, DatabaseBusyError, DatabaseUnreachableError
from portal.models import load_models
from tests.application.rows import insert
from tests.conftest import ON_POSTGRES
from tests.support.servers import free_port

load_models()
AT = datetime(2026, 12, 23, tzinfo=UTC)

KEPT = {
    # the log
    *("log_entry", "log_node", "log_checkpoint", "log_head", "log_attestation"),
    # the votes, and every act in them
    *(
        "round",
        "roll_entry",
        "signoff",
        "countersigning",
        "countersignature",
        "reservation",
        "round_snapshot",
    ),
    *("amendment", "objection", "correction", "heard_answer", "heard_outcome", "prepared_answer"),
    # what was voted on, and what went out
    *("revision", "revision_reading", "works_submission", "works_submitted_row", "exhibit"),
    *("letter_number", "letter_issue", "letter_edition", "letter_archival_copy", "delivery", "response"),
    # what came after
    *("letter_notice", "stage_move", "inquiry_exhibit", "negotiation_mandate", "negotiation_opinion"),
}


def _guarded():
    return {name: table for name, table in db.Base.metadata.tables.items() if table.info.get("append_only")}


def _passes(connection, statement):
    """Whether the database lets *statement* through; it is taken back either way."""
    point = connection.begin_nested()
    try:
        connection.exec_driver_sql(statement)
    except DBAPIError as error:
        if "append-only" not in str(error):
            raise
        return False
    finally:
        point.rollback()
    return True


def _changes(table, database):
    """For each column of *table* that may not change, a statement that gives it another value, of its own type."""
    for column in table.columns:
        if column.name in table.info["may_change"]:
            continue
        other = {
            sa.Integer: f"coalesce({column.name}, 0) + 1",
            sa.Boolean: f"NOT coalesce({column.name}, false)",
            sa.LargeBinary: "x'00'" if database.is_sqlite else "'\\x00'",
            db.Instant: "'1999-01-01T00:00:00.000000Z'",
            sa.Date: "'1999-01-01'",
        }
        kind = next((text for type_, text in other.items() if isinstance(column.type, type_)), "'?'")
        yield f"UPDATE {table.name} SET {column.name} = {kind}"


def _given(session, table):
    """What made-up rows of *table* do not have by themselves: its constraints want it."""
    if table == "deadline_change":
        return {"earlier": AT, "later": AT + timedelta(days=1)}
    if table == "amendment":
        return {
            "proposed_by": insert(session, "person")["id"],
            "confirmed_by": insert(session, "person")["id"],
        }
    return {}


def _let_through(database):
    """All changes of evidence that the database accepts: of every table a row, of every column a change."""
    found = []
    with database.write.connect() as connection:
        with Session(connection) as session:
            for name in _guarded():
                insert(session, name, **_given(session, name))
            session.flush()
            for name, table in _guarded().items():
                statements = [f"DELETE FROM {name}", *_changes(table, database)]
                if not database.is_sqlite:
                    statements.append(f"TRUNCATE {name} CASCADE")
                found += [one for one in statements if _passes(connection, one)]
        connection.rollback()
    return found


def test_evidence_keeps_what_it_says(database):
    assert set(_guarded()) >= KEPT
    assert _let_through(database) == []


@pytest.mark.parametrize(
    ("table", "trigger", "statement"),
    [
        ("letter_issue", "keeps", "UPDATE letter_issue SET record = 'other'"),
        ("round", "no_delete", "DELETE FROM round"),
        ("signoff", "no_update", "UPDATE signoff SET act = 'other'"),
    ],
)
def test_without_a_trigger_it_would_change(database, table, trigger, statement):
    with database.write.begin() as connection:
        where = "" if database.is_sqlite else f" ON {table}"
        connection.exec_driver_sql(f"DROP TRIGGER {table}_{trigger}{where}")
    with database.write.connect() as connection:
        with Session(connection) as session:
            insert(session, table)
            session.flush()
            assert _passes(connection, statement)
        connection.rollback()


def test_what_moves_on_may_change(database):
    with database.write.connect() as connection:
        with Session(connection) as session:
            insert(session, "letter_issue")
            session.flush()
            assert _passes(connection, "UPDATE letter_issue SET state = 'sealed', record = record")
        connection.rollback()


def test_replacing_is_deleting(sqlite_database):
    """INSERT OR REPLACE deletes the row that is in its way, by default without asking its triggers."""
    with db.transaction() as session:
        insert(session, "log_node", level=0, place=0)
    replace = "INSERT OR REPLACE INTO log_node (level, place, hash) VALUES (0, 0, x'00')"
    with sqlite_database.write.connect() as connection:
        assert not _passes(connection, replace)


# --- time-outs ------------------------------------------------------------------------------------


@pytest.fixture
def hasty(postgres_cluster):
    """A PostgreSQL whose patience is one second, in use."""
    database = db.Database(postgres_cluster % "postgres", db.DatabaseTimeouts(statement=1, lock=1, idle=1))
    db.set_database(database)
    yield database
    db.set_database(None)
    database.dispose()


def _sleeps(session, _act):
    session.execute(sa.text("SELECT pg_sleep(5)"))


def _idles(session, _act):
    session.execute(sa.text("SELECT 1"))
    time.sleep(1.3)
    session.execute(sa.text("SELECT 1"))


@pytest.mark.postgres
@pytest.mark.parametrize("use_case", [_sleeps, _idles])
@pytest.mark.parametrize("way", [db.run, db.read])
def test_nothing_goes_on_without_an_end(hasty, use_case, way):
    begun = time.monotonic()
    with pytest.raises(DatabaseBusyError, match="The portal is busy"):
        way(use_case, system_actor(AT))
    assert time.monotonic() - begun < 3
    assert way(lambda session, _act: session.scalar(sa.text("SELECT 1")), system_actor(AT)) == 1


@contextmanager
def _somebody_has_it(database, seconds):
    """Another transaction does *it*, and is over after so many seconds."""
    held, over = threading.Event(), threading.Event()

    def holds():
        with database.write.connect() as connection:
            db.disable_timeouts(connection)
            connection.exec_driver_sql("SELECT pg_advisory_xact_lock(hashtextextended('it', 0))")
            held.set()
            over.wait(seconds)

    thread = threading.Thread(target=holds)
    thread.start()
    held.wait(10)
    try:
        yield
    finally:
        over.set()
        thread.join()


@pytest.mark.postgres
@pytest.mark.parametrize("way", [db.run, db.read])
def test_a_database_that_is_gone_is_said_to_be_gone(postgres_cluster, way):
    """Shut down in the midst of a transaction, and not there at all."""

    def is_ended(session, _act):
        session.execute(sa.text("SELECT pg_terminate_backend(pg_backend_pid())"))

    for url in (postgres_cluster % "postgres", f"postgresql://nobody@127.0.0.1:{free_port()}/none"):
        database = db.Database(url)
        db.set_database(database)
        with pytest.raises(DatabaseUnreachableError, match="is not responding"):
            way(is_ended, system_actor(datetime.now(UTC)))
        database.dispose()
    db.set_database(None)


def _it_in_turn(session, _act):
    db.acquire_advisory_lock(session, "it")
    return session.scalar(sa.text("SHOW lock_timeout"))


@pytest.mark.postgres
def test_nobody_waits_for_a_lock_without_an_end(hasty):
    asked = sa.text("SELECT pg_advisory_xact_lock(hashtextextended('it', 0))")
    for waits in (_it_in_turn, lambda session, _act: session.execute(asked)):
        with _somebody_has_it(hasty, 10), pytest.raises(DatabaseBusyError):
            db.run(waits, system_actor(AT))


@pytest.mark.postgres
def test_a_turn_is_waited_for_longer_than_a_lock(postgres_cluster):
    """Who submits a list waits for the one before, which takes as long as a list of 100,000 works does."""
    database = db.Database(postgres_cluster % "postgres", db.DatabaseTimeouts(statement=10, lock=1, idle=10))
    db.set_database(database)
    try:
        with _somebody_has_it(database, 1.3):
            assert db.run(_it_in_turn, system_actor(AT)) == "1s"  # and for all else as before
    finally:
        db.set_database(None)
        database.dispose()


# --- the auditor ----------------------------------------------------------------------------------


@pytest.mark.postgres
def test_the_auditor_reads_the_evidence_and_nothing_else(postgres_cluster, postgres_template):
    owner = sa.create_engine(postgres_cluster % postgres_template)
    with owner.connect() as connection:
        for statement in (*role_sql("auditor"), *role_sql("auditor")):  # it may be repeated
            connection.exec_driver_sql(statement.replace("%", "%%"))
        connection.exec_driver_sql("SET LOCAL ROLE auditor")
        seen = {one for one in db.Base.metadata.tables if _may(connection, f"SELECT * FROM {one}")}
        assert seen == set(EVIDENCE_TABLES)
        for table, columns in IDENTITY_COLUMNS.items():
            assert _may(connection, f"SELECT {', '.join(columns)} FROM {table}")
        for refused in (
            "SELECT password_hash FROM person", "SELECT email FROM person",
            "INSERT INTO log_head VALUES (1, 0)", "UPDATE round SET state = 'open'", "CREATE TABLE mine (id integer)",
        ):  # fmt: skip
            assert not _may(connection, refused)
        connection.rollback()  # and there is no such role
    owner.dispose()


def _may(connection, statement):
    point = connection.begin_nested()
    try:
        connection.exec_driver_sql(statement)
    except DBAPIError as error:
        if "permission denied" not in str(error):
            raise
        return False
    finally:
        point.rollback()
    return True


def test_nothing_secret_is_shown_to_the_auditor():
    """By name: whoever adds such a column to a table of the evidence has to think of the auditor."""
    tables = db.Base.metadata.tables
    shown = {f"{one}.{column.name}" for one in EVIDENCE_TABLES for column in tables[one].columns}
    shown |= {f"{one}.{column}" for one, columns in IDENTITY_COLUMNS.items() for column in columns}
    words = ("password", "secret", "token", "email", "address", "user_agent")
    assert not {one for one in shown if any(word in one for word in words)} - {
        "campaign.addressee",
        "exhibit.addressee_only",
    }


@ON_POSTGRES
def test_a_migration_that_waits_for_a_backup_lets_others_pass(database, monkeypatch):
    monkeypatch.setattr(db.migrations, "_RETRY_DELAY", 0.1)

    def upgrade(config, _revision):
        config.attributes["connection"].exec_driver_sql("ALTER TABLE revision ADD COLUMN more TEXT")

    monkeypatch.setattr("alembic.command.upgrade", upgrade)
    with ThreadPoolExecutor(1) as pool, database.read.connect() as backup:
        backup.exec_driver_sql("SELECT * FROM revision")
        migration = pool.submit(db.run_migrations, database)
        wait_until(
            "its waiting", lambda: backup.scalar(sa.text("SELECT count(*) FROM pg_locks WHERE NOT granted"))
        )
        with db.transaction() as session:  # `DatabaseBusyError`, had it to wait as long as the migration
            session.execute(sa.text("SELECT * FROM revision"))
    migration.result()
    assert "more" in {one["name"] for one in sa.inspect(database.read).get_columns("revision")}


@ON_POSTGRES
def test_a_copy_fails_in_the_same_words_as_any_statement(database):
    """Works lists go in by COPY, past SQLAlchemy: a taken key and a lost server were errors of the portal there."""

    def copy(session, _act, ids):
        db.bulk_copy(session, db.Base.metadata.tables["log_head"], {"id": ids, "size": [0] * len(ids)})

    def is_ended(session, act):
        own = session.scalar(sa.text("SELECT pg_backend_pid()"))
        with database.read.connect() as other:
            other.execute(sa.text("SELECT pg_terminate_backend(:own, 5000)"), {"own": own})
        copy(session, act, [1])

    with pytest.raises(Conflict):
        db.run(copy, system_actor(AT), [1, 1])
    with pytest.raises(DatabaseUnreachableError):
        db.run(is_ended, system_actor(AT))
    db.run(copy, system_actor(AT), [1])
