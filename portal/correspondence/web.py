"""The pages of what follows a letter. Each file registers its own."""

from __future__ import annotations

from portal.correspondence import public_views, step_views, supplement_views, views
from portal.correspondence.blueprint import bp

__all__ = ["bp", "public_views", "step_views", "supplement_views", "views"]
