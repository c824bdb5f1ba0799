"""What every test may ask for: a database of either kind, an act, the shared data, a running portal."""

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
import sqlalchemy as sa
from flask import Flask
from hypothesis import HealthCheck, settings
from xdist.scheduler import LoadFileScheduling

from portal import db
from portal.config import ROOT
from portal.core.actor import Actor, StepUpProof
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.models import load_models
from portal.notifications import mailer
from portal.notifications.delivery import InboxMailer
from tests.support.network import no_network  # noqa: F401 - autouse: no test reaches a network
from tests.support.programs import POSTGRES, postgres_program
from tests.support.tiers import SHARED_DATA, SOAK, sample_size

pytest_plugins = ["pytester", "tests.support.speedups"]


_ROOM = 6 << 30


def _in_memory() -> str:
    """A folder that is kept in memory, if the machine has one and enough of it; else empty.

    Thousands of databases are made and thrown away, and waiting for a disk would take a tenth of the time.
    """
    folder, facts = Path("/dev/shm"), Path("/proc/meminfo")
    if not os.access(folder, os.W_OK) or shutil.disk_usage(folder).free < _ROOM or not facts.is_file():
        return ""
    available = next(line for line in facts.read_text().splitlines() if line.startswith("MemAvailable:"))
    return str(folder) if int(available.split()[1]) << 10 > 2 * _ROOM else ""


QUICK = _in_memory()
if QUICK:
    os.environ.setdefault("PYTEST_DEBUG_TEMPROOT", QUICK)

# Every run meets the same examples, so that a failure is of the change at hand; the soak looks for new ones.
settings.register_profile(
    "default",
    deadline=None,
    max_examples=sample_size(150),
    derandomize=not SOAK,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.function_scoped_fixture],
)
settings.load_profile("default")


LONG = (
    "browser/test_every_page.py",
    "browser/test_every_page_in_japanese.py",
    "application/access/test_matrix.py",
    "application/test_routes.py",
    "deploy/test_wheel.py",
    "rehearsal/test_runner.py",
)
"""Files that take minutes: begun first, so that no other processor waits for one of them at the end."""


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Start the longest files first."""
    place = {str(ROOT / "tests" / name): number for number, name in enumerate(LONG)}
    items.sort(key=lambda item: place.get(str(item.path), len(LONG)))


class _ByFile(LoadFileScheduling):
    """A file's tests go to one process; so do all that read the demonstration, which then is read once."""

    def _split_scope(self, nodeid: str) -> str:
        file = super()._split_scope(nodeid)
        return "tests/application" if file.startswith("tests/application/test_") else file


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log) -> LoadFileScheduling | None:
    return _ByFile(config, log) if config.getvalue("dist") == "loadfile" else None


@pytest.fixture(autouse=True)
def a_mailer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """There is one in every test, whichever ran before it in the process; what a test sets up ends with it."""
    before = mailer._mailer  # a portal that a whole file shares has set its own up
    if before is None:
        folder = tmp_path_factory.getbasetemp() / "outbox"
        mailer.configure(
            mailer.Mailer(InboxMailer(folder), "portal@alliance.example", "http://localhost:8000", "s" * 40)
        )
    yield
    mailer.configure(before)


@pytest.fixture(scope="session")
def shared_data() -> Path:
    return SHARED_DATA


# --- PostgreSQL: a cluster of our own in a temporary folder ---------------------------------------


THROW_AWAY = (
    "listen_addresses=", "max_connections=200", "fsync=off", "synchronous_commit=off", "full_page_writes=off",
    "wal_level=minimal", "max_wal_senders=0", "autovacuum=off",
)  # fmt: skip
"""Settings of a server whose databases nobody needs after the test: nothing is kept safe, nothing tidied up."""


@pytest.fixture(scope="session")
def postgres_cluster() -> Iterator[str]:
    """The URL prefix of a throw-away cluster (``…/`` to be followed by a database's name)."""
    initdb, server = postgres_program("initdb"), postgres_program("postgres")
    if initdb is None or server is None:
        pytest.skip(POSTGRES.missing)
    user = "nobody" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root
    folder = Path(
        tempfile.mkdtemp(prefix="rensho-pg-", dir=QUICK or "/tmp")
    )  # a socket's path has at most 107 bytes
    if user:
        shutil.chown(folder, user)
    data = folder / "data"
    run = {"user": user, "cwd": folder} if user else {"cwd": folder}
    env = {**os.environ, "HOME": str(folder), "LC_ALL": "C.UTF-8"}
    subprocess.run(
        [initdb, "-D", data, "-U", "rensho", "-A", "trust", "-E", "UTF8", "--no-sync"],
        check=True, capture_output=True, env=env, **run,
    )  # fmt: skip
    with (folder / "log").open("wb") as log:
        process = subprocess.Popen(
            [server, "-D", data, "-k", folder, *(part for one in THROW_AWAY for part in ("-c", one))],
            stdout=log, stderr=log, env=env, **run,
        )  # fmt: skip
    url = f"postgresql://rensho@/%s?host={folder}"
    engine = sa.create_engine(url % "postgres", isolation_level="AUTOCOMMIT")
    try:
        for _ in range(200):
            try:
                with engine.connect():
                    break
            except sa.exc.OperationalError:
                import time

                time.sleep(0.05)
        yield url
    finally:
        engine.dispose()
        process.send_signal(signal.SIGQUIT)  # at once: nothing of it is needed any more
        process.wait(60)
        shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture(scope="session")
