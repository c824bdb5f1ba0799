"""The blueprint shared by the dashboard's view modules."""

from __future__ import annotations

from flask import Blueprint

bp = Blueprint("desk", __name__)
