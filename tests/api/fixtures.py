"""Fixtures for API tests: one portal, reset to its initial state for each test."""

import shutil

import pytest

from portal import db
from portal.notifications import mailer
from portal.wiring.callbacks import install_preflight
from tests.api import scenario
from tests.support import db_snapshots
from tests.support.app import prepare_for_tests


@pytest.fixture(scope="session")
def shared_app(tmp_path_factory):
    folder, old_mailer = tmp_path_factory.mktemp("api"), mailer._mailer
    app = prepare_for_tests(scenario.create_api_app(folder))
    shutil.copytree(folder / "keys", folder / "keys-initial")  # The log key stores what it has signed.
    state = app, folder, db.get_database(), mailer.get_mailer()
    mailer.configure_mailer(old_mailer)
    db.set_database(None)
    yield state
    state[2].dispose()


@pytest.fixture
def api_app(shared_app, database):
    app, folder, source, app_mailer = shared_app
    mailer.configure_mailer(app_mailer)
    install_preflight(app.extensions["rensho-installation"])  # Each test starts with the default one.
    db_snapshots.fill_or_restore(source.url, lambda: db_snapshots.copy_all(source, database))
    yield app
    shutil.copytree(folder / "keys-initial", folder / "keys", dirs_exist_ok=True)


@pytest.fixture
def api(api_app):
    """Return an API client with a case manager's token that has every scope."""
    return scenario.create_api_client(api_app)


@pytest.fixture
def empty_app(shared_app, database):
    """Return the application on an empty database of each kind."""
    return shared_app[0]
