"""One portal for all tests of the API; each finds it as it was made."""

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
    shutil.copytree(folder / "keys", folder / "keys-then")  # the log's key remembers what it has signed
    found = app, folder, db.current(), mailer.current()
    mailer.configure(before)
    db.use(None)
    yield found
    found[2].dispose()


@pytest.fixture
def portal(made_once, database):
    app, folder, source, its_mailer = made_once
    mailer.configure(its_mailer)
    db_snapshots.filled(source.url, lambda: db_snapshots.copy_all(source, database))
    yield app
    shutil.copytree(folder / "keys-then", folder / "keys", dirs_exist_ok=True)


@pytest.fixture
def api(portal):
    """A program of a case manager, with every scope."""
    return scenario.program(portal)


@pytest.fixture
def empty(made_once, database):
    """The application on an empty database of each kind."""
    return made_once[0]
