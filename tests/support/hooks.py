"""Install the portal's mailer and callbacks, so that a test without an application runs the same checks."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from portal.letters.installation import Installation
from portal.notifications import mailer
from portal.notifications.delivery import InboxMailer
from portal.notifications.mailer import Mailer
from portal.signoffs.rounds.preflight import check_planned_letter
from portal.wiring.callbacks import install_callbacks, install_preflight
from tests.support.installations import SECRET, open_test_installation


@pytest.fixture(autouse=True)
def default_mailer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Give every test a mailer, and undo any change that the test makes to it."""
    before = mailer._mailer  # A module-scoped portal may have set its own.
    if before is None:
        _send_email_to(tmp_path_factory.getbasetemp() / "outbox")
    yield
    mailer.configure_mailer(before)


@pytest.fixture(scope="session")
def default_installation(tmp_path_factory: pytest.TempPathFactory) -> Installation:
    """Return the installation that the preflight uses in a test without an application."""
    return open_test_installation(tmp_path_factory.mktemp("installation"))


@pytest.fixture(autouse=True, scope="module")
def reset_application_hooks(default_installation: Installation) -> Iterator[None]:
    """Start each module with the portal's callbacks, and without the mailer of an earlier application.

    That mailer would sign the next database's log with the application's key when it sends a receipt.
    """
    install_preflight(default_installation)
    install_callbacks()
    yield
    mailer.configure_mailer(None)


@pytest.fixture(autouse=True)
def restore_preflight() -> Iterator[None]:
    """Undo a test's change to the preflight, the only callback that is bound to an installation."""
    before = check_planned_letter.function  # A module-scoped portal may have set its own.
    yield
    check_planned_letter.function = before


@pytest.fixture
def inbox(tmp_path: Path) -> Path:
    """Return the folder to which this test's email is delivered."""
    return _send_email_to(tmp_path / "outbox")


def _send_email_to(folder: Path) -> Path:
    sender, url = "portal@alliance.example", "http://localhost:8000"
    mailer.configure_mailer(
        Mailer(backend=InboxMailer(folder), sender=sender, base_url=url, secret_key=SECRET)
    )
    return folder
