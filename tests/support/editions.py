"""The stored files of issued letters."""

import sqlalchemy as sa

from portal import db
from portal.letters.models import Edition


def list_edition_digests() -> list[str]:
    """Return the digest of every edition's sealed PDF."""
    return db.fetch(lambda session: list(session.scalars(sa.select(Edition.file_digest))))
