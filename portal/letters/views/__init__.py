"""Pages for issuing, downloading and verifying letters.

Importing a module adds its routes to the blueprint.
"""

from portal.letters.views import countersign, letterhead, letters, signer_preview
from portal.letters.views.base import bp

__all__ = ["bp", "countersign", "letterhead", "letters", "signer_preview"]
