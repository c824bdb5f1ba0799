"""Authenticate the holder of a personal link, with an emailed code or an ordinary session."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from flask import g, render_template, request, url_for
from flask import session as cookie
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session
from werkzeug.exceptions import HTTPException

from portal import db
from portal.core.actor import Actor, RequestGrant, get_code_request_id, is_mailbox_session
from portal.core.digest import digest_of
from portal.core.errors import FieldError, Forbidden, NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.identity.sessions import SessionGrant, SessionView
from portal.identity.views.login import start_browser_session
from portal.identity.views.security import resolve_link_token
from portal.members.invitations.signers import is_supporter
from portal.members.member_merge import get_company_id
from portal.members.seats.service import seat_for_session
from portal.notifications.views import is_mail_paused
from portal.signoffs.forms.links import CodeForm
from portal.signoffs.requests import codes, companies, grants, links, mailbox, scope
from portal.signoffs.requests.dto import LinkView
from portal.signoffs.views import waiting_forms
from portal.signoffs.views.company_binding import SIGNER_PARAMETER, ask_which_company, find_named_company
from portal.signoffs.views.unsent_answers import UNSENT_ANSWERS_KEY
from portal.web import code_sessions
from portal.web.access import PUBLIC, get_endpoint_access
from portal.web.code_sessions import StoredSession
from portal.web.context import current_actor, get_signed_in_user, is_polling_request, reset_language
from portal.web.csrf import has_stale_token
from portal.web.form_errors import to_form_errors
from portal.web.forms import SEAT_FIELD
from portal.web.responses import flash_message

_COOKIE_KEY: Final = "signature_request"
"""The request that an ordinary or mailbox session last used. It selects a role and proves nothing."""
_OPENED_KEY: Final = "opened_requests"
"""The requests that an ordinary session has used, newest first, so that each tab can return to its own."""
_MAX_OPENED: Final = 10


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
    """Return where to send a signer who cannot use a code: enrolment, their provider or the sign-in page."""
    here = url_for("signoffs.link", token=token, passage=request.args.get("passage"))
    if link.awaits_enrolment:
        return url_for("members.invitation", token=token, next=here)
    if link.provider_id:
        return url_for("identity.oidc_start", provider_id=link.provider_id, next=here)
    user = get_signed_in_user()  # The sign-in page would send a user with several seats straight back.
    return url_for(
        "members.seats" if user.is_authenticated and user.seats > 1 else "identity.sign_in", next=here
    )


def sign_in_with_code(token: str, code: str, link: LinkView) -> None:
    """Start a code session, after which `current_actor` is the signer.

    Raises `ValidationError` for a wrong code, `RateLimitExceeded`, `Forbidden` if a code is not accepted,
    and `NotFound` for an invalid link.
    """
    grant = codes.open_code_session(
        current_actor(), token=token, code=code, browser_token=waiting_forms.get_browser_token(), link=link
    )
    _start_code_session(grant, token, link)


def has_recent_code(link: LinkView) -> bool:
    """Return True if this browser has just proved the link's address, so that it needs no code of its own."""
    if link.needs_sign_in or not code_sessions.has_used_code():
        return False
    tokens = code_sessions.list_tokens()
    return bool(db.read(codes.find_recent_code, current_actor(), request_id=link.id, session_tokens=tokens))


def _reuse_code(link: LinkView, token: str) -> bool:
    """Start a code session with the browser's recent code. Return False if the link needs its own."""
    if has_stale_token() or not has_recent_code(link):
        return False
    with suppress(Forbidden, NotFound):  # Asking for a code then reports the reason.
        grant = db.run(
            codes.reuse_code, current_actor(), token=token, session_tokens=code_sessions.list_tokens()
        )
        _start_code_session(grant, token, link)
        return True
    return False


def _start_code_session(grant: SessionGrant, token: str, link: LinkView) -> None:
    actor = current_actor()
    is_closed = link.round is not None and not link.round.accepts_answers(actor.at)
    stored, csrf_secret = code_sessions.list_stored(), cookie.get("csrf_token")
    others = [entry for entry in stored if entry.request_id != link.id][: code_sessions.MAX_CODE_SESSIONS - 1]
    waiting_forms.discard_forms(link.id)
    keys = UNSENT_ANSWERS_KEY, waiting_forms.WAITING_FORMS_KEY, waiting_forms.BROWSER_TOKEN_KEY
    kept = {key: cookie[key] for key in keys if cookie.get(key)}
    start_browser_session(grant, keep=others)
    cookie.update(kept)
    current = StoredSession(grant.token, token, link.id, link.member_id, link.campaign_id, link.letter_id)
    code_sessions.store([current, *others])
    if stored and csrf_secret:  # The browser's first code replaced it, and the other tabs' forms now use it.
        cookie["csrf_token"] = csrf_secret
    g.pop("_login_user", None)  # Reload the user with the request's role.
    g.pop("has_stale_token", None)  # The code has authenticated this request.
    reset_language()
    if is_closed and db.fetch(mailbox.has_waiting_letter, actor, link.id):
        flash_message(
            msg("Another letter is waiting for your answer. Open the link in our email about that letter.")
        )


