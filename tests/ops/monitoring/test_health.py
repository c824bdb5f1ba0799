"""Health checks of ``/readyz`` and ``doctor``: each detects its fault promptly and reveals no details."""

import shutil
import threading
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.notifications.queue_status import pause_queue
from portal.ops.monitoring import health
from portal.signoffs import metrics
from tests.support.databases import stamp_revision
from tests.support.factories import AT
from tests.support.notifications.queue import enqueue_mail
from tests.support.queued_mail import list_message_rows
from tests.support.tiers import PATIENCE

pytestmark = [
    pytest.mark.both_databases,
    pytest.mark.app(migrated=True, base_url="https://portal.alliance.example"),
]

CHECK_NAMES = ["database", "migrations", "files", "seal", "clock", "log", "mail"]


def list_failing_checks(installation, at=None) -> list[str]:
    return [
        check.name
        for check in health.run_health_checks(installation, at or datetime.now(UTC))
        if not check.good
    ]


def append_log_entry(at: datetime) -> None:
    db.run(lambda session, actor: log.append(session, actor, "jobs:test:done", "x", {}), system_actor(at))


def sign_checkpoint(installation) -> None:
    db.run(log.sign_checkpoint, system_actor(datetime.now(UTC)), key=installation.log_key)


@pytest.mark.variation
def test_healthy_installation_passes_all_checks_and_no_probe_file_remains(installation):
    append_log_entry(datetime.now(UTC))
    sign_checkpoint(installation)
    assert list_failing_checks(installation) == []
    assert [path for path in installation.settings.files_dir.rglob("*") if path.is_file()] == []


@pytest.mark.parametrize(("number", "fails"), [("0001", True), (None, True), ("9999", False)])
def test_migrations_check_fails_for_an_older_schema_but_not_a_newer_one(
    installation, database, number, fails
):
    stamp_revision(database, number)
    assert list_failing_checks(installation) == (["migrations"] if fails else [])


@pytest.mark.parametrize("ahead", [0, 1])
def test_migrations_check_fails_once_the_database_needs_newer_code(installation, database, ahead):
    required = f"{int(db.migrations._get_head_revision()) + ahead:04d}"
    with database.write.begin() as connection:
        connection.exec_driver_sql(f"CREATE VIEW schema_compatibility AS SELECT '{required}' AS min_revision")
    try:
        assert list_failing_checks(installation) == (["migrations"] if ahead else [])
    finally:
        with database.write.begin() as connection:
            connection.exec_driver_sql("DROP VIEW schema_compatibility")


def test_files_check_fails_if_the_store_is_not_writable(installation):
    shutil.rmtree(installation.settings.files_dir, ignore_errors=True)
    installation.settings.files_dir.write_text("no folder")
    assert list_failing_checks(installation) == ["files"]


@pytest.mark.integration
def test_seal_check_fails_if_the_certificate_expires_before_an_open_vote_ends(installation, make_scenario):
    scenario = make_scenario()
    scenario.open()
    deadline = db.read(metrics.get_last_open_deadline, scenario.staff)
    assert deadline == scenario.round.deadline
    assert db.read(metrics.count_rounds_by_state, scenario.staff) == {
        "open": 1,
        "carried": 0,
        "lapsed": 0,
        "cancelled": 0,
    }
    at = deadline - timedelta(days=1)

    class ExpiringSealer:
        not_after = deadline - timedelta(minutes=1)

        def problem(self, _at):
            return None

    assert "seal" not in list_failing_checks(installation, at)
    assert "seal" in list_failing_checks(replace(installation, sealer=ExpiringSealer()), at)
    scenario.carry()
    assert db.read(metrics.get_last_open_deadline, scenario.staff) is None
    assert "seal" not in list_failing_checks(replace(installation, sealer=ExpiringSealer()), at)


