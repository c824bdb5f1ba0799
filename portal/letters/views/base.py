"""What the pages of this room share: their blueprint, and the installation's keys and files."""

from __future__ import annotations

from typing import cast

from flask import Blueprint, current_app

from portal.letters.installation import Installation

bp = Blueprint("letters", __name__)


def house() -> Installation:
    """The keys and files that `portal.app` opened."""
    return cast("House", current_app.extensions["rensho-house"])
