"""The blueprint for the letter pages, and access to the installation's keys and files."""

from __future__ import annotations

from typing import cast

from flask import Blueprint, current_app

from portal.letters.installation import Installation

bp = Blueprint("letters", __name__)


def current_installation() -> Installation:
    """Return the keys and file stores that `portal.app` opened."""
    return cast("Installation", current_app.extensions["rensho-house"])
