"""The permissions reference is current and gives a reason for every public route."""

import pytest
from flask import Flask

from portal.core.permissions import POLICY
from portal.help.permission_labels import PERMISSION_LABELS
from tools.access_docs import PAGE, WHY_PUBLIC, render_access_page, routes


@pytest.mark.asvs("8.1.1", "8.1.2")
def test_the_page_is_of_today(app: Flask) -> None:
    assert render_access_page(app) == PAGE.read_text(encoding="utf-8"), "run: make access"


def test_every_public_route_says_why(app: Flask) -> None:
    public = {one.endpoint for one in routes(app) if one.access == "public"}
    assert public == set(WHY_PUBLIC)


def test_every_permission_is_on_the_page(app: Flask) -> None:
    text = PAGE.read_text(encoding="utf-8")
    used = {one.access for one in routes(app)} - {"public"}
    assert set(PERMISSION_LABELS) == set(POLICY)
    assert [one for one in used if f"`{one}`" not in text] == []
