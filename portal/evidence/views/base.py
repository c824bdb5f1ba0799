"""The evidence blueprint and helpers shared by its views."""

from __future__ import annotations

from flask import Blueprint

from portal.lib.storage.store import FileStore
from portal.web.installation import current_installation

bp = Blueprint("evidence", __name__)


def get_exhibit_store() -> FileStore:
    """Return the store that holds the exhibits' files."""
    return current_installation().files
