"""The pages that send a letter or add a company. Importing a module adds its routes to the blueprint."""

from portal.sending.views import (
    add_company,
    another_letter,
    late_answer,
    letter,
    review,
    sign_on,
    sign_on_link,
    signers,
)
from portal.sending.views.base import bp

__all__ = [
    "add_company",
    "another_letter",
    "bp",
    "late_answer",
    "letter",
    "review",
    "sign_on",
    "sign_on_link",
    "signers",
]
