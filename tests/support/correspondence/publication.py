"""Publish a letter, and unpack its press kit."""

import io
import zipfile
from datetime import UTC, datetime

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.core.actor import system_actor
from tests.support.correspondence.rows import SEALED, CorrespondenceFixture


def unpacked(response) -> dict[str, bytes]:
    """Return the files of a ZIP response by name."""
    with zipfile.ZipFile(io.BytesIO(response.data)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


SYSTEM = system_actor(datetime(2026, 12, 2, tzinfo=UTC))


def publish(
    app: Flask, scenario: CorrespondenceFixture, state: str = "published", reason: str | None = None
) -> None:
    app.extensions["rensho-installation"].files.put(SEALED["public"])

    def write(session, _actor) -> None:
        session.execute(
            sa.text(
                "UPDATE letter_issue SET state = :state, published_at = '2026-12-01T00:00:00.000000Z', end_reason = :reason WHERE id = :id"
            ),
            {"state": state, "reason": reason, "id": scenario.issue_id},
        )

    db.run(write, SYSTEM)
