"""What every test gets without asking.

The portal's mailer and callbacks are installed, so that a test without an application runs the same checks.
Test clients send line breaks in forms as browsers do, and a page that uses an undefined value fails the test.
"""

import logging
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from flask import current_app
from flask.testing import EnvironBuilder

from portal.letters.installation import Installation
from portal.notifications import mailer
from portal.notifications.delivery import InboxMailer
from portal.notifications.mailer import Mailer
from portal.signoffs.rounds.preflight import check_planned_letter
from portal.web.jinja import undefined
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


class _BrowserEnvironBuilder(EnvironBuilder):
    """Sends CR LF in form values. Files, JSON and raw bodies are unchanged."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        if self.input_stream is None:
            for name, values in list(self.form.lists()):
                self.form.setlist(name, [_to_crlf(value) for value in values])


def _to_crlf(value: Any) -> Any:
    return re.sub(r"\r?\n", "\r\n", value) if isinstance(value, str) else value


@pytest.fixture(autouse=True, scope="session")
def browser_line_breaks() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("flask.testing.EnvironBuilder", _BrowserEnvironBuilder)
        yield


class _Recorder(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self.messages: set[str] = set()

    def emit(self, record: logging.LogRecord) -> None:
        message = record.getMessage()
        if "'csrf_token'" in message and not current_app.config["WTF_CSRF_ENABLED"]:
            return  # The test removed that field.
        self.messages.add(message)


_recorder = _Recorder()
undefined.logger.addHandler(_recorder)


@pytest.fixture(autouse=True)
def undefined_values() -> Iterator[set[str]]:
    """Yield the uses that pages have logged, including in shared fixtures. Fail if any is left at the end."""
    yield _recorder.messages
    messages = sorted(_recorder.messages)
    _recorder.messages.clear()
    assert not messages, "\n".join(messages)
