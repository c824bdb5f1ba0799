"""The routes for drafting, signing and issuing letters respond as matrix.csv specifies."""

import pytest

from tests.application.access.responses import Results

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1800)]


@pytest.mark.asvs("8.2.1", "8.2.2", "8.3.1")
def test_letter_routes_return_the_statuses_in_the_access_matrix(results: Results) -> None:
    assert results.cell_count > 1_000
    assert results.wrong_statuses == [], "\n".join(results.wrong_statuses)


@pytest.mark.asvs("3.5.3", "7.6.2")
def test_get_and_head_on_letter_routes_change_no_data(results: Results) -> None:
    assert results.changed_tables == [], "\n".join(results.changed_tables)


def test_head_on_letter_routes_returns_the_get_status_without_a_body(results: Results) -> None:
    assert results.wrong_heads == []


def test_every_role_can_follow_the_links_on_letter_pages(results: Results) -> None:
    assert len(results.links) > 250
    assert results.dead_links == [], "\n".join(results.dead_links)
