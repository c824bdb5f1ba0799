"""Fixtures for the tests that send the requests of the access matrix."""

from collections.abc import Iterator

import pytest

from portal.web import responses as error_pages
from tests.application.access.responses import BLUEPRINTS, Results, request_routes
from tests.application.access.world import world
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


@pytest.fixture(scope="module")
def results(
    request: pytest.FixtureRequest,
    tmp_path_factory: pytest.TempPathFactory,
    database_url: str,
    blank_error_pages: None,
) -> Results:
    """Request the routes of the test module's blueprints, once for all its tests."""
    with world(tmp_path_factory.mktemp("access"), database_url) as test_world:
        return request_routes(test_world, BLUEPRINTS[request.path.stem])
