"""The personas that crawl every page."""

import pytest

CRAWL_PERSONAS = (
    "anonymous",
    "staff 1",
    "member",
    *(pytest.param(name, marks=pytest.mark.soak) for name in ("staff 2", "staff 3", "other")),
)
"""The personas that crawl every page. The access matrix follows every role's links in CI."""


def select_personas(personas, name: str) -> list:
    return [persona for key, persona in personas.items() if name in {key, key.split()[0]}]
