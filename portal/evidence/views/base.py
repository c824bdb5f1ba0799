"""The evidence blueprint and helpers shared by its views."""

from __future__ import annotations

from flask import Blueprint, current_app

from portal.lib.storage.store import FileStore

bp = Blueprint("evidence", __name__)


def get_exhibit_store() -> FileStore:
    """Return the store that holds the exhibits' files."""
    store: FileStore = current_app.extensions["rensho-house"].files
    return store
