"""HEAD is GET without a body (RFC 9110 §9.3.2)."""

import pytest
from flask import request

from tests.identity.pages import small_app


@pytest.fixture
def app(database, tmp_path):
    return small_app(tmp_path / "data")


def test_a_head_is_handled_as_a_get_and_sends_no_body(app):
    seen = []
    app.before_request(lambda: seen.append(request.method))
    answer = app.test_client().head("/sign-in")
    assert (answer.status_code, answer.data, seen) == (200, b"", ["GET"])
