"""Every route responds as matrix.csv specifies."""

import pytest

from tests.application.access.responses import Results, request_routes
from tests.application.access.world import world

pytestmark = [pytest.mark.integration, pytest.mark.timeout(3600)]


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory, database_url: str, blank_error_pages: None) -> Results:
    with world(tmp_path_factory.mktemp("access"), database_url) as test_world:
        return request_routes(test_world)


@pytest.mark.asvs("8.2.1", "8.2.2", "8.3.1")
def test_routes_return_the_statuses_in_the_access_matrix(results: Results) -> None:
    assert results.cell_count > 2_000
    assert results.wrong_statuses == [], "\n".join(results.wrong_statuses)


@pytest.mark.asvs("3.5.3", "7.6.2")
def test_get_and_head_change_no_data(results: Results) -> None:
    assert results.changed_tables == [], "\n".join(results.changed_tables)


def test_head_returns_the_get_status_without_a_body(results: Results) -> None:
    assert results.wrong_heads == []


def test_every_role_can_follow_the_links_on_its_pages(results: Results) -> None:
    assert len(results.links) > 500
    assert results.dead_links == [], "\n".join(results.dead_links)
