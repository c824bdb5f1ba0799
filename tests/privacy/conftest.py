"""Reuse the sign-off fixtures for the privacy tests."""

from tests.signoffs.conftest import stage_of

__all__ = ["stage_of"]
