"""Reuse the sign-off fixtures for the privacy tests."""

from tests.signoffs.conftest import make_scenario

__all__ = ["make_scenario"]
