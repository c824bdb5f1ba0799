"""Reuse the sign-off fixtures for the dashboard tests."""

from tests.signoffs.conftest import make_scenario

__all__ = ["make_scenario"]
