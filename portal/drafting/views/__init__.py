"""Pages for the draft, its revisions and discussion. Importing a module adds its routes to the blueprint."""

from portal.drafting.views import (
    clauses,
    discussion,
    docx,
    editor,
    letters,
    passage,
    readiness,
    redline,
    wizard,
)
from portal.drafting.views.base import bp

__all__ = [
    "bp",
    "clauses",
    "discussion",
    "docx",
    "editor",
    "letters",
    "passage",
    "readiness",
    "redline",
    "wizard",
]
