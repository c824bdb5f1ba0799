"""From a request to an act: who is signed in, what a route demands, forms that lose nothing."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TypeVar, cast
from urllib.parse import urlsplit

from flask import Blueprint, abort, current_app, redirect, request, session, url_for
from flask.typing import ResponseReturnValue
from flask_login import current_user
from werkzeug.exceptions import BadRequest

from portal.config import Settings
from portal.core.errors import Forbidden, NotFound, PortalError, StaleDataError
from portal.core.i18n.messages import LazyMessage, msg, text_in
from portal.core.permissions import OWN, POLICY, Permission
from portal.web.context import (
    SAFE_METHODS,
    SecondFactorNeeded,
    SignInNeeded,
    current_actor,
    language,
    signed_in,
)
from portal.web.forms import (
    SEAT_FIELD,
)
from portal.web.hooks import get_hooks

View = TypeVar("View", bound=Callable[..., ResponseReturnValue])
PUBLIC = "public"
PROBES = frozenset({"healthz", "readyz", "metrics"})
"""Asked by machines beside the portal, each node by its own address and not by the portal's name."""


def route(
    bp: Blueprint, rule: str, permission: Permission, methods: Sequence[str] = ("GET",)
) -> Callable[[View], View]:
    """A page or act that needs a seat with *permission* (DESIGN §6.4); `check_access` enforces it."""
    return _declared(bp, rule, permission, methods)


def public(
    bp: Blueprint, rule: str, methods: Sequence[str] = ("GET",), *, most_bytes: int | None = None
) -> Callable[[View], View]:
    """A page for anyone, signed in or not; *most_bytes* may be sent to it, if less than to others."""
    return _declared(bp, rule, PUBLIC, methods, most_bytes)


def _declared(
    bp: Blueprint,
    rule: str,
    access: Permission | str,
    methods: Sequence[str],
    most_bytes: int | None = None,
) -> Callable[[View], View]:
    def register(view: View) -> View:
        view.access = access  # type: ignore[attr-defined]  # read by check_access and by the tests of the whole
        view.most_bytes = most_bytes  # type: ignore[attr-defined]  # read by refuse_nonsense, before the body
        bp.add_url_rule(rule, endpoint=view.__name__.rstrip("_"), view_func=view, methods=list(methods))
        return view

    return register


def access_of(endpoint: str) -> Permission | str | None:
    """What the endpoint declares: a permission, ``public``, or None where nothing is declared."""
    if endpoint == "static":
        return PUBLIC
    view = current_app.view_functions.get(endpoint)
    return cast("Permission | str | None", getattr(view, "access", None))


def check_access() -> ResponseReturnValue | None:
    """Before every request: the route's declaration is kept; an undeclared route is closed."""
    if request.endpoint is None:
        return None  # 404 or 405, answered by Flask
    access = access_of(request.endpoint)
    if access == PUBLIC:
        return None
    if access is None:
        abort(500)
    if not current_user.is_authenticated:
        if _is_superseded():
            return _meanwhile()
        if request.method not in SAFE_METHODS:
            raise SignInNeeded
        return redirect(url_for("identity.sign_in", next=request.full_path.rstrip("?")), 303)
    return None if access in OWN else _check_seat(Permission(access))


def _check_seat(permission: Permission) -> ResponseReturnValue | None:
    """A seat is chosen, two factors were given where it needs them, and its roles allow it."""
    _same_seat()
    if signed_in().seat_id is None:
        return redirect(url_for("members.seats", next=request.full_path.rstrip("?")), 303)
    if signed_in().lacks_factor:
        if request.method not in SAFE_METHODS:
            raise SecondFactorNeeded
        return redirect(url_for("identity.second_factor", next=request.full_path.rstrip("?")), 303)
    if not POLICY[permission].roles & signed_in().roles:
        raise _refusal()
    return None


def _is_superseded() -> bool:
    """Whether the request came with a token that another tab of the browser has just replaced."""
    token = session.get("_user_id")
    return token is not None and get_hooks().get_token_state(token) == "superseded"


