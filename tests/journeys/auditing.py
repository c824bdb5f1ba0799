"""Find the portal that a journey used, and audit it."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime

import pytest
from flask import Flask

from portal import db
from portal.app import create_app
from portal.config.environment import from_environment
from portal.rehearsal import demo, demo_letter
from portal.rehearsal.inputs import load_example_association
from tests.support.audit.closing import run_audit
from tests.support.audit.wishes import Wishes
from tests.support.cli import restoring_globals
from tests.support.servers import RunningPortal

NAMING_LABELS = {
    "public": "Name us publicly",
    "addressee": "Name us to the recipients only",
    "unnamed": "Do not name us",
}


def audit_journey(fixtures: Iterable[object], wishes: Wishes, since: datetime) -> None:
    """Fail the test if the audit finds a fault, or if none of its *fixtures* provides a portal."""
    with open_app(fixtures) as app:
        if app.extensions["rensho-settings"].demo:
            wishes.choices[:0] = _build_demo_wishes().choices
        if faults := run_audit(app, wishes, since):
            pytest.fail("\n".join(["The closing audit failed:", *faults]), pytrace=False)


@contextmanager
def open_app(fixtures: Iterable[object]) -> Iterator[Flask]:
    for value in fixtures:
        if isinstance(value, RunningPortal):
            with restoring_globals():
                yield create_app(from_environment(value.settings))
            return
        app = value[0] if isinstance(value, tuple) and value else getattr(value, "app", value)
        if isinstance(app, Flask):
            db.set_database(getattr(value, "database", None) or db.get_database())
            yield app
            return
    pytest.fail("A journey must get its portal from a fixture, so that it can be audited.")


def _build_demo_wishes() -> Wishes:
    """Return what the demo's script chooses for the companies that sign any of its letters."""
    wishes = Wishes()
    for row in load_example_association()["member"]:
        if row["state"] == "signed" or row["slug"] in demo_letter._PUBLIC_SLUGS:
            choices = demo._CONSENTS.get(row["slug"], ("public", "public"))
            wishes.choose(row["names"]["en"], *choices, at=datetime.min.replace(tzinfo=UTC))
    return wishes
