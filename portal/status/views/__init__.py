"""Status and the actions on it. Importing a module adds its routes to the blueprint."""

from portal.status.views import actions, countersign, exports, page, tabs
from portal.status.views.base import bp

__all__ = ["actions", "bp", "countersign", "exports", "page", "tabs"]
