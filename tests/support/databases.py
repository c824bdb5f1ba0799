"""A new SQLite or PostgreSQL database for each test, copied from a template."""

import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id
from portal.db.migrations import _get_head_revision
from portal.models import load_models
from tests.support.column_limits import add_column_limits
from tests.support.programs import POSTGRES, postgres_program
from tests.support.tiers import DATABASES

_MIN_FREE_BYTES = 6 << 30


def _find_ram_folder() -> str:
    """Return a RAM-backed folder if there is one with enough space, otherwise an empty string.

    The suite creates thousands of databases, and disk I/O would take a tenth of its time.
    """
    folder, memory_info = Path("/dev/shm"), Path("/proc/meminfo")
    if (
        not os.access(folder, os.W_OK)
        or shutil.disk_usage(folder).free < _MIN_FREE_BYTES
        or not memory_info.is_file()
    ):
        return ""
    available = next(
        line for line in memory_info.read_text().splitlines() if line.startswith("MemAvailable:")
    )
    return str(folder) if int(available.split()[1]) << 10 > 2 * _MIN_FREE_BYTES else ""


RAM_FOLDER = _find_ram_folder()
if RAM_FOLDER:
    os.environ.setdefault("PYTEST_DEBUG_TEMPROOT", RAM_FOLDER)
DISPOSABLE_SETTINGS = (
    "listen_addresses=",
    "max_connections=200",
    "fsync=off",
    "synchronous_commit=off",
    "full_page_writes=off",
    "wal_level=minimal",
    "max_wal_senders=0",
    "autovacuum=off",
)
"""Settings for a disposable server: no durability and no vacuuming."""


@pytest.fixture(scope="session")
def postgres_cluster() -> Iterator[str]:
    """Start a temporary cluster and yield its URL, with ``%s`` in place of the database name."""
    initdb, server = postgres_program("initdb"), postgres_program("postgres")
    if initdb is None or server is None:
        pytest.skip(POSTGRES.missing)
    user = "nobody" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root.
    # Not under pytest's temporary folder, because a socket path is limited to 107 bytes.
    folder = Path(tempfile.mkdtemp(prefix="rensho-pg-", dir=RAM_FOLDER or "/tmp"))
    if user:
        shutil.chown(folder, user)
    data = folder / "data"
    options = {"user": user, "cwd": folder, "env": {**os.environ, "HOME": str(folder), "LC_ALL": "C.UTF-8"}}
    command = [initdb, "-D", data, "-U", "rensho", "-A", "trust", "-E", "UTF8", "--no-sync"]
    subprocess.run(command, check=True, capture_output=True, **options)
    settings = [f"--{setting}" for setting in DISPOSABLE_SETTINGS]
    with (folder / "log").open("wb") as log:
        command = [server, "-D", data, "-k", folder, *settings]
        process = subprocess.Popen(command, stdout=log, stderr=log, **options)
    url = f"postgresql://rensho@/%s?host={folder}"
    try:
        for _ in range(200):
            try:
                with _connect_as_admin(url):
                    break
            except sa.exc.OperationalError:
                time.sleep(0.05)
        yield url
    finally:
        process.send_signal(signal.SIGQUIT)  # Immediate shutdown: the data is not needed.
        process.wait(60)
        shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture(scope="session")
def postgres_template(postgres_cluster: str) -> str:
    """Create a template database with all tables and return its name."""
    load_models()
    return create_postgres_template(postgres_cluster, "tables")


def create_postgres_template(cluster: str, name: str, tables: list[sa.Table] | None = None) -> str:
    with _connect_as_admin(cluster) as connection:
        connection.exec_driver_sql(f"CREATE DATABASE {name}")
    db.Base.metadata.create_all(sa.create_engine(cluster % name, poolclass=sa.NullPool), tables)
    return name


def _connect_as_admin(cluster: str) -> sa.Connection:
    return sa.create_engine(
        cluster % "postgres", isolation_level="AUTOCOMMIT", poolclass=sa.NullPool
    ).connect()


