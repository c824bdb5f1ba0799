"""Fixtures for application-wide tests: the full application with demo data, built once."""

from collections.abc import Callable, Iterator, Mapping
from datetime import UTC, datetime
from pathlib import Path

import pytest
import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.app import create_app
from portal.config.settings import Settings
from portal.notifications import mailer
from portal.rehearsal.demo import create_demo_data
from tests.application.demo_after_issue import finish_demo_campaign
from tests.application.demo_site import Installation, Persona, hash_tables, sign_in
from tests.support.app import create_test_app
from tests.support.crawl import CrawlResult, crawl, list_parameterless_urls
from tests.support.html_checks import ValidatingClient
from tests.support.sessions import bypass_step_up


@pytest.fixture(scope="session")
def installations() -> Iterator[dict[str, Installation]]:
    """Cache installations by state. Pytest holds one value per fixture and would keep rebuilding them."""
    cache: dict[str, Installation] = {}
    yield cache
    for entry in cache.values():
        entry.database.dispose()


@pytest.fixture(
    scope="session", params=[pytest.param("in the vote", marks=pytest.mark.soak), "after the letter"]
)
def demo(
    request: pytest.FixtureRequest,
    installations: dict[str, Installation],
    tmp_path_factory: pytest.TempPathFactory,
) -> Installation:
    """Return the demo as ``make run`` creates it, or after its letter has been issued and answered."""
    if request.param not in installations:
        installations[request.param] = _install(request.param, tmp_path_factory.mktemp("installation"))
        mailer.configure_mailer(None)  # The `app` fixture configures it for each test.
    return installations[request.param]


def _install(state: str, folder: Path) -> Installation:
    settings = Settings(
        data_dir=folder, database_url=f"sqlite:///{folder / 'rensho.db'}", secret_key="s" * 40, demo=True
    )
    app = create_app(settings)
    app.testing = True  # Raise unexpected errors instead of rendering an error page.
    app.test_client_class = ValidatingClient
    bypass_step_up(app)
    database = db.get_database()
    db.run_migrations(database)
    create_demo_data(datetime.now(UTC), app.extensions["rensho-installation"])
    if state == "after the letter":
        finish_demo_campaign(app)
    return Installation(app, database, mailer.get_mailer())


@pytest.fixture
def demo_app(demo: Installation) -> Iterator[Flask]:
    """Yield the application, with its own database and mailer made current."""
    db.set_database(demo.database)
    mailer.configure_mailer(demo.mailer)
    yield demo.app
    db.set_database(None)


@pytest.fixture
def empty_app(tmp_path: Path, sqlite_database: db.Database) -> Flask:
    """Return the application in demo mode without the demo's data, which takes seconds to create."""
    return create_test_app(tmp_path, demo=True)


_SEATS = """
SELECT seat.id, seat.person_id, seat.member_id FROM seat
WHERE seat.ended_at IS NULL ORDER BY seat.member_id IS NOT NULL, seat.id
"""


@pytest.fixture
def personas(demo_app: Flask, demo: Installation) -> Mapping[str, Persona]:
    """Return the personas by name: ``anonymous``, ``staff`` (several), ``member`` and ``other``."""
    by_name = {"anonymous": Persona("anonymous")}
    with demo.database.read.connect() as connection:
        rows = connection.execute(sa.text(_SEATS)).all()
    members: list[Persona] = []
    for seat_id, person_id, member_id in rows:
        if member_id is None:
            name = f"staff {len(by_name)}"
            by_name[name] = Persona(name, person_id, seat_id)
        elif member_id not in {persona.member_id for persona in members}:
            members.append(Persona("member", person_id, seat_id, member_id))
    assert len(by_name) > 1, "the demo has no staff"
    assert len(members) > 1, "the demo has fewer than two members with users"
    by_name["member"] = members[0]
    by_name["other"] = Persona("other", members[1].person_id, members[1].seat_id, members[1].member_id)
    return by_name


@pytest.fixture
def crawl_as(demo: Installation, personas: Mapping[str, Persona]) -> Callable[[str], CrawlResult]:
    """Return a function that crawls all pages a persona can reach, linked or not. Results are cached."""

    def crawl_once(name: str) -> CrawlResult:
        if name not in demo.crawls:
            client = sign_in(demo.app, personas[name])
            before = hash_tables(demo.database)
            result = demo.crawls[name] = crawl(client, ["/", *list_parameterless_urls(demo.app)])
            result.changed = [
                table for table, digest in hash_tables(demo.database).items() if digest != before[table]
            ]
        return demo.crawls[name]

    return crawl_once