def postgres_template(postgres_cluster: str) -> str:
    """A database with all tables, to be copied."""
    load_models()
    admin = sa.create_engine(postgres_cluster % "postgres", isolation_level="AUTOCOMMIT")
    with admin.connect() as connection:
        connection.exec_driver_sql("CREATE DATABASE tables")
    admin.dispose()
    engine = sa.create_engine(postgres_cluster % "tables")
    db.Base.metadata.create_all(engine)
    engine.dispose()
    return "tables"


@pytest.fixture(scope="session")
def sqlite_template(tmp_path_factory: pytest.TempPathFactory) -> Path:
    load_models()
    path = tmp_path_factory.mktemp("template") / "tables.db"
    database = db.Database(f"sqlite:///{path}")
    with database.write.begin() as connection:
        db.Base.metadata.create_all(connection)
    with database.write.connect() as connection:
        connection.exec_driver_sql("COMMIT")
        connection.exec_driver_sql("PRAGMA wal_checkpoint(TRUNCATE)")
    database.dispose()
    return path


@pytest.fixture(scope="session")
def postgres_admin(postgres_cluster: str) -> Iterator[sa.Connection]:
    """By which databases are made and thrown away."""
    engine = sa.create_engine(postgres_cluster % "postgres", isolation_level="AUTOCOMMIT")
    with engine.connect() as connection:
        yield connection
    engine.dispose()


def empty_postgres(request: pytest.FixtureRequest, name: str) -> str:
    """The URL of a new database of this *name* that has no tables; it goes with the cluster."""
    request.getfixturevalue("postgres_admin").exec_driver_sql(f"CREATE DATABASE {name}")
    return str(request.getfixturevalue("postgres_cluster") % name)


def _sqlite(request: pytest.FixtureRequest) -> db.Database:
    path = request.getfixturevalue("tmp_path") / "rensho.db"
    shutil.copyfile(request.getfixturevalue("sqlite_template"), path)
    return db.Database(f"sqlite:///{path}")


def _postgres(request: pytest.FixtureRequest) -> db.Database:
    template, name = request.getfixturevalue("postgres_template"), "t" + new_id()
    admin = request.getfixturevalue("postgres_admin")
    admin.exec_driver_sql(f"CREATE DATABASE {name} TEMPLATE {template} STRATEGY FILE_COPY")
    return db.Database(request.getfixturevalue("postgres_cluster") % name)


@pytest.fixture
def sqlite_database(request: pytest.FixtureRequest) -> Iterator[db.Database]:
    """A fresh SQLite database, in use (`db.run`, `db.read`)."""
    database = _sqlite(request)
    db.use(database)
    yield database
    db.use(None)
    database.dispose()


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.postgres)])
def database(request: pytest.FixtureRequest) -> Iterator[db.Database]:
    """A fresh database of each kind in turn, in use (`db.run`, `db.read`)."""
    database = _sqlite(request) if request.param == "sqlite" else _postgres(request)
    db.use(database)
    yield database
    db.use(None)
    database.dispose()
    if not database.is_sqlite:  # thousands of them would fill the disk
        name = sa.make_url(database.url).database
        request.getfixturevalue("postgres_admin").exec_driver_sql(
            f"DROP DATABASE IF EXISTS {name} WITH (FORCE)"
        )


ON_POSTGRES = pytest.mark.parametrize(
    "database", [pytest.param("postgres", marks=pytest.mark.postgres)], indirect=True
)
"""For a test whose `database` is PostgreSQL alone."""


@pytest.fixture
def app(tmp_path: Path, database: db.Database) -> Iterator[Flask]:
    """The portal on a fresh database of each kind in turn."""
    from tests.application.small_app import small_app

    with small_app(tmp_path, database) as made:
        yield made


@pytest.fixture
def forgetful(monkeypatch: pytest.MonkeyPatch) -> None:
    """Every page asks for all that it needs, as just after a write."""
    monkeypatch.setattr(db.Reading, "MOST", 0)


# --- acts -----------------------------------------------------------------------------------------


def make_act(
    *roles: Role, member_id: str | None = None, person_id: str | None = None, at: datetime | None = None, **kw
) -> Actor:
    """An act of a freshly proven person with these roles."""
    at = at or datetime.now(UTC)
    act = Actor(
        at=at, person_id=person_id or new_id(), person_name="試験 花子", member_id=member_id, roles=frozenset(roles),
        proof=StepUpProof(None, "", at), language="en", address="192.0.2.7", user_agent="test", request_id=new_id(), authority="Head of Legal",
    )  # fmt: skip
    return replace(act, **kw)


@pytest.fixture
def staff() -> Actor:
    """An act of somebody with every role of the association."""
    return make_act(Role.case_manager, Role.counsel, Role.officer, Role.auditor, Role.administrator)
