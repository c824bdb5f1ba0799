"""The application with the demo's data, and the users to request its pages as."""

from dataclasses import dataclass, field
from hashlib import sha256

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.db import Base
from portal.notifications import mailer
from tests.support.crawl import CrawlResult
from tests.support.html_checks import ValidatingClient
from tests.support.sessions import client_for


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


def sign_in(app: Flask, persona: Persona) -> ValidatingClient:
    """Return a test client signed in as *persona*."""
    return client_for(app, persona.person_id, persona.seat_id) if persona.person_id else app.test_client()


_COLUMNS_CHANGED_BY_GET = {"session": {"last_seen_at"}, "api_token": {"last_used_at"}}
_TABLES_CHANGED_BY_GET = {"throttle", "letter_editor"}


def hash_tables(database: db.Database) -> dict[str, str]:
    """Return a digest of each table's rows, without what a GET may change (invariant 9)."""
    digests = {}
    with database.read.connect() as connection:
        for table in Base.metadata.sorted_tables:
            if table.name not in _TABLES_CHANGED_BY_GET:
                exempt = _COLUMNS_CHANGED_BY_GET.get(table.name, ())
                columns = [column for column in table.columns if column.name not in exempt]
                rows = sorted(repr(tuple(row)) for row in connection.execute(sa.select(*columns)))
                digests[table.name] = sha256("\n".join(rows).encode()).hexdigest()
    return digests
