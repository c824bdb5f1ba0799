"""Rules that the database enforces: append-only evidence, timeouts, and the auditor's read-only role."""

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
from tests.support.databases import ON_POSTGRES
from tests.support.rows import insert
from tests.support.servers import free_port

pytestmark = pytest.mark.both_databases

load_models()
AT = datetime(2026, 12, 23, tzinfo=UTC)

APPEND_ONLY_TABLES = {
    # the log
    *("log_entry", "log_node", "log_checkpoint", "log_head", "log_attestation"),
    # the votes, and every action in them
    *(
        "round",
        "roll_entry",
        "signoff",
        "countersigning",
        "countersignature",
        "reservation",
        "round_snapshot",
        "reopening",
        "deferred_signoff",
        "signed_name",
    ),
    *("amendment", "objection", "correction", "heard_answer", "heard_outcome", "prepared_answer"),
    # what was voted on, and what was issued
    *("revision", "revision_reading", "works_submission", "works_submitted_row", "exhibit"),
    *("works_check", "works_check_match"),
    *("letter_number", "letter_issue", "letter_edition", "letter_archival_copy", "delivery", "response"),
    # follow-up
    *("letter_notice", "stage_move", "inquiry_exhibit", "negotiation_mandate", "negotiation_opinion"),
    *("case_note", "voided_entry"),
}


def _get_append_only_tables():
    return {name: table for name, table in db.Base.metadata.tables.items() if table.info.get("append_only")}


def _is_accepted(connection, statement):
    """Return whether the triggers accept *statement*. It is rolled back either way."""
    savepoint = connection.begin_nested()
    try:
        connection.exec_driver_sql(statement)
    except DBAPIError as error:
        if "append-only" not in str(error):
            raise
        return False
    finally:
        savepoint.rollback()
    return True


def _iter_forbidden_updates(table, database):
    """Yield, for each immutable column of *table*, a statement that sets another value of the same type."""
    for column in table.columns:
        if column.name in table.info["may_change"]:
            continue
        by_type = {
            sa.Integer: f"coalesce({column.name}, 0) + 1",
            sa.Boolean: f"NOT coalesce({column.name}, false)",
            sa.LargeBinary: "x'00'" if database.is_sqlite else "'\\x00'",
            db.Instant: "'1999-01-01T00:00:00.000000Z'",
            sa.Date: "'1999-01-01'",
        }
        value = next((text for type_, text in by_type.items() if isinstance(column.type, type_)), "'?'")
        yield f"UPDATE {table.name} SET {column.name} = {value}"


def _get_required_values(session, table):
    """Return the values that a generated row of *table* needs to satisfy its constraints."""
    if table == "deadline_change":
        return {"earlier": AT, "later": AT + timedelta(days=1)}
    if table == "amendment":
        return {
            "proposed_by": insert(session, "person")["id"],
            "confirmed_by": insert(session, "person")["id"],
        }
    return {}


def _list_accepted_changes(database):
    """Try to delete a row of every evidence table and to change every column; return what succeeds."""
    accepted = []
    with database.write.connect() as connection:
        with Session(connection) as session:
            for name in _get_append_only_tables():
                insert(session, name, **_get_required_values(session, name))
            session.flush()
            for name, table in _get_append_only_tables().items():
                statements = [f"DELETE FROM {name}", *_iter_forbidden_updates(table, database)]
                if not database.is_sqlite:
                    statements.append(f"TRUNCATE {name} CASCADE")
                accepted += [statement for statement in statements if _is_accepted(connection, statement)]
        connection.rollback()
    return accepted


@pytest.mark.variation
def test_evidence_tables_reject_every_delete_and_immutable_column_update(database):
    assert set(_get_append_only_tables()) >= APPEND_ONLY_TABLES
    assert _list_accepted_changes(database) == []


@pytest.mark.parametrize(
    ("table", "trigger", "statement"),
    [
        ("letter_issue", "keeps", "UPDATE letter_issue SET record = 'other'"),
        ("round", "no_delete", "DELETE FROM round"),
        ("signoff", "no_update", "UPDATE signoff SET act = 'other'"),
    ],
)
def test_evidence_becomes_writable_when_its_trigger_is_dropped(database, table, trigger, statement):
    with database.write.begin() as connection:
        where = "" if database.is_sqlite else f" ON {table}"
        connection.exec_driver_sql(f"DROP TRIGGER {table}_{trigger}{where}")
    with database.write.connect() as connection:
        with Session(connection) as session:
            insert(session, table)
            session.flush()
            assert _is_accepted(connection, statement)
        connection.rollback()