def activate_stored_session() -> None:
    """Before the user is loaded, choose among several code sessions the one that this request is for."""
    if len(code_sessions.list_stored()) > 1 and (entry := find_stored_session()):
        code_sessions.activate(entry)


class _Candidate(NamedTuple):
    """A request in whose scope the URL is."""

    request_id: str
    company_id: str
    letter_id: str


def _choose_request(session: Session, candidates: Sequence[_Candidate], letter_id: str | None) -> str | None:
    """Return the id of the request that the page is for. *candidates* start with the one used last.

    A company that the URL is bound to excludes the others. Then the form's own request is preferred, then
    that of the company and the letter in the URL. If nothing tells companies apart, the user is asked.
    """
    named_id, seat_id = find_named_company(session), request.form.get(SEAT_FIELD)
    member_id = scope.find_member_and_letter(session, request.view_args or {})[0]
    member_id = member_id and get_company_id(session, member_id)
    allowed = [candidate for candidate in candidates if named_id in {None, candidate.company_id}]
    if not allowed:
        return None
    best = min(
        allowed, key=lambda c: (c.request_id != seat_id, c.company_id != member_id, c.letter_id != letter_id)
    )
    if best.request_id != seat_id and best.company_id != member_id:
        ask_which_company({candidate.company_id for candidate in allowed})
    return best.request_id


def find_stored_session() -> StoredSession | None:
    """Return the browser's code session, live or ended, that the page is for."""
    endpoint, arguments = request.endpoint or "", request.view_args or {}
    stored = {entry.request_id: entry for entry in code_sessions.list_stored()}

    def find(session: Session) -> StoredSession | None:
        candidates = []
        for entry in stored.values():
            is_supporting = is_supporter(session, entry.member_id)
            grant = RequestGrant(
                request_id=entry.request_id,
                round_id=None,
                campaign_id=entry.campaign_id,
                letter_id=entry.letter_id,
                for_supporter=is_supporting,
                has_left=links.has_left(session, entry.member_id),
            )
            if scope.is_in_scope(session, grant, endpoint, arguments):
                company_id = get_company_id(session, entry.member_id)
                candidates.append(_Candidate(entry.request_id, company_id, entry.letter_id))
        letter_id = scope.find_member_and_letter(session, arguments)[1]
        return stored.get(_choose_request(session, candidates, letter_id) or "")

    return db.fetch(find) if stored else None


def find_role_for_url(session: Session, actor: Actor, user: SessionView) -> grants.GrantedRole | None:
    """Return the role that a signature request gives *user* at the current URL, if any.

    A link's code session has the request that it was opened with, and a mailbox session any that fits the
    URL. An ordinary session takes a request's role by opening its link or choosing it in Your letters, and
    returns to its own seat by opening a page outside the request's scope.
    """
    endpoint, arguments = request.endpoint or "", request.view_args or {}
    code_request_id = get_code_request_id(user.factors)
    if is_mailbox_session(user.factors) or (code_request_id is None and SIGNER_PARAMETER in request.args):
        return _choose_role(session, actor, user)
    for request_id in [code_request_id] if code_request_id else _list_account_requests(session, user):
        role = grants.find_granted_role(
            session, actor, request_id=request_id, user=user, letter_id=_find_shown_letter(session)
        )
        if role is not None and scope.is_in_scope(session, role.grant, endpoint, arguments):
            _remember_request(user, request_id)
            return role
    is_own_page = endpoint == "home.index" or get_endpoint_access(endpoint) not in {None, PUBLIC}
    if is_own_page and _COOKIE_KEY in cookie and not is_polling_request():
        del cookie[_COOKIE_KEY]
    return None


def _list_account_requests(session: Session, user: SessionView) -> list[str]:
    """Return the ids of the requests that an ordinary session may use here in place of its seat."""
    arguments = request.view_args or {}
    if (request.endpoint or "").startswith(scope.LINK_ENDPOINT_PREFIX):
        linked_id = links.find_request_id(session, arguments.get("token", ""))
        return [linked_id] if linked_id else []
    last = [cookie[_COOKIE_KEY]] if _COOKIE_KEY in cookie else []
    opened = list(dict.fromkeys([*last, *cookie.get(_OPENED_KEY, ())]))
    if not opened:  # After signing in again, only a resubmitted form knows its request.
        key = _read_form_seat() if request.endpoint in scope.ALLOWED_ENDPOINTS else ""
        return [key] if key.isalnum() and key != user.seat_id else []
    seat, _count = seat_for_session(session, user.person_id, user.seat_id)
    if seat and seat.member_id is None and request.endpoint == "status.show":
        return []  # This is Status for staff, even after they have signed for a company.
    signed_for = scope.find_member_and_letter(session, arguments)[0] if "signoff_id" in arguments else None
    company_id = get_company_id(session, signed_for) if signed_for else find_named_company(session)
    own = [key for key in opened if key == _read_form_seat()]
    if company_id is None:
        return own or last
    if seat and seat.member_id == company_id:
        opened = last  # The seat serves the company, unless its request was in use.
    return [key for key in own or opened if companies.find_company_id(session, key) == company_id]


