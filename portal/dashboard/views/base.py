"""The desk's pages belong to this; they are in several files."""

from __future__ import annotations

from flask import Blueprint

bp = Blueprint("desk", __name__)
