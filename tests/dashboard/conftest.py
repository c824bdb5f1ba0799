"""The stage of the sign-offs, for tests of what is over all rooms."""

from tests.signoffs.conftest import stage_of

__all__ = ["stage_of"]