def test_clock_check_fails_if_the_clock_disagrees_with_the_log_or_database(installation, database):
    now = datetime.now(UTC)
    append_log_entry(now)
    assert list_failing_checks(installation, now - timedelta(seconds=30)) == []
    assert list_failing_checks(installation, now - timedelta(minutes=2)) == ["clock"]
    # A fast clock is detected only if the database server has its own.
    assert list_failing_checks(installation, now + timedelta(minutes=2)) == (
        [] if database.is_sqlite else ["clock"]
    )


@pytest.mark.variation
def test_log_check_fails_if_the_log_is_behind_its_signed_checkpoint(installation, database):
    append_log_entry(datetime.now(UTC))
    sign_checkpoint(installation)
    append_log_entry(datetime.now(UTC))
    assert list_failing_checks(installation) == []
    with database.write.begin() as connection:
        connection.exec_driver_sql("UPDATE log_head SET size = 0")
        if database.is_sqlite:
            connection.exec_driver_sql("COMMIT")
            connection.exec_driver_sql("BEGIN")
    assert list_failing_checks(installation) == ["log"]


# --- anonymous probes ----------------------------------------------------------------------------


def test_readyz_reveals_only_the_name_and_result_of_each_check(app, monkeypatch):
    client, options = app.test_client(), {"headers": {"Host": "10.1.2.3:8000"}}
    response = client.get("/readyz", **options)
    assert (response.status_code, response.text) == (200, "".join(f"{name}: ok\n" for name in CHECK_NAMES))
    assert response.mimetype == "text/plain"
    assert response.headers["Cache-Control"] == "no-store"

    monkeypatch.setattr(health, "READINESS_CACHE_SECONDS", 0.0)
    installation = app.extensions["rensho-installation"]
    shutil.rmtree(installation.settings.files_dir, ignore_errors=True)
    installation.settings.files_dir.write_text("no folder")
    response = client.get("/readyz", **options)
    assert response.status_code == 503
    assert response.text == "".join(
        f"{name}: {'not ok' if name == 'files' else 'ok'}\n" for name in CHECK_NAMES
    )


def test_readyz_returns_503_for_an_unreachable_database_without_naming_its_path(app):
    db.set_database(db.Database("sqlite:////nowhere/secret/none.db"))
    response = app.test_client().get("/readyz")
    assert response.status_code == 503
    assert response.text.startswith("database: not ok\n")
    assert "seal: not ok" in response.text
    messages = [
        check.message.render("en")
        for check in health.run_health_checks(app.extensions["rensho-installation"], datetime.now(UTC))
    ]
    assert "secret" not in "".join(messages)
    assert "OperationalError" in messages[0]


def test_readyz_times_out_a_hanging_check_and_starts_that_check_only_once(app, monkeypatch):
    calls, hanging, release = [], threading.Event(), threading.Event()

    def hang(_installation, _actor):
        calls.append(1)
        hanging.set()
        release.wait(PATIENCE)

    def age_once_hanging(_run):
        assert hanging.wait(PATIENCE)
        return health.READINESS_TIMEOUT

    monkeypatch.setattr(health, "READINESS_TIMEOUT", 3.0)
    monkeypatch.setattr(health._CheckRun, "age", property(age_once_hanging))
    monkeypatch.setattr(
        health, "HEALTH_CHECKS", (health.HEALTH_CHECKS[0], replace(health.HEALTH_CHECKS[1], ask=hang))
    )
    try:
        for _ in range(5):
            response = app.test_client().get("/readyz")
            assert (response.status_code, response.text) == (
                503,
                "database: ok\nmigrations: not ok\nmail: not ok\n",
            )
        assert calls == [1]
    finally:
        release.set()


def test_readyz_reports_paused_mail_without_failing(app):
    enqueue_mail("request")
    db.run(pause_queue, system_actor(AT), message=list_message_rows()[0])
    response = app.test_client().get("/readyz")
    assert (response.status_code, response.text.splitlines()[-1]) == (200, "mail: not ok")
