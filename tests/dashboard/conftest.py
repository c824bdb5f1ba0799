"""Reuse the sign-off fixtures for the dashboard tests."""

from tests.signoffs.conftest import stage_of

__all__ = ["stage_of"]