@pytest.fixture(scope="session")
def sqlite_template(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a database file with all tables, which enforces column limits as PostgreSQL does."""
    load_models()
    path = tmp_path_factory.mktemp("template") / "tables.db"
    database = db.Database(f"sqlite:///{path}")
    with database.write.begin() as connection:
        db.Base.metadata.create_all(connection)
    with database.write.connect() as connection:
        connection.exec_driver_sql("COMMIT")
        add_column_limits(connection.connection.driver_connection)
        connection.exec_driver_sql("PRAGMA wal_checkpoint(TRUNCATE)")
    database.dispose()
    return path


@pytest.fixture(scope="session")
def postgres_admin(postgres_cluster: str) -> Iterator[sa.Connection]:
    """Yield a connection for creating and dropping databases."""
    with _connect_as_admin(postgres_cluster) as connection:
        yield connection


def empty_postgres(request: pytest.FixtureRequest, name: str) -> str:
    """Create a database without tables and return its URL. It is removed with the cluster."""
    request.getfixturevalue("postgres_admin").exec_driver_sql(f"CREATE DATABASE {name}")
    return str(request.getfixturevalue("postgres_cluster") % name)


def copy_postgres_template(request: pytest.FixtureRequest) -> db.Database:
    template, name = request.getfixturevalue("postgres_template"), "t" + new_id()
    admin = request.getfixturevalue("postgres_admin")
    admin.exec_driver_sql(f"CREATE DATABASE {name} TEMPLATE {template} STRATEGY FILE_COPY")
    return db.Database(request.getfixturevalue("postgres_cluster") % name)


@contextmanager
def use_database(database: db.Database) -> Iterator[db.Database]:
    """Make *database* current for `db.run` and `db.read`, and close it afterwards."""
    db.set_database(database)
    try:
        yield database
    finally:
        db.set_database(None)
        database.dispose()


def use_sqlite_copy(template: Path, folder: Path) -> AbstractContextManager[db.Database]:
    return use_database(db.Database(f"sqlite:///{shutil.copyfile(template, folder / 'rensho.db')}"))


@pytest.fixture
def sqlite_database(sqlite_template: Path, tmp_path: Path) -> Iterator[db.Database]:
    """Yield a new SQLite database. A test that uses this is never repeated on PostgreSQL."""
    with use_sqlite_copy(sqlite_template, tmp_path) as database:
        yield database


@pytest.fixture(params=DATABASES)
def database(request: pytest.FixtureRequest) -> Iterator[db.Database]:
    """Yield a new database of each kind in turn.

    Outside the soak, PostgreSQL is used only in tests marked ``both_databases``.
    """
    if request.param == "sqlite":
        yield request.getfixturevalue("sqlite_database")
        return
    with use_database(copy_postgres_template(request)) as database:
        yield database
    name = sa.make_url(database.url).database  # Thousands of them would fill the disk.
    request.getfixturevalue("postgres_admin").exec_driver_sql(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.postgres)])
def empty_database(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[db.Database]:
    """Yield a database without tables."""
    load_models()
    is_sqlite = request.param == "sqlite"
    url = f"sqlite:///{tmp_path / 'empty.db'}" if is_sqlite else empty_postgres(request, "m" + new_id())
    with use_database(db.Database(url)) as database:
        yield database


def stamp_revision(database: db.Database, revision: str | None = "head") -> None:
    """Mark tables that were created from the models as migrated to *revision*, or with None as unmigrated."""
    with database.write.begin() as connection:
        connection.exec_driver_sql(
            "CREATE TABLE IF NOT EXISTS alembic_version (version_num VARCHAR(32) PRIMARY KEY)"
        )
        connection.exec_driver_sql("DELETE FROM alembic_version")
        if revision:
            number = _get_head_revision() if revision == "head" else revision
            connection.exec_driver_sql(f"INSERT INTO alembic_version VALUES ('{number}')")


ON_POSTGRES = pytest.mark.parametrize(
    "database", [pytest.param("postgres", marks=pytest.mark.postgres)], indirect=True
)
"""Marks a test whose `database` fixture is PostgreSQL only."""
