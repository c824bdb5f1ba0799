"""The cookie of a browser, which is written with a page and must not undo what another tab has just done.

A session's token changes at each step-up and each choice of a seat. A page that another tab was loading
at that moment came with the token before; had it anything to write into the cookie (a message that was
shown, a form's token), it would put the old token back, and the browser would be signed out. So before the
cookie is written, the token that the request came with is looked up: if another has replaced it, the
cookie is left alone. The old token itself opens nothing: there is no time in which both are good.
"""

from __future__ import annotations

import logging
from typing import Any

from flask import Flask, Request, Response
from flask.sessions import SecureCookieSessionInterface, SessionMixin
from sqlalchemy.exc import SQLAlchemyError

from portal.core.errors import PortalError
from portal.web.hooks import get_hooks

log = logging.getLogger(__name__)

_TOKEN = "_user_id"  # noqa: S105 - where Flask-Login keeps it


class SessionCookie(SecureCookieSessionInterface):
    """Flask's signed cookie, written only where that undoes nothing."""

    def open_session(self, app: Flask, request: Request) -> Any:
        """The session, which knows with which token it came."""
        session = super().open_session(app, request)
        if session is not None:
            session.came_with = session.get(_TOKEN)  # type: ignore[attr-defined]  # ours, for save_session
        return session

    def save_session(self, app: Flask, session: SessionMixin, response: Response) -> None:
        """Write the cookie, if it was changed and is still this browser's to write."""
        token = session.get(_TOKEN)
        if session.modified and token is not None and token == getattr(session, "came_with", None):
            state = _state_of(token)
            if state in {"superseded", "unknown"}:
                return
            if state == "dead":
                del session[_TOKEN]
        super().save_session(app, session, response)


def _state_of(token: str) -> str:
    """What the database says of *token*; ``unknown`` where it says nothing.

    By now the request is carried out. A message that is lost is better than an error page, which says that
    nothing was changed.
    """
    try:
        return get_hooks().get_token_state(token)
    except (SQLAlchemyError, PortalError):
        log.exception("the cookie is not written")
        return "unknown"
