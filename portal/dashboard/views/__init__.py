"""Pages for the home page, board and search. Importing a module adds its routes to the blueprint."""

from portal.dashboard.views import (
    board,
    company,
    countersign,
    home,
    member_merge,
    other_roles,
    people,
    search,
    status,
    status_actions,
    tabs,
)
from portal.dashboard.views.base import bp

__all__ = [
    "board",
    "bp",
    "company",
    "countersign",
    "home",
    "member_merge",
    "other_roles",
    "people",
    "search",
    "status",
    "status_actions",
    "tabs",
]
