"""Pages for the home page, board and search. Importing a module adds its routes to the blueprint."""

from portal.dashboard.views import board, home, member_merge, search, status, tabs
from portal.dashboard.views.base import bp

__all__ = ["board", "bp", "home", "member_merge", "search", "status", "tabs"]