def _read_form_seat() -> str:
    """Return the seat or request that the form names. The page that refuses a body also loads the user."""
    with suppress(HTTPException):
        return request.form.get(SEAT_FIELD, "")
    return ""


def _remember_request(user: SessionView, request_id: str) -> None:
    is_ordinary = get_code_request_id(user.factors) is None
    if cookie.get(_COOKIE_KEY) == request_id or not (is_ordinary or is_mailbox_session(user.factors)):
        return
    cookie[_COOKIE_KEY] = request_id
    if is_ordinary:
        cookie[_OPENED_KEY] = list(dict.fromkeys([request_id, *cookie.get(_OPENED_KEY, ())]))[:_MAX_OPENED]


def _choose_role(session: Session, actor: Actor, user: SessionView) -> grants.GrantedRole | None:
    """Return the role, among those that need no link, that the page is for. The URL may name its request."""
    endpoint, arguments = request.endpoint or "", request.view_args or {}
    is_in_case = endpoint in scope.ALLOWED_ENDPOINTS or endpoint.startswith(scope.LINK_ENDPOINT_PREFIX)
    if not is_in_case or endpoint in scope.MAILBOX_ENDPOINTS:
        return None
    campaign_id, letter_id = scope.find_campaign_id(session, arguments), _find_shown_letter(session)
    roles = {
        role.grant.request_id: role
        for role in mailbox.find_roles(session, actor, user, campaign_id=campaign_id, letter_id=letter_id)
        if request.args.get(SIGNER_PARAMETER) in {None, role.grant.request_id}
        and scope.is_in_scope(session, role.grant, endpoint, arguments)
    }
    candidates = [_Candidate(key, role.member_id, role.grant.letter_id) for key, role in roles.items()]
    candidates.sort(key=lambda candidate: candidate.request_id != cookie.get(_COOKIE_KEY))
    request_id = _choose_request(session, candidates, letter_id)
    if request_id is None:
        return None
    _remember_request(user, request_id)
    return roles[request_id]


def require_code(opened: LinkView, token: str, form: CodeForm) -> ResponseReturnValue | None:
    """Start a code session with the browser's recent code and return None, or else email a code and ask.

    A form with a stale CSRF token must not act on a recent code, so it is offered to be sent again.
    """
    if _reuse_code(opened, token):
        return None
    if has_stale_token() and has_recent_code(opened):
        form.letter.data = opened.letter_id
        action = url_for(form.code_endpoint, token=token)
        return render_template("signoffs/sign_continue.html", link=opened, form=form, action=action)
    return send_code(opened, token, form)


def send_code(opened: LinkView, token: str, form: CodeForm, *, resent: bool = False) -> ResponseReturnValue:
    """Email a code, and return the page that asks for it."""
    problems: tuple[FieldError, ...] = ()
    try:
        db.run(codes.send_code, current_actor(), token=token, names_letter="next" not in form)
    except PortalError as error:
        problems = to_form_errors(error)
    return _render_code_page(opened, token, form, problems, resent=resent)


def enter_code(opened: LinkView, token: str, form: CodeForm) -> ResponseReturnValue | None:
    """Start a code session and return None or, if the code is rejected, return its page with the error."""
    if "email_code" not in request.form:  # The page that `require_code` shows has no such field.
        return require_code(opened, token, form)
    try:
        sign_in_with_code(token, form.email_code.data or "", opened)
    except PortalError as error:
        form.email_code.data = ""
        problems = tuple(FieldError("email_code", problem.message) for problem in to_form_errors(error))
        return _render_code_page(opened, token, form, problems)
    return None


def _render_code_page(
    link: LinkView, token: str, form: CodeForm, problems: tuple[FieldError, ...], *, resent: bool = False
) -> ResponseReturnValue:
    waiting_forms.get_browser_token()  # Set it now, so that both requests of a double click use the same one.
    form.letter.data = link.letter_id
    target = form.data.get("next") or form.data.get("passage") or ""
    key = _build_form_key(link, type(form), target)
    if not problems or waiting_forms.has_form(key):  # Only a code that was sent adds a file.
        waiting_forms.save_form(key, form)
    page = render_template(
        form.template,
        link=link,
        token=token,
        form=form,
        problems=problems,
        resent=resent,
        is_delayed=is_mail_paused(),
        at=current_actor().at,
    )
    return page, 422 if problems else 200


def restore_form[Form: CodeForm](link: LinkView, form_class: type[Form], target: str = "") -> Form | None:
    """Return the form for which this browser awaits the link's code. *target* is the path it leads to."""
    if link.needs_sign_in or is_holder(link):
        return None
    return waiting_forms.restore_form(_build_form_key(link, form_class, target), form_class)


def _build_form_key(link: LinkView, form_class: type[CodeForm], target: str) -> str:
    """Return the key of a waiting form. The target is hashed, because it can be of any length."""
    return f"{link.id}:{digest_of([link.letter_id, form_class.__name__, target])[-16:]}"
