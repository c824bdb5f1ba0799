"""The blueprint for the letter pages."""

from __future__ import annotations

from flask import Blueprint

bp = Blueprint("letters", __name__)
