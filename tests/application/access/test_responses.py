"""Every route responds as matrix.csv specifies, and the forms that name no readers reach none."""

from collections.abc import Iterator
from datetime import UTC, datetime

import pytest
import time_machine

from tests.application.access import walk
from tests.application.access.form_effects import FormObserver
from tests.application.access.reader_exceptions import NO_EMAIL, STAFF_ONLY
from tests.application.access.responses import Results, request_routes
from tests.application.access.world import World, world

pytestmark = [pytest.mark.integration, pytest.mark.timeout(3600)]


@pytest.fixture(scope="module")
def access_world(tmp_path_factory: pytest.TempPathFactory, database_url: str) -> Iterator[World]:
    with world(tmp_path_factory.mktemp("access"), database_url) as built:
        yield built


@pytest.fixture(scope="module")
def results(access_world: World, blank_error_pages: None) -> Results:
    return request_routes(access_world)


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


@pytest.mark.usefixtures("results")  # It must come first, because a form here may delete a stored file.
def test_forms_that_name_no_readers_email_and_share_nothing(access_world: World) -> None:
    if not access_world.database.is_sqlite:
        return  # Who is told what does not depend on the database.
    rules = {rule.endpoint: rule for rule, method in walk.routes(access_world) if method == "POST"}
    with time_machine.travel(datetime.now(UTC), tick=False):
        observe = FormObserver(access_world).observe
        effects = {
            endpoint: observe(rules[endpoint], compares_pages=endpoint in STAFF_ONLY)
            for endpoint in (*STAFF_ONLY, *NO_EMAIL)
        }
        assert {endpoint: found for endpoint, found in effects.items() if found} == {}

        # The observer does see an email that a job sends later, and a change that emails nobody.
        assert observe(rules["members.edit"], compares_pages=False) == ["emails signoffs/name_corrected"]
        assert observe(rules["evidence.edit"], compares_pages=True)[0].startswith("changes ")