def _meanwhile() -> ResponseReturnValue:
    """The answer to a request that was under way while the session got another token.

    It shows and does nothing: a copied cookie may be what asks. But it does not throw the browser out
    either, in which the newer token is by now. A part that fetches itself stays as it is; a page is loaded
    by way of the sign-in page, which leads on who is signed in. Raises `StaleDataError` for a form.
    """
    if request.method not in SAFE_METHODS:
        raise StaleDataError(
            msg("Another page of this browser was at work at this moment. Send it once more.")
        )
    if request.headers.get("HX-Request"):
        return "", 204
    return redirect(url_for("identity.sign_in", next=request.full_path.rstrip("?")), 303)


def _refusal() -> PortalError:
    """For who lacks the role: that they may not; of a thing that is not theirs to see, that there is none."""
    act = current_actor()
    return Forbidden() if act.is_staff or get_hooks().can_see(act, request.view_args or {}) else NotFound()


def _same_seat() -> None:
    """A form is sent for whom its page was opened for, and for nobody else.

    All tabs of a browser share one session, and with it one seat: without this, choosing another seat in
    one tab would let the form of another tab act for the other company. Raises `StaleDataError`.
    """
    if request.method in SAFE_METHODS:
        return
    who, shown = signed_in(), request.form.get(SEAT_FIELD)
    if who.seat_id is None:
        raise StaleDataError(
            msg("Choose first for whom you act; the seat you acted from has ended, or none is chosen yet.")
        )
    if shown is not None and shown != who.seat_id:
        now, then = seat_words(who.member_names, who.seat_id), _words_of(shown)
        raise StaleDataError(
            msg(
                "You now act for %(now)s in this browser; this page was opened for %(then)s. "
                "Nothing was done. Choose for whom you want to act, then load the page again.",
                now=now,
                then=then,
            )
        )


def seat_words(names: Mapping[str, str] | None, seat_id: str | None) -> LazyMessage | str:
    """For whom a seat acts, as a part of a sentence."""
    if seat_id is None:
        return msg("nobody")
    if not names:
        return msg("the association")
    return str(text_in(names, language()))


def _words_of(seat_id: str) -> LazyMessage | str:
    """For whom the seat shown on the page acts; only of the person's own seats, live or ended."""
    own, names = get_hooks().find_seat_names(seat_id, signed_in().person_id) if seat_id else (False, None)
    return seat_words(names, seat_id) if own else msg("somebody else")


def read_head_as_get() -> None:
    """Before everything else: a HEAD is handled as its GET, so that no view has to know of it.

    The server still sends no body: it looks at the request as it came.
    """
    if request.method == "HEAD":
        request.method = "GET"


def refuse_nonsense() -> None:
    """Before everything else: what no page of ours sends is refused before anything reads it.

    Another host name than the portal's own; more bytes than the route takes; NUL, which no database
    keeps; whole numbers in an address that no database counts to.
    """
    settings: Settings = current_app.extensions["rensho-settings"]
    if request.endpoint not in PROBES and _host() not in settings.hosts:
        raise PortalError(msg("This portal is reached at %(address)s only.", address=settings.base_url))
    if any(isinstance(value, int) and abs(value) >> 63 for value in (request.view_args or {}).values()):
        raise NotFound
    view = current_app.view_functions.get(request.endpoint or "")
    if (most := getattr(view, "most_bytes", None)) is not None:
        request.max_content_length = most
    texts = [request.path, *request.args, *(text for many in request.args.listvalues() for text in many)]
    if request.method not in SAFE_METHODS and not any("\x00" in text for text in texts):
        texts += [*request.form, *(text for many in request.form.listvalues() for text in many)]
    if any("\x00" in text for text in texts):
        raise BadRequest


def _host() -> str:
    """The name in the request's Host header, without port, in small letters; empty if it is none."""
    try:
        return urlsplit(f"//{request.host}").hostname or ""
    except ValueError:
        return ""
