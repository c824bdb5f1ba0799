"""A running portal with demo data, and signed-in browser contexts for its users."""

import sqlite3
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from flask import Flask
from playwright.sync_api import Browser, BrowserContext

from portal import db
from portal.audit import attestation
from portal.core.actor import system_actor
from portal.notifications import mailer
from tests.application.demo_site import STATES, Persona, install, list_users
from tests.audit.witness import FakeWitness
from tests.support.installations import SECRET
from tests.support.servers import free_port, running_portal
from tests.support.sessions import encode_cookie, start_test_session

MEMBERS = ("naoko@takahashi-eizo.example", "shota@ginga-doga.example", "taku@hoshizora.example")
"""Users of a member that has signed off, one that has not, and one that has not submitted works either."""


@dataclass(frozen=True)
class Site:
    """A portal running at *url*. *app* gives access to its routes and database but serves no requests."""

    state: str
    url: str
    folder: Path
    app: Flask
    database: db.Database
    visitors: Mapping[str, Persona]
    pid: int

    def context(self, browser: Browser, visitor: Persona, language: str, **more: object) -> BrowserContext:
        """Return a browser context signed in as *visitor*, in *language*."""
        context = browser.new_context(
            locale=language, viewport={"width": 1280, "height": 900}, reduced_motion="reduce", **more
        )  # type: ignore[arg-type]
        context.set_default_timeout(60_000)
        if visitor.person_id is not None:
            context.add_cookies(
                [{"name": "rensho", "value": self.cookie(visitor, language), "url": self.url}]
            )
        return context

    def cookie(self, visitor: Persona, language: str) -> str:
        """Open a session for *visitor* in *language* and return the value of its cookie."""
        db.set_database(self.database)  # Another site may have been opened and closed since.
        self.query("UPDATE person SET language = ? WHERE id = ?", language, visitor.person_id)
        session = start_test_session(visitor.person_id, visitor.seat_id)
        return encode_cookie(self.app, session.token, language=language)

    def path(self, pattern: str) -> str:
        """Replace ``*`` in *pattern* with the newest ID of its kind: a round's for ``/rounds/*``."""
        table = {"drafts": "letter"}.get(kind := pattern.split("/")[1], kind.removesuffix("s"))
        if "*" not in pattern:
            return pattern
        return pattern.replace("*", self.query(f"SELECT max(id) FROM {table}")[0])

    def query(self, statement: str, *parameters: object) -> list[Any]:
        """Run and commit an SQL statement. Return the first column of its result."""
        with closing(sqlite3.connect(self.folder / "rensho.db", timeout=10)) as database, database:
            return [row[0] for row in database.execute(statement, parameters)]

    @contextmanager
    def broken(self, table: str) -> Iterator[None]:
        """Temporarily rename *table*, so that any request that needs it fails with an unhandled error."""
        self.query(f"ALTER TABLE {table} RENAME TO {table}_away")
        try:
            yield
        finally:
            self.query(f"ALTER TABLE {table}_away RENAME TO {table}")


@contextmanager
def site(state: str, folder: Path) -> Iterator[Site]:
    """Run the demo in one of `STATES`, or an ``empty`` portal, and make its database the current one."""
    port = free_port()
    origin = f"localhost:{port}/log"
    is_demo = state in STATES
    installation = install(state, folder, base_url=f"http://localhost:{port}", log_origin=origin)
    app, database = installation.app, installation.database
    if state == "after the letter":
        _attest_log(app)
    database.dispose()
    environment = {"RENSHO_SECRET_KEY": SECRET, "RENSHO_LOG_ORIGIN": origin}
    try:
        with running_portal(folder, demo=is_demo, port=port, fast=True, **environment) as running:
            visitors = _visitors(database) if is_demo else {}
            yield Site(state, running.url, folder, app, database, visitors, running.pid)
    finally:
        db.set_database(None)
        mailer.configure_mailer(None)
        database.dispose()


def _attest_log(app: Flask) -> None:
    with FakeWitness(app.extensions["rensho-log-key"].vkey) as witness:
        attestation.request_attestations(
            system_actor(datetime.now(UTC)), [attestation.create_witness(witness.vkey, witness.url)]
        )


def _visitors(database: db.Database) -> dict[str, Persona]:
    """Return the visitors by name: anonymous, all staff users and the users in `MEMBERS`."""
    visitors = {"anonymous": Persona("anonymous")}
    for user in list_users(database):
        if user.member_id is None or user.name in MEMBERS:
            name = user.name.partition("@")[0]
            visitors[name] = replace(user, name=name)
    assert len(visitors) >= 6, f"the demo has fewer users than expected: {sorted(visitors)}"
    return visitors
