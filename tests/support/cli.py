"""Run ``rensho`` commands in the test's process, which saves the seconds that starting Python takes."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from subprocess import CompletedProcess

from click.testing import CliRunner
from flask.cli import ScriptInfo

from portal import db
from portal.__main__ import main
from portal.app import create_app
from portal.config.environment import from_environment
from portal.letters.installation import Installation
from portal.notifications import mailer


def build_environment(**settings: str) -> dict[str, str]:
    """Return this process's environment with English output, and *settings* as the only Rensho settings."""
    ignored = ("RENSHO_", "DATABASE_URL", "PORT", "LC_")
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(ignored)}
    return {**inherited, "LANG": "C.UTF-8", **settings}


def run_command(data: Path, *arguments: object, **env: str) -> CompletedProcess[str]:
    """Run ``rensho ARGUMENTS`` on the data folder *data*. An unexpected exception fails the test."""
    argv = [str(argument) for argument in arguments]
    environment = dict.fromkeys(os.environ) | build_environment(RENSHO_DATA=str(data), **env)
    with restoring_globals():
        result = CliRunner().invoke(
            main, argv, env=environment, obj=ScriptInfo(create_app=create_app), catch_exceptions=False
        )
    return CompletedProcess(argv, result.exit_code, result.stdout, result.stderr)


@contextmanager
def restoring_globals() -> Iterator[None]:
    """Close the database that a command opens, and restore the test's own database and mailer."""
    database, test_mailer = db.engines._current, mailer._mailer
    try:
        yield
    finally:
        if db.engines._current not in {None, database}:
            db.get_database().dispose()
        db.set_database(database)
        mailer.configure_mailer(test_mailer)


def use_installation(data: Path) -> Installation:
    """Open the installation in *data* in this process too, as a web process would."""
    app = create_app(from_environment({"RENSHO_DATA": str(data)}))
    installation: Installation = app.extensions["rensho-installation"]
    return installation
