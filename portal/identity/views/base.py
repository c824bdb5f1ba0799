"""The identity blueprint."""

from __future__ import annotations

from flask import Blueprint

bp = Blueprint("identity", __name__)
