"""Authenticate the holder of a personal link, with an emailed code or an ordinary session."""

from __future__ import annotations

from functools import partial
from typing import Final

from flask import g, render_template, request, url_for
from flask import session as cookie
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, RequestGrant, get_code_request_id, is_mailbox_session
from portal.core.errors import FieldError, PortalError
from portal.identity import service as identity
from portal.identity.views.login import start_browser_session
from portal.identity.views.security import resolve_link_token
from portal.members.invitations.signers import is_supporter
from portal.signoffs.forms.links import CodeForm
from portal.signoffs.requests import codes, grants, links, mailbox, scope
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.dto import LinkView
from portal.signoffs.views.unsent_answers import UNSENT_ANSWERS_KEY
from portal.web import code_sessions
from portal.web.access import PUBLIC, get_endpoint_access
from portal.web.code_sessions import StoredSession
from portal.web.context import current_actor, is_polling_request, reset_language
from portal.web.form_errors import to_form_errors
from portal.web.forms import SEAT_FIELD

_COOKIE_KEY: Final = "signature_request"
"""The request that an ordinary or mailbox session last used. It selects a role and proves nothing."""
_SIGNER_PARAMETER: Final = "signer"
"""The query parameter with which Your letters selects a request. It proves nothing either."""


def load_link(token: str) -> LinkView:
    """Return what the link shows. Raises `NotFound`; invalid tokens count against a rate limit."""
    open_link = partial(links.open_link, letter_id=db.fetch(_find_shown_letter))
    return resolve_link_token(current_actor(), open_link, token)


def _find_shown_letter(session: Session) -> str | None:
    """Return the id of the letter that the URL names or, under a link, that the submitted page showed."""
    arguments = request.view_args or {}
    if "token" in arguments:
        return request.form.get("letter") or None
    return scope.find_member_and_letter(session, arguments)[1]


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


def sign_in_with_code(token: str, code: str, link: LinkView | None = None) -> None:
    """Start a code session, after which `current_actor` is the signer. Pass the *link* if it is loaded.

    Raises `ValidationError` for a wrong code, `RateLimitExceeded`, `Forbidden` if a code is not accepted,
    and `NotFound` for an invalid link.
    """
    act = current_actor()
    grant = codes.open_code_session(act, token=token, code=code)
    link = link or db.read(links.open_link, act, token=token)
    stored, csrf_secret = code_sessions.list_stored(), cookie.get("csrf_token")
    others = [entry for entry in stored if entry.request_id != link.id][: code_sessions.MAX_CODE_SESSIONS - 1]
    unsent = cookie.get(UNSENT_ANSWERS_KEY)
    start_browser_session(grant, keep=others)
    if unsent:
        cookie[UNSENT_ANSWERS_KEY] = unsent
    current = StoredSession(grant.token, token, link.id, link.member_id, link.campaign_id, link.letter_id)
    code_sessions.store([current, *others])
    if stored and csrf_secret:  # The browser's first code replaced it, and the other tabs' forms now use it.
        cookie["csrf_token"] = csrf_secret
    g.pop("_login_user", None)  # Reload the user with the request's role.
    g.pop("has_stale_token", None)  # The code has authenticated this request.
    reset_language()


def activate_stored_session() -> None:
    """Before the user is loaded, choose among several code sessions the one that this request is for."""
    if len(code_sessions.list_stored()) > 1 and (entry := find_stored_session()):
        code_sessions.activate(entry)


def find_stored_session() -> StoredSession | None:
    """Return the browser's code session, live or ended, in whose scope the URL is.

    One person may sign for two companies. The form's own session is preferred, then that of the company and
    the letter in the URL, then the one that was used last.
    """
    endpoint, arguments = request.endpoint or "", request.view_args or {}

    def find(session: Session) -> StoredSession | None:
        member_id, letter_id = scope.find_member_and_letter(session, arguments)
        seat_id = request.form.get(SEAT_FIELD)
        stored.sort(
            key=lambda e: (e.request_id != seat_id, e.member_id != member_id, e.letter_id != letter_id)
        )
        for entry in stored:
            is_supporting = is_supporter(session, entry.member_id)
            grant = RequestGrant(
                entry.request_id, None, entry.campaign_id, entry.letter_id, for_supporter=is_supporting
            )
            if scope.is_in_scope(session, grant, endpoint, arguments):
                return entry
        return None

    stored = code_sessions.list_stored()
    return db.fetch(find) if stored else None


