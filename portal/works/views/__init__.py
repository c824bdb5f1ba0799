"""Pages for works lists. Importing a module adds its routes to the blueprint."""

from portal.works.views import (
    claims,
    duplicates,
    exports,
    invalid_rows,
    lists,
    published_lists,
    readings,
    review,
    uploads,
)
from portal.works.views.base import bp

__all__ = [
    "bp",
    "claims",
    "duplicates",
    "exports",
    "invalid_rows",
    "lists",
    "published_lists",
    "readings",
    "review",
    "uploads",
]
