"""Fixtures for API tests: one portal, reset to its initial state for each test."""

import shutil

import pytest

from portal import db
from portal.notifications import mailer
from tests.api import scenario
from tests.application.html_checks import ProofingClient
from tests.support import db_snapshots
from tests.support.sessions import vouch


@pytest.fixture(scope="session")
def made_once(tmp_path_factory):
    folder, before = tmp_path_factory.mktemp("api"), mailer._mailer
    app = scenario.filled(folder)
    app.testing, app.test_client_class = True, ProofingClient
    vouch(app)
    shutil.copytree(folder / "keys", folder / "keys-then")  # The log key stores what it has signed.
    state = app, folder, db.current(), mailer.current()
    mailer.configure(before)
    db.use(None)
    yield state
    state[2].dispose()


@pytest.fixture
def portal(made_once, database):
    app, folder, source, its_mailer = made_once
    mailer.configure(its_mailer)
    db_snapshots.filled(source.url, lambda: db_snapshots.copy_all(source, database))
    yield app
    shutil.copytree(folder / "keys-then", folder / "keys", dirs_exist_ok=True)


@pytest.fixture
def api(portal):
    """Return an API client with a case manager's token that has every scope."""
    return scenario.program(portal)


@pytest.fixture
def empty(made_once, database):
    """Return the application on an empty database of each kind."""
    return made_once[0]
