"""WSGI middleware that assigns a request id, and logs and times every request.

A trusted proxy's id is used in lower case, without hyphens. Scheduled jobs have ids of their own.
"""

import logging
import re
import time
from collections.abc import Iterable
from typing import Any, Final
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from flask import request

from portal.core.correlation import correlation_scope
from portal.core.ids import new_id
from portal.web.context import REQUEST_ID_KEY
lazy from portal.ops.monitoring.metrics import MetricsRecorder

log = logging.getLogger("portal.requests")
_ROUTE_KEY: Final = "rensho.route"
_UUID: Final = re.compile(r"[0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", re.IGNORECASE)


class RequestLogMiddleware:
    """The outermost WSGI middleware. Static files pass through it too.

    With *trusts*, meaning that a proxy sets the header, an incoming ``X-Request-Id`` is used if it is a UUID
    or 32 hexadecimal digits. Otherwise it is ignored, because a client could give two requests the same id.
    *measures* is the metrics recorder, if metrics are enabled.
    """

    def __init__(
        self, app: WSGIApplication, *, trusts: bool, measures: MetricsRecorder | None = None
    ) -> None:
        self._app = app
        self._trusts_header = trusts
        self._metrics = measures

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        request_id = self._get_trusted_id(environ) or new_id()
        environ[REQUEST_ID_KEY] = request_id
        status = ["500"]

        def start(line: str, headers: list[tuple[str, str]], *exc_info: Any) -> Any:
            status[0] = line[:3]
            return start_response(line, [*headers, ("X-Request-Id", request_id)], *exc_info)

        started = time.perf_counter()
        with correlation_scope(request_id):
            try:
                return self._app(environ, start)
            finally:
                self._record(environ, int(status[0]), time.perf_counter() - started)

    def _get_trusted_id(self, environ: WSGIEnvironment) -> str | None:
        text = environ.get("HTTP_X_REQUEST_ID", "")
        return text.replace("-", "").lower() if self._trusts_header and _UUID.fullmatch(text) else None

    def _record(self, environ: WSGIEnvironment, status: int, seconds: float) -> None:
        """Log and count the request. *seconds* is the time until the response started."""
        method, route = get_method_label(environ), get_route_label(environ)
        if self._metrics is not None:
            self._metrics.request(method, route, status, seconds)
        facts = {
            "event": "request",
            "method": method,
            "route": route,
            "status": status,
            "ms": round(1000 * seconds, 1),
        }
        log.info("request", extra={"facts": facts})


def get_method_label(environ: WSGIEnvironment) -> str:
    """Return the request method, or ``other`` for an unknown one, since the value is untrusted."""
    method = str(environ.get("REQUEST_METHOD"))
    return method if method in {"GET", "HEAD", "OPTIONS", "POST", "PUT", "PATCH", "DELETE"} else "other"


def get_route_label(environ: WSGIEnvironment) -> str:
    """Return the matched route pattern, never the actual path, or ``none`` if no route matched."""
    if environ.get("PATH_INFO", "").startswith("/static/"):
        return "/static/<path:filename>"
    return str(environ.get(_ROUTE_KEY, "none"))


def record_route() -> None:
    """Save the route in the WSGI environ, which outlives Flask's request. Must run before other checks."""
    if request.url_rule is not None:
        request.environ[_ROUTE_KEY] = request.url_rule.rule
