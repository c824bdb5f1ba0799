"""HEAD is GET without a body (RFC 9110 §9.3.2)."""

import pytest
from flask import request

pytestmark = pytest.mark.variation


def test_head_request_is_handled_as_get_without_body(app):
    methods = []
    app.before_request(lambda: methods.append(request.method))
    response = app.test_client().head("/sign-in")
    assert (response.status_code, response.data, methods) == (200, b"", ["GET"])
