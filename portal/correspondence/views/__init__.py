"""Pages for deliveries, responses and escalation.

Importing a module adds its routes to the blueprint.
"""

from portal.correspondence.views import (
    chronology,
    deliveries,
    escalation,
    inquiries,
    issued_panel,
    letter_email,
    public,
    signatory_email,
    supplements,
)
from portal.correspondence.views.base import bp

__all__ = [
    "bp",
    "chronology",
    "deliveries",
    "escalation",
    "inquiries",
    "issued_panel",
    "letter_email",
    "public",
    "signatory_email",
    "supplements",
]
