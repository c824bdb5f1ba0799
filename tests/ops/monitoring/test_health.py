"""``/readyz`` and ``doctor``: each check fails where its thing is broken, soon, and strangers learn no more."""

import shutil
import threading
import time
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.ops.monitoring import health
from portal.signoffs import metrics
from tests.identity.pages import small_app
from tests.ops.monitoring.conftest import set_migration
from tests.signoffs.conftest import stage_of  # noqa: F401 - a fixture

NAMES = ["database", "migrations", "files", "seal", "clock", "log"]


def wrong(house, at=None) -> list[str]:
    """The names of the checks that fail."""
    return [one.name for one in health.run_health_checks(house, at or datetime.now(UTC)) if not one.good]


def enter(at: datetime) -> None:
    db.run(lambda session, act: log.append(session, act, "jobs:test:done", "x", {}), system_actor(at))


def sign(house) -> None:
    db.run(log.sign_checkpoint, system_actor(datetime.now(UTC)), key=house.log_key)


def test_a_sound_installation_is_ready_and_nothing_is_left_in_its_store(house):
    enter(datetime.now(UTC))
    sign(house)
    assert wrong(house) == []
    assert [path for path in house.settings.files_dir.rglob("*") if path.is_file()] == []


@pytest.mark.parametrize(("number", "fails"), [("0001", True), (None, True), ("9999", False)])
def test_a_database_of_before_is_not_ready_and_one_that_a_newer_program_uses_is(
    house, database, number, fails
):
    set_migration(database, number)
    assert wrong(house) == (["migrations"] if fails else [])


def test_a_store_that_takes_nothing(house):
    shutil.rmtree(house.settings.files_dir, ignore_errors=True)
    house.settings.files_dir.write_text("no folder")
    assert wrong(house) == ["files"]


def test_the_seal_has_to_last_until_the_last_open_vote_ends(house, stage_of):  # noqa: F811
    stage = stage_of()
    stage.open()
    deadline = db.read(metrics.get_last_open_deadline, stage.staff)
    assert deadline == stage.round.deadline
    assert db.read(metrics.count_rounds_by_state, stage.staff) == {
        "open": 1,
        "carried": 0,
        "lapsed": 0,
        "cancelled": 0,
    }
    at = deadline - timedelta(days=1)

    class Ending:
        not_after = deadline - timedelta(minutes=1)

        def problem(self, _at):
            return None

    assert "seal" not in wrong(house, at)
    assert "seal" in wrong(replace(house, sealer=Ending()), at)
    stage.carry()
    assert db.read(metrics.get_last_open_deadline, stage.staff) is None
    assert "seal" not in wrong(replace(house, sealer=Ending()), at)


def test_a_clock_that_went_back(house, database):
    now = datetime.now(UTC)
    enter(now)
    assert wrong(house, now - timedelta(seconds=30)) == []
    assert wrong(house, now - timedelta(minutes=2)) == ["clock"]
    # What is ahead is seen where the database has a clock of its own.
    assert wrong(house, now + timedelta(minutes=2)) == ([] if database.is_sqlite else ["clock"])


def test_a_log_that_is_behind_what_was_signed(house, database):
    enter(datetime.now(UTC))
    sign(house)
    enter(datetime.now(UTC))
    assert wrong(house) == []
    with database.write.begin() as connection:
        connection.exec_driver_sql("UPDATE log_head SET size = 0")
        if database.is_sqlite:
            connection.exec_driver_sql("COMMIT")
            connection.exec_driver_sql("BEGIN")
    assert wrong(house) == ["log"]


# --- as strangers ask -----------------------------------------------------------------------------


@pytest.fixture
def app(database, tmp_path):
    set_migration(database, db.migrations._get_head_revision())
    return small_app(tmp_path / "data", base_url="https://portal.alliance.example")


def test_a_probe_gets_names_of_checks_and_no_more(app, monkeypatch):
    client, probe = app.test_client(), {"headers": {"Host": "10.1.2.3:8000"}}
    answer = client.get("/readyz", **probe)
    assert (answer.status_code, answer.text) == (200, "".join(f"{name}: ok\n" for name in NAMES))
    assert answer.mimetype == "text/plain"
    assert answer.headers["Cache-Control"] == "no-store"

    monkeypatch.setattr(health, "READINESS_CACHE_SECONDS", 0.0)
    house = app.extensions["rensho-house"]
    shutil.rmtree(house.settings.files_dir, ignore_errors=True)
    house.settings.files_dir.write_text("no folder")
    answer = client.get("/readyz", **probe)
    assert answer.status_code == 503
    assert answer.text == "".join(f"{name}: {'not ok' if name == 'files' else 'ok'}\n" for name in NAMES)


def test_a_database_that_is_gone_is_an_answer_and_no_error(app):
    db.set_database(db.Database("sqlite:////nowhere/secret/none.db"))
    answer = app.test_client().get("/readyz")
    assert answer.status_code == 503
    assert answer.text.startswith("database: not ok\n")
    assert "seal: not ok" in answer.text
    said = [
        one.sentence.render("en")
        for one in health.run_health_checks(app.extensions["rensho-house"], datetime.now(UTC))
    ]
    assert "secret" not in "".join(said)
    assert "OperationalError" in said[0]


def test_what_hangs_is_answered_in_time_and_begun_once(app, monkeypatch):
    asked, go = [], threading.Event()

    def hangs(_house, _act):
        asked.append(1)
        go.wait(20)

    monkeypatch.setattr(health, "READINESS_TIMEOUT", 0.3)
    monkeypatch.setattr(
        health, "HEALTH_CHECKS", (health.HEALTH_CHECKS[0], replace(health.HEALTH_CHECKS[1], ask=hangs))
    )
    begun = time.monotonic()
    try:
        for _ in range(5):
            answer = app.test_client().get("/readyz")
            assert (answer.status_code, answer.text) == (503, "database: ok\nmigrations: not ok\n")
        assert time.monotonic() - begun < 2
        assert asked == [1]
    finally:
        go.set()
