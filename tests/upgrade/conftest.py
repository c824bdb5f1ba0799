"""Fixtures that open each baseline with the current code."""

import json
import shutil
import tarfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pyotp
import pytest
import time_machine
from flask import Flask

from portal import db
from portal.app import create_app
from portal.config.environment import from_environment
from portal.core.ids import new_id
from tests.support.db_snapshots import restore_snapshot, save_snapshot
from tests.upgrade.client import CODE_PATTERN, ApiClient, Browser, find_in_outbox

BASELINES = sorted(path.parent for path in Path(__file__).parent.glob("baselines/*/manifest.json"))
_MIGRATED_DATABASES: dict[Path, str] = {}


@dataclass(frozen=True)
class Baseline:
    """A release's committed folder, its unpacked snapshot (read-only) and its manifest."""

    folder: Path
    snapshot: Path
    manifest: dict[str, Any]


def run_command(app: Flask, *arguments: object) -> str:
    """Run a ``portal`` command, require that it succeeds and return its output."""
    result = app.test_cli_runner().invoke(args=["portal", *map(str, arguments)], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output


def sign_in(app, baseline, who, *, with_recovery_code=False):
    person = baseline.manifest["people"][who]
    browser = Browser(app).open_page("/sign-in")
    browser.submit_form(email=person["email"], password=baseline.manifest["password"])
    if with_recovery_code:
        browser.submit_form(recovery=person["recovery"])
    else:
        browser.submit_form(code=pyotp.TOTP(person["totp"]).now())
    assert person["name"] in browser.open_page("/account").text
    return browser


def approve(app, link, signer, read_email):
    browser = Browser(app).open_page(link).submit_form(decision="approve", title="Director", naming="public")
    browser.submit_form(email_code=read_email(signer["email"], CODE_PATTERN))


def issue_round(app, baseline, api, campaign_id, round_id):
    """Countersign on Status, and return a function that downloads a file of the issued letter."""
    path = f"/campaigns/{campaign_id}/issues"
    earlier = {issue["id"] for issue in api.read_resource(path)}
    staff = sign_in(app, baseline, "staff").open_page(f"/rounds/{round_id}")
    staff.press_button(
        "Countersign and issue", password=baseline.manifest["password"], accept_empty_annex="y"
    )
    run_command(app, "worker", "--once")
    (issue_id,) = {issue["id"] for issue in api.read_resource(path)} - earlier
    return lambda name: staff.download_file(f"/issues/{issue_id}/{name}")


@pytest.fixture(scope="session", params=[path.name for path in BASELINES])
def baseline(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Baseline:
    folder, snapshot = (
        Path(__file__).parent / "baselines" / request.param,
        tmp_path_factory.mktemp("baseline"),
    )
    with tarfile.open(folder / "snapshot.tar.xz") as archive:
        archive.extraction_filter = tarfile.data_filter
        archive.extractall(snapshot)
    return Baseline(folder, snapshot, json.loads((folder / "manifest.json").read_text("utf-8")))


@pytest.fixture
def open_app(baseline: Baseline, tmp_path: Path) -> Iterator[Callable[..., Flask]]:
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
    if migrated := _MIGRATED_DATABASES.get(baseline.folder):
        restore_snapshot(db.get_database(), migrated)
    run_command(app, "init")
    if not migrated:
        _MIGRATED_DATABASES[baseline.folder] = save_snapshot(db.get_database())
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
