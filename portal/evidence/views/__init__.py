"""Pages for exhibits and takedown notices."""

from portal.evidence.views.exhibits import bp

__all__ = ["bp"]
