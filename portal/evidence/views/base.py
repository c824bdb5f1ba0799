"""The room's blueprint, which each of its files of pages adds to, and what these files share."""

from __future__ import annotations

from flask import Blueprint, current_app

from portal.lib.storage.store import FileStore

bp = Blueprint("evidence", __name__)


def files() -> FileStore:
    """Where the exhibits' files are kept."""
    kept: FileStore = current_app.extensions["rensho-house"].files
    return kept
