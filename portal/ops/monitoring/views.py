"""What machines ask of the portal: whether it lives, whether it can work, how much it does."""

from __future__ import annotations

import hmac
import logging
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from flask import Flask, Response, current_app, request
from werkzeug.exceptions import HTTPException

from portal import db
from portal.config import Settings
from portal.core.errors import NotFound
from portal.letters.installation import Installation
from portal.ops.monitoring import csp_reports
from portal.ops.monitoring.health import Readiness
from portal.web import access
from portal.web.responses import REPORTS

if TYPE_CHECKING:
    from portal.ops.monitoring.metrics import Measures

log = logging.getLogger("portal.security")


def measured(settings: Settings) -> Measures | None:
    """Begin to count, if somebody may read the figures."""
    if not settings.metrics_token:
        db.watch(None)
        return None
    from portal.ops.monitoring.metrics import Measures

    made = Measures(settings.metrics_dir)
    db.watch(made.use_case)
    return made


def _shows(token: str) -> bool:
    """Whether the request has *token* (RFC 6750 §2.1)."""
    given = request.authorization
    shown = given.token if given is not None and given.type == "bearer" else None
    return hmac.compare_digest((shown or "").encode(), token.encode())


def init(app: Flask, house: Installation, measures: Measures | None) -> None:
    """Add the addresses for load balancers, service managers and Prometheus."""
    readiness = Readiness(house)

    def healthz() -> Response:
        return Response("ok\n", mimetype="text/plain")

    def readyz() -> Response:
        """One line a check; nothing but names of checks, because anybody may ask."""
        found = readiness.answer()
        lines = "".join(f"{name}: {'ok' if good else 'not ok'}\n" for name, good in found.items())
        return Response(lines, 200 if all(found.values()) else 503, mimetype="text/plain")

    def metrics() -> Response:
        """The figures, for whoever has the token; without a token in the settings there is no such page."""
        if measures is None:
            raise NotFound
        if not _shows(house.settings.metrics_token):
            return Response("", 401, {"WWW-Authenticate": "Bearer"})
        return Response(
            measures.written(readiness.answer()), content_type="text/plain; version=0.0.4; charset=utf-8"
        )

    for view in (healthz, readyz, metrics):
        view.access = access.PUBLIC  # type: ignore[attr-defined]
        app.add_url_rule(f"/{view.__name__}", endpoint=view.__name__, view_func=view)
    _take_reports(app, measures)


def _take_reports(app: Flask, measures: Measures | None) -> None:
    """Add the address to which browsers report what the security policy kept from happening."""
    told = csp_reports.Told()

    def policy_reports() -> Response:
        """Count them, and write each kind down once an hour; who sent them is not looked at."""
        now = datetime.now(UTC)
        for one in csp_reports.read(request.get_data(), request.host, _route):
            if measures is not None:
                measures.violation(one.directive)
            if told.is_new(one, now):
                facts = {
                    "event": "kept out",
                    "rule": one.directive,
                    "what": one.kept_out,
                    "route": one.page,
                    "script": one.script,
                }
                log.warning(
                    "%s kept out %s on %s", one.directive, one.kept_out, one.page, extra={"facts": facts}
                )
        return Response(status=204)

    policy_reports.access = access.PUBLIC  # type: ignore[attr-defined]
    policy_reports.most_bytes = csp_reports.MOST_BYTES  # type: ignore[attr-defined]
    app.add_url_rule(REPORTS, endpoint="policy_reports", view_func=policy_reports, methods=["POST"])
    # The browser sends them by itself, without a form's token; nothing is done in anybody's name.
    app.extensions["csrf"].exempt(policy_reports)


def _route(path: str) -> str:
    """The route of a path of ours, as it was declared; ``none`` where there is no such page."""
    try:
        rule, _values = current_app.url_map.bind("localhost").match(path, method="GET", return_rule=True)
    except (HTTPException, UnicodeError):  # werkzeug writes half a character into the address it leads to
        return "none"
    return rule.rule
