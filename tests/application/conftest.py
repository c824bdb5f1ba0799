"""The whole application with the demonstration in it, made once for all tests of this folder."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path

import pytest
import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.app import create_app
from portal.config import Settings
from portal.db import Base
from portal.notifications import mailer
from portal.rehearsal import demo
from tests.application.crawl import Reading, crawl, parameterless
from tests.application.demo_after_issue import finish
from tests.application.html_checks import ProofingClient
from tests.support.network import no_network  # noqa: F401 - autouse
from tests.support.sessions import begin, vouch


@dataclass(frozen=True)
class Installation:
    """An application, and its database."""

    app: Flask
    database: db.Database
    mailer: mailer.Mailer
    readings: dict[str, Reading] = field(default_factory=dict)
    """By the name of a persona, all that it reaches."""


@dataclass(frozen=True)
class Persona:
    """Somebody to look at pages as: a seat, or nobody."""

    name: str
    person_id: str | None = None
    seat_id: str | None = None
    member_id: str | None = None


@pytest.fixture(scope="session")
def installations() -> Iterator[dict[str, Installation]]:
    """By state, those that were made. Pytest keeps one value of a fixture, and would make each again and again."""
    made: dict[str, Installation] = {}
    yield made
    for one in made.values():
        one.database.dispose()


@pytest.fixture(scope="session", params=["in the vote", "after the letter"])
def installation(
    request: pytest.FixtureRequest,
    installations: dict[str, Installation],
    tmp_path_factory: pytest.TempPathFactory,
) -> Installation:
    """The demonstration, as ``make run`` makes it; and the same after its letter is out and answered."""
    if request.param not in installations:
        installations[request.param] = _install(request.param, tmp_path_factory.mktemp("installation"))
        mailer.configure(None)  # `app` sets it up for a test
    return installations[request.param]


def _install(state: str, folder: Path) -> Installation:
    settings = Settings(
        data_dir=folder, database_url=f"sqlite:///{folder / 'rensho.db'}", secret_key="s" * 40, demo=True
    )
    app = create_app(settings)
    app.testing = True  # an unexpected error is raised, not turned into a page
    app.test_client_class = ProofingClient
    vouch(app)
    database = db.current()
    db.migrate(database)
    demo.ensure(datetime.now(UTC), app.extensions["rensho-house"])
    if state == "after the letter":
        finish(app)
    return Installation(app, database, mailer.current())


@pytest.fixture
def app(installation: Installation) -> Iterator[Flask]:
    """The application, with its own database in use whatever other tests did."""
    db.use(installation.database)
    mailer.configure(installation.mailer)
    yield installation.app
    db.use(None)


_SEATS = """
SELECT seat.id, seat.person_id, seat.member_id FROM seat
WHERE seat.ended_at IS NULL ORDER BY seat.member_id IS NOT NULL, seat.id
"""


@pytest.fixture
def personas(app: Flask, installation: Installation) -> Mapping[str, Persona]:
    """Nobody, one of each kind of seat: ``anonymous``, ``staff`` (several), ``member``, ``other``."""
    found = {"anonymous": Persona("anonymous")}
    with installation.database.read.connect() as connection:
        rows = connection.execute(sa.text(_SEATS)).all()
    members: list[Persona] = []
    for seat_id, person_id, member_id in rows:
        if member_id is None:
            name = f"staff {len(found)}"
            found[name] = Persona(name, person_id, seat_id)
        elif member_id not in {one.member_id for one in members}:
            members.append(Persona("member", person_id, seat_id, member_id))
    assert len(found) > 1, "the demonstration has nobody of the association"
    assert len(members) > 1, "the demonstration has fewer than two members with people"
    found["member"] = members[0]
    found["other"] = Persona("other", members[1].person_id, members[1].seat_id, members[1].member_id)
    return found


@pytest.fixture
def reading(installation: Installation, personas: Mapping[str, Persona]) -> Callable[[str], Reading]:
    """All that the persona of a name reaches, with or without a link; read once, for every test that asks."""

    def read(name: str) -> Reading:
        if name not in installation.readings:
            client = sign_in(installation.app, personas[name])
            before = digests(installation)
            found = installation.readings[name] = crawl(client, ["/", *parameterless(installation.app)])
            found.changed = [table for table, now in digests(installation).items() if now != before[table]]
        return installation.readings[name]

    return read


def sign_in(app: Flask, persona: Persona) -> ProofingClient:
    """A browser in which *persona* is signed in and acts from its seat."""
    client: ProofingClient = app.test_client()
    if persona.person_id is not None:
        entered = begin(persona.person_id, persona.seat_id)
        with client.session_transaction() as cookie:
            cookie["_user_id"] = entered.token
            cookie["_fresh"] = True
    return client


ALLOWED = {"session": {"last_seen_at"}}
LEFT_OUT = {"throttle", "letter_editor"}


def digests(installation: Installation) -> dict[str, str]:
    """By table, a digest over all its rows, without what a GET may change."""
    result = {}
    with installation.database.read.connect() as connection:
        for table in Base.metadata.sorted_tables:
            if table.name in LEFT_OUT:
                continue
            columns = [column for column in table.columns if column.name not in ALLOWED.get(table.name, ())]
            rows = sorted(repr(tuple(row)) for row in connection.execute(sa.select(*columns)))
            result[table.name] = sha256("\n".join(rows).encode()).hexdigest()
    return result
