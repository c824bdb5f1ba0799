"""The permissions reference is current and gives a reason for every public route."""

import pytest
from flask import Flask

from portal.core.permissions import POLICY
from portal.help.permission_labels import PERMISSION_LABELS
from tools.access_docs import PAGE, WHY_PUBLIC, render_access_page, routes

pytestmark = pytest.mark.variation


@pytest.mark.asvs("8.1.1", "8.1.2")
def test_permissions_reference_matches_current_routes(app: Flask) -> None:
    assert render_access_page(app) == PAGE.read_text(encoding="utf-8"), "run: make access"


def test_every_public_route_has_a_documented_reason(app: Flask) -> None:
    public = {route.endpoint for route in routes(app) if route.access == "public"}
    assert public == set(WHY_PUBLIC)


def test_permissions_reference_lists_every_permission_that_a_route_uses(app: Flask) -> None:
    text = PAGE.read_text(encoding="utf-8")
    used = {route.access for route in routes(app)} - {"public"}
    assert set(PERMISSION_LABELS) == set(POLICY)
    assert [permission for permission in used if f"`{permission}`" not in text] == []
