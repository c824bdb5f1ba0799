"""The status blueprint."""

from __future__ import annotations

from flask import Blueprint

bp = Blueprint("status", __name__)
