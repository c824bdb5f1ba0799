"""The application on the test's database, and clients that are signed in to it."""

import shutil
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import patch

import pytest
import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.app import create_app
from portal.config.settings import Settings
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.identity.models import Person
from portal.members.authority_rules import AuthorityKind
from portal.members.models import AuthorityState, Seat
from tests.support.databases import stamp_revision
from tests.support.html_checks import ValidatingClient
from tests.support.installations import SECRET, get_shared_keys
from tests.support.rows import insert
from tests.support.sessions import bypass_step_up, client_for
from tests.support.tiers import get_marker_options


def create_app_on(database: db.Database, settings: Settings) -> Flask:
    """Create the application on *database*, instead of letting it open connections of its own."""
    with patch.object(db, "Database", return_value=database):
        return create_app(settings)


def create_test_app(folder: Path, *, step_up: bool = False, migrated: bool = False, **settings) -> Flask:
    """Create the application on the current database, with *folder* as its data folder.

    Unless *step_up* is set, every action counts as confirmed. If *migrated* is set, the database reports the
    newest revision, which commands and health checks require.
    """
    database = db.get_database()
    if migrated:
        stamp_revision(database)
    if not (folder / "keys").exists():
        shutil.copytree(get_shared_keys(), folder / "keys")
    app = create_app_on(
        database, Settings(data_dir=folder, database_url=database.url, secret_key=SECRET, **settings)
    )
    return prepare_for_tests(app, step_up=step_up)


def create_migrated_app(folder: Path, url: str = "", **settings) -> Flask:
    """Create the application on SQLite in *folder*, or on *url*. Migrate that database and make it current."""
    url = url or f"sqlite:///{folder / 'rensho.db'}"
    app = create_app(Settings(data_dir=folder, database_url=url, secret_key=SECRET, **settings))
    db.run_migrations(db.get_database())
    return app


def prepare_for_tests(app: Flask, *, step_up: bool = False) -> Flask:
    """Raise unexpected errors instead of rendering them, validate pages, and bypass step-up unless *step_up*."""
    app.testing, app.test_client_class = True, ValidatingClient
    if not step_up:
        bypass_step_up(app)
    return app


@pytest.fixture
def app(request: pytest.FixtureRequest, tmp_path: Path, database: db.Database) -> Flask:
    """Return the application. ``@pytest.mark.app(…)`` passes options to `create_test_app`."""
    return create_test_app(tmp_path, **get_marker_options(request, "app"))


def client_with_new_seat(app: Flask, actor: Actor) -> ValidatingClient:
    """Create a seat with the roles of *actor* for its existing user, and return a signed-in client."""
    roles = sorted(role.value for role in actor.roles)
    with db.transaction() as session:
        seat = insert(
            session, "seat", id=new_id(), person_id=actor.person_id, member_id=actor.member_id, roles=roles
        )
        insert(
            session,
            "authority",
            seat_id=seat["id"],
            kind=AuthorityKind.stated,
            state=AuthorityState.verified,
            vouched=True,
            basis="Director",
            verified_at=datetime.now(UTC),
            verified_name=session.get_one(Person, actor.person_id).name,
        )
    return client_for(app, actor.person_id, seat["id"])


def client_of(app: Flask, actor: Actor) -> ValidatingClient:
    """Return a client signed in as the user of *actor*, in their existing seat."""
    query = sa.select(Seat.id).filter_by(person_id=actor.person_id, ended_at=None)
    seat_id = db.fetch(lambda session: session.scalar(query))
    return client_for(app, actor.person_id, seat_id)
