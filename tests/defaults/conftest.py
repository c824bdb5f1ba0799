"""Fixtures that the jobs request."""

from tests.signoffs.conftest import make_scenario

__all__ = ["make_scenario"]
