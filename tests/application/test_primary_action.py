"""A page offers at most one primary action."""

import pytest
from flask import Flask

from tests.support.crawl import CRAWL_PERSONAS, list_primary_actions

EXCEPTIONS = {
    "drafting.passage": "each open proposal has its own decision, beside the comment form",
    "styleguide.styleguide": "shows every component",
}
"""Endpoints that may have several primary buttons, with the reason."""


def test_primary_action_check_ignores_secondary_and_collapsed_buttons() -> None:
    html = (
        '<a class="btn" href="/">Edit</a><button type="submit" class="btn">Save</button>'
        '<a class="btn btn-secondary" href="/">Back</a><details><button class="btn">Confirm</button></details>'
    )
    assert list_primary_actions(html) == ["Edit", "Save"]


@pytest.mark.integration
@pytest.mark.parametrize("name", CRAWL_PERSONAS)
def test_pages_have_at_most_one_primary_action(demo_app: Flask, crawl_as, name: str) -> None:
    routes = demo_app.url_map.bind("localhost")
    offenders = {
        routes.match(url.partition("?")[0])[0]: labels
        for url, response in crawl_as(name).answers.items()
        if response.status_code == 200 and response.mimetype == "text/html"
        if len(labels := list_primary_actions(response.text)) > 1
    }
    assert {endpoint: labels for endpoint, labels in offenders.items() if endpoint not in EXCEPTIONS} == {}
