"""Fixtures for claims in a campaign without a round."""

import pytest

from portal.works.claims import derivation


@pytest.fixture
def all_public(monkeypatch):
    """Treat every member as having signed publicly. `test_shared_works.py` has real signatures."""
    choice = {"naming": "public", "listing": "public"}
    monkeypatch.setattr(
        derivation, "load_choices", lambda _session, _campaign, ids: dict.fromkeys(ids, choice)
    )
