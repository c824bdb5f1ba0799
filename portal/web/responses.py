"""HTTP responses: flash redirects, error handlers, security headers and compression.

Random padding and the ``SameSite=Lax`` cookie protect compressed pages against BREACH.
"""

import gzip
import io
import logging
import secrets
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any, Final
from urllib.parse import quote

from flask import Flask, Response, current_app, flash, g, jsonify, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from flask_wtf.csrf import CSRFError
from sqlalchemy.exc import SQLAlchemyError
from werkzeug.exceptions import BadHost, HTTPException, MethodNotAllowed

from portal import db
from portal.core.errors import (
    DatabaseBusyError,
    DatabaseUnreachableError,
    PassageError,
    PortalError,
    RateLimitExceeded,
    ValidationError,
)
from portal.core.i18n.messages import LANGUAGES, SOURCE_LANGUAGE, LazyMessage, msg
from portal.lib.storage.backend import StorageUnavailableError
from portal.web import security_log
from portal.web.access import may_show_input
from portal.web.context import current_language, current_request_id
from portal.web.form_recovery import capture_form

log = logging.getLogger(__name__)

CSP_REPORT_PATH: Final = "/policy-reports"
"""The path that receives Content Security Policy reports (`portal.ops.monitoring.csp_reports`)."""

CONTENT_SECURITY_POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; "
    "connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; "
    # No report-to: with it, browsers ignore report-uri and delay reports by a minute (forever without HTTPS).
    f"report-uri {CSP_REPORT_PATH}"
)

SECURITY_HEADERS = {
    "Content-Security-Policy": CONTENT_SECURITY_POLICY,
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "same-origin",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Permissions-Policy": "camera=(), microphone=(), geolocation=()",
}
"""Security headers for every response, from Flask or from the static file server."""

HSTS_HEADER: Final = {"Strict-Transport-Security": "max-age=31536000; includeSubDomains"}
"""Added to every response over HTTPS (RFC 6797)."""


def get_security_headers(*, secure: bool) -> Mapping[str, str]:
    """Return the security headers for every response, including HSTS if *secure*."""
    return {**SECURITY_HEADERS, **HSTS_HEADER} if secure else SECURITY_HEADERS


_HTTP_ERROR_MESSAGES: dict[int, LazyMessage] = {
    400: msg("The request could not be processed. Go back and try again."),
    404: msg("This page does not exist, or you do not have permission to view it."),
    405: msg("That action is not available on this page."),
    413: msg("The file is too large. Split it or reduce its size."),
    429: msg("Too many attempts. Try again later."),
    500: msg("Something went wrong. No changes were made. Please try again."),
}


def flash_and_redirect(message: LazyMessage, endpoint: str, **values: Any) -> ResponseReturnValue:
    """Flash a success message and redirect (303) to *endpoint*."""
    flash_message(message)
    return redirect(url_for(endpoint, **values), 303)


def flash_message(message: LazyMessage, links: Sequence[tuple[str, str]] = ()) -> None:
    """Show a message on the next page that is rendered, followed by any *links* (a label and a URL each)."""
    text = message.render(current_language())
    flash({"text": text, "links": links} if links else text, "done")  # type: ignore[arg-type]  # stored as JSON


def flash_problem(message: LazyMessage) -> None:
    """Show why an action did nothing on the next page that is rendered."""
    flash({"problem": message.render(current_language())}, "problem")  # type: ignore[arg-type]  # stored as JSON


def flash_undo_and_redirect(
    message: LazyMessage, way_back: str, fields: Mapping[str, str], endpoint: str, **values: Any
) -> ResponseReturnValue:
    """Flash a success message with an Undo button and redirect (303) to *endpoint*.

    The button submits *fields* to the URL *way_back*.
    """
    undo = {"label": msg("Undo").render(current_language()), "action": way_back, "fields": dict(fields)}
    # The session stores this as JSON; the ui.flashed macro renders it.
    flash({"text": message.render(current_language()), "undo": undo}, "done")  # type: ignore[arg-type]
    return redirect(url_for(endpoint, **values), 303)