def test_append_only_trigger_allows_updating_the_state_of_an_issued_letter(database):
    with database.write.connect() as connection:
        with Session(connection) as session:
            insert(session, "letter_issue")
            session.flush()
            assert _is_accepted(connection, "UPDATE letter_issue SET state = 'sealed', record = record")
        connection.rollback()


def test_insert_or_replace_is_rejected_on_an_append_only_table(sqlite_database):
    """INSERT OR REPLACE deletes the conflicting row, by default without firing delete triggers."""
    with db.transaction() as session:
        insert(session, "log_node", level=0, place=0)
    replace = "INSERT OR REPLACE INTO log_node (level, place, hash) VALUES (0, 0, x'00')"
    with sqlite_database.write.connect() as connection:
        assert not _is_accepted(connection, replace)


# --- time-outs ------------------------------------------------------------------------------------


@pytest.fixture
def short_timeouts(postgres_cluster):
    """Yield the current database, a PostgreSQL whose timeouts are all one second."""
    database = db.Database(postgres_cluster % "postgres", db.DatabaseTimeouts(statement=1, lock=1, idle=1))
    db.set_database(database)
    yield database
    db.set_database(None)
    database.dispose()


def _run_slow_statement(session, _actor):
    session.execute(sa.text("SELECT pg_sleep(5)"))


def _idle_in_transaction(session, _actor):
    session.execute(sa.text("SELECT 1"))
    time.sleep(1.3)
    session.execute(sa.text("SELECT 1"))


@pytest.mark.postgres
@pytest.mark.parametrize("use_case", [_run_slow_statement, _idle_in_transaction])
@pytest.mark.parametrize("execute", [db.run, db.read])
def test_slow_statement_or_idle_transaction_times_out_as_database_busy(short_timeouts, use_case, execute):
    with pytest.raises(DatabaseBusyError, match="The portal is busy"):
        execute(use_case, system_actor(AT))
    assert execute(lambda session, _actor: session.scalar(sa.text("SELECT 1")), system_actor(AT)) == 1


@contextmanager
def _lock_held_elsewhere(database, seconds):
    """Hold the advisory lock "it" in another transaction for at most *seconds*."""
    held, release = threading.Event(), threading.Event()

    def hold():
        with database.write.connect() as connection:
            db.disable_timeouts(connection)
            connection.exec_driver_sql("SELECT pg_advisory_xact_lock(hashtextextended('it', 0))")
            held.set()
            release.wait(seconds)

    thread = threading.Thread(target=hold)
    thread.start()
    held.wait(10)
    try:
        yield
    finally:
        release.set()
        thread.join()


@pytest.mark.postgres
@pytest.mark.parametrize("execute", [db.run, db.read])
def test_lost_or_refused_connection_raises_database_unreachable(postgres_cluster, execute):
    """Cover a connection that ends during a transaction, and a server that is not running."""

    def disconnect(session, _actor):
        session.execute(sa.text("SELECT pg_terminate_backend(pg_backend_pid())"))

    for url in (postgres_cluster % "postgres", f"postgresql://nobody@127.0.0.1:{free_port()}/none"):
        database = db.Database(url)
        db.set_database(database)
        with pytest.raises(DatabaseUnreachableError, match="is not responding"):
            execute(disconnect, system_actor(datetime.now(UTC)))
        database.dispose()
    db.set_database(None)


def _acquire_advisory_lock(session, _actor):
    db.acquire_advisory_lock(session, "it")
    return session.scalar(sa.text("SHOW lock_timeout"))


@pytest.mark.postgres
def test_waiting_for_a_lock_times_out_as_database_busy(short_timeouts):
    lock_statement = sa.text("SELECT pg_advisory_xact_lock(hashtextextended('it', 0))")
    for use_case in (_acquire_advisory_lock, lambda session, _actor: session.execute(lock_statement)):
        with _lock_held_elsewhere(short_timeouts, 10), pytest.raises(DatabaseBusyError):
            db.run(use_case, system_actor(AT))


@pytest.mark.postgres
def test_advisory_lock_wait_may_exceed_the_ordinary_lock_timeout(postgres_cluster):
    """A list submission waits for the previous one, which may have 100,000 works."""
    database = db.Database(postgres_cluster % "postgres", db.DatabaseTimeouts(statement=10, lock=1, idle=10))
    db.set_database(database)
    try:
        with _lock_held_elsewhere(database, 1.3):
            assert db.run(_acquire_advisory_lock, system_actor(AT)) == "1s"  # Other locks keep their timeout.
    finally:
        db.set_database(None)
        database.dispose()


