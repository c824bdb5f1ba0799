"""Pages for exhibits and takedown notices. Importing a module adds its routes to the blueprint."""

from portal.evidence.views import bulk_upload, exhibits
from portal.evidence.views.base import bp

__all__ = ["bp", "bulk_upload", "exhibits"]