def build_content_disposition(name: str) -> str:
    """Return the Content-Disposition header for a download called *name* (RFC 6266).

    Non-ASCII names are percent-encoded, because the server would reject the header and fail the response.
    """
    ascii_name = name.encode("ascii", "replace").decode().translate(str.maketrans('"\\?', "___"))
    if ascii_name == name:
        return f'attachment; filename="{name}"'
    return f"attachment; filename=\"{ascii_name}\"; filename*=UTF-8''{quote(name, safe='')}"


def make_download_response(data: bytes | str, name: str, mimetype: str) -> Response:
    """Return a response that downloads *data* as a file called *name*."""
    return Response(data, mimetype=mimetype, headers={"Content-Disposition": build_content_disposition(name)})


def wants_json() -> bool:
    """Return True if errors should be returned as problem+json instead of HTML."""
    # The "api" blueprint serves the HTML pages about the API.
    is_api_request = request.path.startswith("/api/") and request.blueprint != "api"
    return is_api_request or request.accept_mimetypes.best == "application/problem+json"


def _build_error_response(
    status: int, code: str, message: LazyMessage, problems: tuple[Any, ...] = ()
) -> ResponseReturnValue:
    # URLs cannot be built for an invalid host, so no page can be rendered.
    if isinstance(request.routing_exception, BadHost):
        return Response(str(message), status, mimetype="text/plain")
    try:
        return _render_error(status, code, message, problems)
    except DatabaseBusyError, SQLAlchemyError:  # The page header queries the signed-in user.
        return render_fallback_page(_get_error_heading(status, code), message), status


def _get_error_heading(status: int, code: str) -> LazyMessage:
    if code == DatabaseUnreachableError.code or (status == 500 and db.has_committed(current_request_id())):
        return msg("Result unknown")
    return msg("Page not found") if status == 404 else msg("Request failed")


def _render_error(
    status: int, code: str, message: LazyMessage, problems: tuple[Any, ...]
) -> ResponseReturnValue:
    text = message.render(current_language())
    if wants_json():
        # RFC 9457
        body = {
            "type": f"about:blank#{code}",
            "status": status,
            "title": text,
            "request": current_request_id(),
        }
        if problems:
            body["problems"] = [
                {"where": str(problem.where), "what": problem.message.render(current_language())}
                | (
                    {"passage": problem.passage, "keep": problem.digest}
                    if isinstance(problem, PassageError)
                    else {}
                )
                for problem in problems
            ]
        response = jsonify(body)
        response.mimetype = "application/problem+json"
        return response, status
    page = render_template(
        "error.html",
        status=status,
        heading=_get_error_heading(status, code).render(current_language()),
        message=text,
        problems=problems,
        request_id=current_request_id(),
        saved_form=capture_form() if may_show_input() else None,
    )
    return page, status


def handle_portal_error(error: PortalError) -> ResponseReturnValue:
    """Handle a `PortalError` with an error page or a problem+json response."""
    problems = error.problems if isinstance(error, ValidationError) else ()
    return add_retry_after(_build_error_response(error.status, error.code, error.message, problems), error)


def render_fallback_page(heading: LazyMessage, message: LazyMessage) -> str:
    """Render an error page, including the user's input, without using the database."""
    page_language, form = (
        g.get("language") or request.accept_languages.best_match(LANGUAGES) or SOURCE_LANGUAGE,
        capture_form() if may_show_input() else None,
    )
    return current_app.jinja_env.get_template("bare.html").render(
        page_language=page_language,
        heading=heading.render(page_language),
        message=message.render(page_language),
        you_typed=msg("Your input").render(page_language),
        unlabelled=msg("You typed").render(page_language),
        typed=form.filled_fields if form else (),
        files=msg("Your files were not saved. Select them again.").render(page_language)
        if form and form.has_files
        else "",
    )


