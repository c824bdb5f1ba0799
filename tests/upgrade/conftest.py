"""Fixtures that open each baseline with the current code."""

import json
import shutil
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import time_machine
from flask import Flask

from portal import db
from portal.app import create_app
from portal.config.environment import from_environment
from portal.core.ids import new_id
from tests.support.client import ApiClient, find_in_outbox
from tests.support.db_snapshots import restore_snapshot, save_snapshot
from tests.upgrade.steps import BASELINES, run_command


@dataclass(frozen=True)
class Baseline:
    """A release's committed folder, its unpacked snapshot (read-only) and its manifest."""

    folder: Path
    snapshot: Path
    manifest: dict[str, Any]


@pytest.fixture(params=[path.name for path in BASELINES])
def baseline(request: pytest.FixtureRequest, run_folder: Path) -> Baseline:
    folder, snapshot = Path(__file__).parent / "baselines" / request.param, run_folder / request.param
    if not snapshot.exists():
        unfinished = run_folder / new_id()
        shutil.unpack_archive(folder / "snapshot.tar.xz", unfinished, filter="data")
        with suppress(OSError):  # Another worker was faster.
            unfinished.rename(snapshot)
    return Baseline(folder, snapshot, json.loads((folder / "manifest.json").read_text("utf-8")))


@pytest.fixture
def open_app(baseline: Baseline, tmp_path: Path, replayed_migrations: None) -> Iterator[Callable[..., Flask]]:
    """Return a function that starts the application on the test's data folder, with extra settings.

    The clock is set to an hour after the baseline was written, so its tokens, vote and seal never expire.
    """
    databases = []

    def start_app(**environment: str) -> Flask:
        app = create_app(from_environment({"RENSHO_DATA": str(tmp_path / "data"), **environment}))
        app.testing = True
        databases.append(db.get_database())
        return app

    with time_machine.travel(datetime.fromisoformat(baseline.manifest["created_at"]) + timedelta(hours=1)):
        yield start_app
    db.set_database(None)
    for database in databases:
        database.dispose()


@pytest.fixture
def upgraded_app(baseline: Baseline, open_app: Callable[..., Flask], tmp_path: Path) -> Flask:
    """The application on a private copy of the baseline's data folder, after ``portal init``.

    Only the first test of each baseline migrates its database. The others get a copy of the result.
    """
    shutil.copytree(baseline.snapshot / "data", tmp_path / "data")
    app = open_app()
    migrated = baseline.snapshot.with_suffix(".db")
    if migrated.exists():
        restore_snapshot(db.get_database(), str(migrated))
    run_command(app, "init")
    if not migrated.exists():
        shutil.move(save_snapshot(db.get_database()), tmp_path / "migrated.db").replace(migrated)
    return app


@pytest.fixture
def api(upgraded_app, baseline):
    return ApiClient(upgraded_app, baseline.manifest["token"])


@pytest.fixture
def read_email(upgraded_app, tmp_path):
    """Return a function that runs the worker and finds a pattern in the newest email to an address."""

    def read(recipient, pattern):
        upgraded_app.extensions["rensho-worker"]().drain()
        return find_in_outbox(tmp_path / "data" / "outbox", recipient, pattern)

    return read


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.postgres)])
def upgraded_database(request, open_app, baseline):
    """Return a database into which the baseline's backup has been restored, and so upgraded."""
    environment = {}
    if request.param == "postgres":
        name = f"upgrade_{new_id()}"
        request.getfixturevalue("postgres_admin").exec_driver_sql(f"CREATE DATABASE {name}")
        environment["DATABASE_URL"] = request.getfixturevalue("postgres_cluster") % name
    backup, passphrase = baseline.folder / "backup.rensho", baseline.folder / "passphrase.txt"
    run_command(open_app(**environment), "restore", backup, "--no-recover", "--keys", passphrase)
    return db.get_database()
