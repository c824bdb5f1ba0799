"""Fixtures for the tests that send the requests of the access matrix."""

from collections.abc import Iterator

import pytest

from portal.web import responses as error_pages
from tests.support.databases import empty_postgres
from tests.support.tiers import SOAK


@pytest.fixture(scope="module")
def blank_error_pages() -> Iterator[None]:
    """Skip rendering error pages. Only their status matters here; tests/browser checks their content."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(error_pages, "render_template", lambda *_, **__: "")
        yield


@pytest.fixture(scope="module", params=["sqlite", "postgres"] if SOAK else ["sqlite"])
def database_url(request: pytest.FixtureRequest) -> str:
    """Return the URL of an empty PostgreSQL database, or an empty string for SQLite."""
    return empty_postgres(request, f"access_{request.path.stem}") if request.param == "postgres" else ""