def add_retry_after(answer: ResponseReturnValue, refusal: PortalError | None) -> ResponseReturnValue:
    """Add a Retry-After header to *answer* if *refusal* is a temporary error with a known wait."""
    if not isinstance(refusal, RateLimitExceeded | DatabaseBusyError):
        return answer
    response = current_app.make_response(answer)
    if refusal.wait is not None:
        response.headers["Retry-After"] = str(-(-refusal.wait // timedelta(seconds=1)))  # RFC 9110 §10.2.3
    return response


def handle_http_error(error: HTTPException) -> ResponseReturnValue:
    """Handle an error raised by Flask or Werkzeug with an error page or a problem+json response."""
    if isinstance(error, CSRFError):
        message = msg("This form has expired. Go back, reload the page and try again.")
        return _build_error_response(400, "form-expired", message)
    status = error.code or 500
    if status < 400:
        return error.get_response()  # A redirect raised by Werkzeug.
    view = current_app.view_functions.get(request.endpoint or "")
    advice = getattr(view, "too_large", None) if status == 413 else None
    if status == 413 and request.mimetype == "application/x-www-form-urlencoded":
        advice = msg("This form contains too much text. Go back, shorten it and try again.")
    message = advice or _HTTP_ERROR_MESSAGES.get(status, _HTTP_ERROR_MESSAGES[400])
    response = current_app.make_response(_build_error_response(status, "http", message))
    if isinstance(error, MethodNotAllowed):
        response.allow.update(error.valid_methods or ())  # RFC 9110 §15.5.6
    return response


def _handle_storage_error(error: StorageUnavailableError) -> ResponseReturnValue:
    log.error("The file store is unavailable in request %s: %s", current_request_id(), error)
    return _build_error_response(503, "files-out-of-reach", error.message)


def _handle_unexpected_error(error: Exception) -> ResponseReturnValue:
    if current_app.testing or current_app.debug:
        raise error
    log.error("Unexpected error in request %s", current_request_id(), exc_info=error)
    if db.has_committed(current_request_id()):
        message = msg("A server error occurred. Check whether your action took effect before trying again.")
        return _build_error_response(500, "unexpected", message)
    return _build_error_response(500, "unexpected", _HTTP_ERROR_MESSAGES[500])


def _add_default_headers(response: Response) -> Response:
    headers = response.headers
    for name, value in get_security_headers(secure=current_app.config["SESSION_COOKIE_SECURE"]).items():
        headers.setdefault(name, value)
    if request.endpoint not in {"static", "assets.file"}:
        headers.setdefault("Cache-Control", "no-store")
    return response


_COMPRESSIBLE_TYPES: Final = frozenset(
    {"text/html", "text/csv", "text/plain", "text/calendar", "application/json", "application/problem+json"}
)
_MIN_COMPRESS_BYTES: Final = 1_000


def _compress_response(response: Response) -> Response:
    """Compress a text response with gzip (RFC 1952) if the client accepts it.

    Pages contain a secret token and may reflect their URL, so an eavesdropper could recover the token from
    the lengths of many responses (BREACH). To mitigate this, the gzip header gets a file name of random
    length (Palacios et al., "HTB", IEEE Access 10, 2022).
    """
    response.vary.add("Accept-Encoding")
    if (
        response.mimetype not in _COMPRESSIBLE_TYPES
        or response.is_streamed
        or response.direct_passthrough
        or "Content-Encoding" in response.headers
        or not request.accept_encodings.quality("gzip")
    ):
        return response
    body = response.get_data()
    if len(body) < _MIN_COMPRESS_BYTES:
        return response
    padding = secrets.token_urlsafe(100)[: 1 + secrets.randbelow(100)]
    buffer = io.BytesIO()
    with gzip.GzipFile(filename=padding, mode="wb", fileobj=buffer, compresslevel=6, mtime=0) as file:
        file.write(body)
    response.set_data(buffer.getvalue())
    response.headers["Content-Encoding"] = "gzip"
    return response


def init(app: Flask) -> None:
    """Register the error handlers and response hooks on *app*."""
    app.register_error_handler(PortalError, handle_portal_error)
    app.register_error_handler(StorageUnavailableError, _handle_storage_error)
    app.register_error_handler(HTTPException, handle_http_error)
    app.register_error_handler(Exception, _handle_unexpected_error)
    # A request that has built a form has already read its body.
    app.context_processor(lambda: {"submitted_form": capture_form() if "forms" in g else None})
    app.after_request(_add_default_headers)
    app.after_request(_compress_response)
    app.after_request(security_log.log_rejected_request)
