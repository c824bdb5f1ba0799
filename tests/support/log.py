"""Add, sign, prove and forge the log's entries, and read what it serves."""

from collections.abc import Iterator
from datetime import UTC, datetime

import pytest
import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.audit import integrity, log
from portal.audit.keys import load_or_make_signer
from portal.audit.signed_note import TlogProof
from portal.core.actor import system_actor

AT = datetime(2026, 11, 21, 3, 4, 5, 678901, UTC)
ACTOR = system_actor(AT)


def add(session, actor, *, count=1, kind="letters:letter:issued", subject="s", start=0):
    """Append *count* log entries, with subjects numbered from *start*."""
    for n in range(start, start + count):
        log.append(session, actor, kind, f"{subject}{n}", {"n": n})


def check(key=None):
    """Run the log's integrity check and return its result."""
    return db.fetch(integrity.verify_log, key)


def proof(kind, subject):
    """Return the inclusion proof of the latest matching entry, or None."""
    return db.fetch(log.find_inclusion_proof, kind, subject)


def forge(database, *statements):
    """Drop the append-only triggers and run *statements*, as someone with the database password could."""
    with database.write.begin() as connection:
        for name in ("log_entry", "log_node", "log_checkpoint"):
            for verb in ("update", "delete"):
                on = "" if database.is_sqlite else f" ON {name}"
                connection.exec_driver_sql(f"DROP TRIGGER {name}_no_{verb}{on}")
        for statement in statements:
            connection.execute(sa.text(statement))


def served(app: Flask, database: db.Database) -> Iterator[tuple[str, bytes]]:
    """Yield the URL and body of everything that the log serves to anonymous users."""
    with database.read.connect() as connection:
        size = connection.scalar(sa.text("SELECT size FROM log_head")) or 0
        signed = connection.scalar(sa.text("SELECT max(size) FROM log_checkpoint")) or 0
    client = app.test_client()
    urls = ["/log/checkpoint", "/log/vkey", "/api/v1/log/checkpoint"]
    urls += [f"/log?before={before}" for before in range(size, 0, -50)]
    urls += [f"/log/entry/{position}" for position in range(size)]
    urls += [f"/log/proof/{position}" for position in range(signed)]
    for kind in ("entries", "0"):
        urls += [f"/log/tile/{kind}/{number:03}" for number in range(signed // 256)]
        if signed % 256:
            urls.append(f"/log/tile/{kind}/{signed // 256:03}.p/{signed % 256}")
    for url in urls:
        response = client.get(url)
        assert response.status_code == 200, url
        yield url, response.data
        if url.startswith("/log/proof/"):
            extra = TlogProof.parse(response.text).extra
            assert extra is not None
            yield url + " (extra)", extra


@pytest.fixture
def log_key(tmp_path):
    return load_or_make_signer(tmp_path / "keys" / "log.key", "log.association.example")
