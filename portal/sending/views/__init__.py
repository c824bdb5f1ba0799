"""The Letter, Signers and Review pages. Importing a module adds its routes to the blueprint."""

from portal.sending.views import letter, review, signers
from portal.sending.views.base import bp

__all__ = ["bp", "letter", "review", "signers"]