def find_role_for_url(session: Session, act: Actor, user: identity.SessionView) -> grants.GrantedRole | None:
    """Return the role that a signature request gives *user* at the current URL, if any.

    A link's code session has the request that it was opened with, and a mailbox session any that fits the
    URL. An ordinary session takes a request's role by opening its link or choosing it in Your letters, and
    returns to its own seat by opening a page outside the request's scope.
    """
    endpoint, arguments = request.endpoint or "", request.view_args or {}
    code_request_id = get_code_request_id(user.factors)
    if is_mailbox_session(user.factors) or (code_request_id is None and _SIGNER_PARAMETER in request.args):
        return _choose_role(session, act, user)
    request_id = code_request_id or cookie.get(_COOKIE_KEY)
    if code_request_id is None and endpoint.startswith(scope.LINK_ENDPOINT_PREFIX):
        request_id = links.find_request_id(session, arguments.get("token", ""))
    if request_id is None:
        return None
    role = grants.find_granted_role(
        session, act, request_id=request_id, user=user, letter_id=_find_shown_letter(session)
    )
    if role is not None and scope.is_in_scope(session, role.grant, endpoint, arguments):
        if code_request_id is None and cookie.get(_COOKIE_KEY) != request_id:
            cookie[_COOKIE_KEY] = request_id
        return role
    is_own_page = endpoint == "desk.home" or get_endpoint_access(endpoint) not in {None, PUBLIC}
    if is_own_page and not is_polling_request():
        cookie.pop(_COOKIE_KEY, None)
    return None


def _choose_role(session: Session, act: Actor, user: identity.SessionView) -> grants.GrantedRole | None:
    """Return the role, among those that need no link, in whose scope the URL is.

    One person may sign for two companies. A request named in the URL excludes the others. Otherwise the
    form's own is preferred, then that of the company and the letter in the URL, then the one used last.
    """
    endpoint, arguments = request.endpoint or "", request.view_args or {}
    is_in_case = endpoint in scope.ALLOWED_ENDPOINTS or endpoint.startswith(scope.LINK_ENDPOINT_PREFIX)
    if not is_in_case or endpoint in scope.MAILBOX_ENDPOINTS:
        return None
    member_id, letter_id = scope.find_member_and_letter(session, arguments)[0], _find_shown_letter(session)
    campaign_id = scope.find_campaign_id(session, arguments)
    roles = mailbox.find_roles(session, act, user, campaign_id=campaign_id, letter_id=letter_id)
    roles.sort(
        key=lambda role: (
            role.grant.request_id != request.form.get(SEAT_FIELD),
            role.member_id != member_id,
            role.grant.letter_id != letter_id,
            role.grant.request_id != cookie.get(_COOKIE_KEY),
        )
    )
    for role in roles:
        is_wanted = request.args.get(_SIGNER_PARAMETER) in {None, role.grant.request_id}
        if is_wanted and scope.is_in_scope(session, role.grant, endpoint, arguments):
            if cookie.get(_COOKIE_KEY) != role.grant.request_id:
                cookie[_COOKIE_KEY] = role.grant.request_id
            return role
    return None


def send_code(opened: LinkView, token: str, form: CodeForm, *, resent: bool = False) -> ResponseReturnValue:
    """Email a code, and return the page that asks for it."""
    problems: tuple[FieldError, ...] = ()
    try:
        db.run(requests.send_code, current_actor(), token=token)
    except PortalError as error:
        problems = to_form_errors(error)
    return _render_code_page(opened, token, form, problems, resent=resent)


def enter_code(opened: LinkView, token: str, form: CodeForm) -> ResponseReturnValue | None:
    """Start a code session and return None or, if the code is rejected, return its page with the error."""
    try:
        sign_in_with_code(token, form.email_code.data or "", opened)
    except PortalError as error:
        form.email_code.data = ""
        problems = tuple(FieldError("email_code", problem.sentence) for problem in to_form_errors(error))
        return _render_code_page(opened, token, form, problems)
    return None


def _render_code_page(
    link: LinkView, token: str, form: CodeForm, problems: tuple[FieldError, ...], *, resent: bool = False
) -> ResponseReturnValue:
    form.letter.data = link.letter_id
    page = render_template(form.template, link=link, token=token, form=form, problems=problems, resent=resent)
    return page, 422 if problems else 200
