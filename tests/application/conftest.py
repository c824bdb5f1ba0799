"""Fixtures for application-wide tests: the full application with demo data, built once."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path

import pytest
from flask import Flask

from portal import db
from portal.audit import log
from portal.notifications import mailer
from tests.application.demo_site import Installation, Persona, hash_tables, install, list_users, sign_in
from tests.support.actors import system_now
from tests.support.app import create_test_app, prepare_for_tests
from tests.support.crawl import CrawlResult, crawl, list_parameterless_urls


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
        installations[request.param] = install(request.param, tmp_path_factory.mktemp("installation"))
        prepare_for_tests(installations[request.param].app)
        mailer.configure_mailer(None)  # The `app` fixture configures it for each test.
    return installations[request.param]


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


@pytest.fixture
def personas(demo_app: Flask, demo: Installation) -> Mapping[str, Persona]:
    """Return the personas by name: ``anonymous``, ``staff`` (several), ``member`` and ``other``."""
    users = list_users(demo.database)
    staff = {f"staff {number}": user for number, user in enumerate(users, 1) if user.member_id is None}
    assert staff, "the demo has no staff"
    member = users[len(staff)]
    other = next(user for user in users if user.member_id not in {None, member.member_id})
    by_name = {"anonymous": Persona("anonymous"), **staff, "member": member, "other": other}
    return {name: replace(user, name=name) for name, user in by_name.items()}


@pytest.fixture
def crawl_as(demo: Installation, personas: Mapping[str, Persona]) -> Callable[[str], CrawlResult]:
    """Return a function that crawls all pages a persona can reach, linked or not. Results are cached."""

    def crawl_once(name: str) -> CrawlResult:
        if name not in demo.crawls:
            client = sign_in(demo.app, personas[name])
            # Otherwise a receipt's download would sign the checkpoint that a worker signs within seconds.
            db.run(log.sign_checkpoint, system_now(), key=demo.app.extensions["rensho-installation"].log_key)
            before = hash_tables(demo.database)
            result = demo.crawls[name] = crawl(client, ["/", *list_parameterless_urls(demo.app)])
            result.changed = [
                table for table, digest in hash_tables(demo.database).items() if digest != before[table]
            ]
        return demo.crawls[name]

    return crawl_once
