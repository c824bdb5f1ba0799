"""Reuse the sign-off fixtures."""

from tests.signoffs.conftest import make_scenario

__all__ = ["make_scenario"]
