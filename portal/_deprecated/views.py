"""View helpers that `portal.web` has replaced."""

from __future__ import annotations

from flask import Response

from portal.web.responses import make_download_response


def download_response(data: bytes, mimetype: str, name: str) -> Response:
    """Call `make_download_response`, which takes its arguments in another order."""
    return make_download_response(data, name, mimetype)