# --- the auditor ----------------------------------------------------------------------------------


@pytest.mark.postgres
def test_auditor_database_role_can_only_read_evidence(postgres_cluster, postgres_template):
    owner = sa.create_engine(postgres_cluster % postgres_template)
    with owner.connect() as connection:
        for statement in (*role_sql("auditor"), *role_sql("auditor")):  # it may be repeated
            connection.exec_driver_sql(statement.replace("%", "%%"))
        connection.exec_driver_sql("SET LOCAL ROLE auditor")
        readable = {
            name for name in db.Base.metadata.tables if _is_permitted(connection, f"SELECT * FROM {name}")
        }
        assert readable == set(EVIDENCE_TABLES)
        for table, columns in IDENTITY_COLUMNS.items():
            assert _is_permitted(connection, f"SELECT {', '.join(columns)} FROM {table}")
        for forbidden in (
            "SELECT password_hash FROM person",
            "SELECT email FROM person",
            "INSERT INTO log_head VALUES (1, 0)",
            "UPDATE round SET state = 'open'",
            "CREATE TABLE mine (id integer)",
        ):
            assert not _is_permitted(connection, forbidden)
        connection.rollback()  # This also drops the role.
    owner.dispose()


def _is_permitted(connection, statement):
    savepoint = connection.begin_nested()
    try:
        connection.exec_driver_sql(statement)
    except DBAPIError as error:
        if "permission denied" not in str(error):
            raise
        return False
    finally:
        savepoint.rollback()
    return True


def test_auditor_database_role_sees_no_secret_or_contact_columns():
    """The check is by name, so that a developer who adds such a column must consider the auditor."""
    tables = db.Base.metadata.tables
    visible = {f"{name}.{column.name}" for name in EVIDENCE_TABLES for column in tables[name].columns}
    visible |= {f"{name}.{column}" for name, columns in IDENTITY_COLUMNS.items() for column in columns}
    words = ("password", "secret", "token", "email", "address", "user_agent")
    assert not {name for name in visible if any(word in name for word in words)} - {
        "campaign.addressee",
        "campaign.is_email_outdated",
        "correction.addressee",
        "exhibit.addressee_only",
        "exhibit.is_for_email",
    }


@ON_POSTGRES
def test_migration_waiting_for_a_backup_does_not_block_other_queries(database, monkeypatch):
    monkeypatch.setattr(db.migrations, "_RETRY_DELAY", 0.1)

    def upgrade(config, _revision):
        config.attributes["connection"].exec_driver_sql("ALTER TABLE revision ADD COLUMN more TEXT")

    monkeypatch.setattr("alembic.command.upgrade", upgrade)
    with ThreadPoolExecutor(1) as pool, database.read.connect() as backup:
        backup.exec_driver_sql("SELECT * FROM revision")
        migration = pool.submit(db.run_migrations, database)
        wait_until(
            "the migration to wait",
            lambda: backup.scalar(sa.text("SELECT count(*) FROM pg_locks WHERE NOT granted")),
        )
        with db.transaction() as session:  # Raises `DatabaseBusyError` if blocked by the migration.
            session.execute(sa.text("SELECT * FROM revision"))
    migration.result()
    assert "more" in {column["name"] for column in sa.inspect(database.read).get_columns("revision")}


@ON_POSTGRES
def test_bulk_copy_raises_the_same_errors_as_other_statements(database):
    """Works lists are inserted with COPY, which bypasses SQLAlchemy's translation of errors."""

    def copy(session, _actor, ids):
        db.bulk_copy(session, db.Base.metadata.tables["log_head"], {"id": ids, "size": [0] * len(ids)})

    def disconnect(session, actor):
        pid = session.scalar(sa.text("SELECT pg_backend_pid()"))
        with database.read.connect() as other:
            other.execute(sa.text("SELECT pg_terminate_backend(:own, 5000)"), {"own": pid})
        copy(session, actor, [1])

    with pytest.raises(Conflict):
        db.run(copy, system_actor(AT), [1, 1])
    with pytest.raises(DatabaseUnreachableError):
        db.run(disconnect, system_actor(AT))
    db.run(copy, system_actor(AT), [1])
