"""The application with the demo's data, and the users to request its pages as."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.notifications import mailer
from portal.rehearsal.demo import create_demo_data
from tests.application.demo_after_issue import finish_demo_campaign
from tests.support.app import create_migrated_app
from tests.support.crawl import CrawlResult
from tests.support.html_checks import ValidatingClient
from tests.support.rows import hash_rows
from tests.support.sessions import client_for

STATES = ("in the vote", "after the letter")


@dataclass(frozen=True)
class Installation:
    """An application with its database and mailer."""

    app: Flask
    database: db.Database
    mailer: mailer.Mailer
    crawls: dict[str, CrawlResult] = field(default_factory=dict)
    """Cached crawl results, by persona name."""


@dataclass(frozen=True)
class Persona:
    """A user to request pages as: a seat, or anonymous."""

    name: str
    person_id: str | None = None
    seat_id: str | None = None
    member_id: str | None = None


def install(state: str, folder: Path, **settings: str) -> Installation:
    """Create the demo in one of `STATES`, or an ``empty`` portal, and make its database the current one."""
    app = create_migrated_app(folder, demo=state in STATES, **settings)
    if state in STATES:
        create_demo_data(datetime.now(UTC), app.extensions["rensho-installation"])
    if state == "after the letter":
        # Sealing needs its own event loop; Playwright's may run in this thread.
        with ThreadPoolExecutor(1) as executor:
            executor.submit(finish_demo_campaign, app).result()
    return Installation(app, db.get_database(), mailer.get_mailer())


def list_users(database: db.Database) -> list[Persona]:
    """Return a persona for each active seat, named by its user's email address. Staff come first."""
    query = """
        SELECT email, person_id, seat.id, member_id FROM seat JOIN person ON person.id = person_id
        WHERE ended_at IS NULL ORDER BY member_id IS NOT NULL, seat.id
    """
    with database.read.connect() as connection:
        return [Persona(*row) for row in connection.execute(sa.text(query))]


def sign_in(app: Flask, persona: Persona) -> ValidatingClient:
    """Return a test client signed in as *persona*."""
    return client_for(app, persona.person_id, persona.seat_id) if persona.person_id else app.test_client()


def hash_tables(database: db.Database) -> dict[str, str]:
    """Return a digest of each table's rows, without what a GET may change (invariant 9)."""
    return hash_rows(
        database, {"throttle", "letter_editor"}, {"session.last_seen_at", "api_token.last_used_at"}
    )
