"""Authenticate the holder of a personal link, with an emailed code or an ordinary session."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from flask import g, request, url_for
from flask import session as cookie
from flask_login import current_user
from sqlalchemy.orm import Session

from portal.core.actor import Actor, get_code_request_id
from portal.core.permissions import Permission
from portal.identity import service as identity
from portal.identity.views.login import start_browser_session
from portal.identity.views.security import resolve_link_token
from portal.signoffs.requests import codes, grants, links, scope
from portal.signoffs.requests.dto import LinkView
from portal.web.access import PUBLIC, get_endpoint_access
from portal.web.context import current_actor, get_signed_in_user, is_polling_request, reset_language
from portal.web.hooks import get_hooks

_COOKIE_KEY: Final = "signature_request"
"""The request whose link an ordinary session last opened. It selects a role and proves nothing."""


def load_link(token: str) -> LinkView:
    """Return what the link shows. Raises `NotFound`; invalid tokens count against a rate limit."""
    return resolve_link_token(current_actor(), links.open_link, token)


def is_holder(link: LinkView) -> bool:
    """Return True if the current user acts under this link's request, which is never so at Strict."""
    grant = current_actor().grant
    return grant is not None and grant.request_id == link.id


def has_own_seat(link: LinkView) -> bool:
    """Return True if the user is signed in for the link's member, and the link cannot be used with a code."""
    return link.needs_sign_in and not link.awaits_enrolment and current_actor().member_id == link.member_id


def get_sign_in_url(link: LinkView, token: str) -> str:
    """Return where to send a signer who cannot use a code: to enrolment or to the sign-in page."""
    if link.awaits_enrolment:
        return url_for("members.invitation", token=token, next=url_for("signoffs.link", token=token))
    return url_for("identity.sign_in", next=url_for("signoffs.link", token=token))


def sign_in_with_code(token: str, code: str) -> None:
    """Start a code session, after which `current_actor` is the signer.

    Raises `ValidationError` for a wrong code, `RateLimitExceeded`, `Forbidden` if a code is not accepted,
    and `NotFound` for an invalid link.
    """
    start_browser_session(codes.open_code_session(current_actor(), token=token, code=code))
    g.pop("_login_user", None)  # Reload the user with the request's role.
    g.pop("csrf_token", None)  # The anonymous session's token is no longer valid.
    reset_language()


def prove(permission: Permission, about: str) -> Actor:
    """Return the actor with the step-up proof of a recent sign-in, or without a proof if there is none."""
    act = current_actor()
    if not current_user.is_authenticated:
        return act
    token = get_signed_in_user().token
    return replace(act, proof=get_hooks().find_recent_step_up(token, permission, about, act))


def find_role_for_url(session: Session, act: Actor, user: identity.SessionView) -> grants.GrantedRole | None:
    """Return the role that a signature request gives *user* at the current URL, if any.

    A code session has the request that it was opened with. An ordinary session takes a request's role by
    opening its link, and returns to its own seat by opening a page outside the request's scope.
    """
    endpoint, arguments = request.endpoint or "", request.view_args or {}
    code_request_id = get_code_request_id(user.factors)
    request_id = code_request_id or cookie.get(_COOKIE_KEY)
    if code_request_id is None and endpoint.startswith(scope.LINK_ENDPOINT_PREFIX):
        request_id = links.find_request_id(session, arguments.get("token", ""))
    if request_id is None:
        return None
    role = grants.find_granted_role(session, act, request_id=request_id, user=user)
    if role is not None and scope.is_in_scope(session, role.grant, endpoint, arguments):
        if code_request_id is None and cookie.get(_COOKIE_KEY) != request_id:
            cookie[_COOKIE_KEY] = request_id
        return role
    is_own_page = endpoint == "desk.home" or get_endpoint_access(endpoint) not in {None, PUBLIC}
    if is_own_page and not is_polling_request():
        cookie.pop(_COOKIE_KEY, None)
    return None
