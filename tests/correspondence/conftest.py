"""Fixtures for a sealed letter in a campaign that two members joined and one declined."""

import pytest

from tests.support.installations import open_test_installation
from tests.support.letters.issued import IssuedLetterFixture, issue_or_restore


@pytest.fixture
def issued(database, make_scenario, tmp_path) -> IssuedLetterFixture:
    """Return a sealed letter, on each supported database."""
    return issue_or_restore(make_scenario, open_test_installation(tmp_path / "installation"))
