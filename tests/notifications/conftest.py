"""Fixtures that configure the mailer to write to a folder or to send to a mock server."""

import pytest

from portal.config.environment import from_environment
from portal.notifications import mailer
from portal.notifications.delivery import create_mailer
from tests.support.signoffs.requests import open_vote

SECRET = "a long secret of this test, more than 32 characters"


@pytest.fixture
def configure(tmp_path, sqlite_database):
    """Return a function that configures the mailer from RENSHO_MAIL and RENSHO_MAIL_<name> variables."""
    backends = []

    def configure_from(url, **variables):
        variables = {"FROM": "portal@alliance.example", **variables}
        env = {f"RENSHO_MAIL_{name}": value for name, value in variables.items()}
        env |= {"RENSHO_DATA": str(tmp_path), "RENSHO_SECRET_KEY": SECRET, "RENSHO_MAIL": url}
        settings = from_environment({**env, "RENSHO_BASE_URL": "https://portal.alliance.example"})
        mailer.configure_mailer(create_mailer(settings))
        backends.append(mailer.get_mailer().backend)
        return settings

    yield configure_from
    for backend in backends:
        backend.close()


@pytest.fixture
def vote(site):
    return open_vote(site.scenario)
