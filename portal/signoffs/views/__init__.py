"""Pages for votes, answers and receipts. Importing a module adds its routes to the blueprint."""

from portal.signoffs.views import (
    answers,
    company_names,
    corrections,
    countersign,
    delegation,
    drafts,
    earlier_lists,
    images,
    later_naming,
    links,
    offline,
    opening,
    receipts,
    resume,
    round_changes,
    rounds,
    sign_in,
    signers,
    works,
)
from portal.signoffs.views.base import bp
from portal.signoffs.voiding import views as voiding

__all__ = [
    "answers",
    "bp",
    "company_names",
    "corrections",
    "countersign",
    "delegation",
    "drafts",
    "earlier_lists",
    "images",
    "later_naming",
    "links",
    "offline",
    "opening",
    "receipts",
    "resume",
    "round_changes",
    "rounds",
    "sign_in",
    "signers",
    "voiding",
    "works",
]
