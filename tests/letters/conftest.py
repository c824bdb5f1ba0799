"""Re-export the sign-off fixtures for the letter tests."""

from tests.signoffs.conftest import make_scenario, scenario

__all__ = ["make_scenario", "scenario"]
