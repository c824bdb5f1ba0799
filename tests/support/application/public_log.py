"""What the public log serves to an anonymous user."""

from collections.abc import Iterator

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.audit.signed_note import TlogProof


def log_size(database: db.Database) -> int:
    with database.read.connect() as connection:
        return int(connection.scalar(sa.text("SELECT size FROM log_head")) or 0)


def signed_size(database: db.Database) -> int:
    with database.read.connect() as connection:
        return int(connection.scalar(sa.text("SELECT max(size) FROM log_checkpoint")) or 0)


def served(app: Flask, database: db.Database) -> Iterator[tuple[str, bytes]]:
    """Yield the URL and body of everything that the log serves to anonymous users."""
    client, size, signed = app.test_client(), log_size(database), signed_size(database)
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
