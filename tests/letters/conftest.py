"""Re-export the sign-off fixtures for the letter tests."""

from tests.signoffs.conftest import lite, stage_of

__all__ = ["lite", "stage_of"]
