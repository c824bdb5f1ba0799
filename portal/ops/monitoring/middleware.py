"""Around every request: its id, and one line of what it was and how long it took."""

from __future__ import annotations

import logging
import re
import time
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final

from flask import request

from portal.core.correlation import caused_by
from portal.core.ids import new_id
from portal.web.context import ID_IN_ENVIRON

if TYPE_CHECKING:
    from _typeshed.wsgi import StartResponse, WSGIApplication, WSGIEnvironment

    from portal.ops.monitoring.metrics import Measures

log = logging.getLogger("portal.requests")
_ROUTE: Final = "rensho.route"
_UUID: Final = re.compile(r"[0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", re.IGNORECASE)


class Watched:
    """The outermost WSGI application: files and pages alike pass through it.

    With *trusts*, an ``X-Request-Id`` is taken from the request, where it is a UUID or 32 hexadecimal digits:
    there is a proxy in front then, which sets it. Anybody else could make two requests look like one.
    """

    def __init__(self, app: WSGIApplication, *, trusts: bool, measures: Measures | None = None) -> None:
        self._app = app
        self._trusts = trusts
        self._measures = measures

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        request_id = self._given(environ) or new_id()
        environ[ID_IN_ENVIRON] = request_id
        status = ["500"]

        def start(line: str, headers: list[tuple[str, str]], *more: Any) -> Any:
            status[0] = line[:3]
            return start_response(line, [*headers, ("X-Request-Id", request_id)], *more)

        begun = time.perf_counter()
        with caused_by(request_id):
            try:
                return self._app(environ, start)
            finally:
                self._tell(environ, int(status[0]), time.perf_counter() - begun)

    def _given(self, environ: WSGIEnvironment) -> str | None:
        text = environ.get("HTTP_X_REQUEST_ID", "")
        return text.replace("-", "").lower() if self._trusts and _UUID.fullmatch(text) else None

    def _tell(self, environ: WSGIEnvironment, status: int, seconds: float) -> None:
        """The time is that until the answer began to be sent."""
        method, route = method_of(environ), route_of(environ)
        if self._measures is not None:
            self._measures.request(method, route, status, seconds)
        facts = {
            "event": "request",
            "method": method,
            "route": route,
            "status": status,
            "ms": round(1000 * seconds, 1),
        }
        log.info("request", extra={"facts": facts})


def method_of(environ: WSGIEnvironment) -> str:
    """The method, if it is one that we know: it is text of a stranger's."""
    method = str(environ.get("REQUEST_METHOD"))
    return method if method in {"GET", "HEAD", "OPTIONS", "POST", "PUT", "PATCH", "DELETE"} else "other"


def route_of(environ: WSGIEnvironment) -> str:
    """The address as it was declared, never what was filled in; ``none`` where there is no such page."""
    if environ.get("PATH_INFO", "").startswith("/static/"):
        return "/static/<path:filename>"
    return str(environ.get(_ROUTE, "none"))


def note_route() -> None:
    """Before everything else: keep the route beside the request, which is gone when the answer is told of."""
    if request.url_rule is not None:
        request.environ[_ROUTE] = request.url_rule.rule
