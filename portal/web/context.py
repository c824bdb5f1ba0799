"""The signed-in user, the actor and the language of the current request."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import cast

from flask import g, has_app_context, request
from flask_babel import force_locale, get_locale, refresh
from flask_login import UserMixin, current_user, login_user

from portal.core.actor import SECOND_FACTORS, Actor, Factor
from portal.core.errors import PortalError
from portal.core.i18n.messages import SOURCE, msg
from portal.core.ids import new_id
from portal.core.permissions import STRONG_ROLES, Role

SAFE_METHODS = frozenset({"GET", "HEAD", "OPTIONS"})
ID_IN_ENVIRON = "rensho.request_id"


class SignInNeeded(PortalError):
    """A form was sent by somebody who is no longer signed in; answered with a page that keeps the input."""

    status = 401
    code = "sign-in-needed"

    def __init__(self) -> None:
        super().__init__(msg("You are not signed in any more. Nothing was done, and nothing is lost."))


class SecondFactorNeeded(PortalError):
    """A form was sent in a session that was begun with one factor, where two are needed."""

    status = 403
    code = "second-factor-needed"

    def __init__(self) -> None:
        super().__init__(msg("A second factor is needed for this. Nothing was done, and nothing is lost."))


@dataclass
class SignedIn(UserMixin):  # type: ignore[misc]  # flask-login ships no types
    """The person behind the request, as loaded from the session table once a request."""

    token: str
    session_id: str
    person_id: str
    person_name: str
    email: str
    language: str
    seat_id: str | None
    member_id: str | None
    member_names: Mapping[str, str] | None
    roles: frozenset[Role]
    factors: tuple[Factor, ...]
    authority: str
    seats: int
    two_factors_for_all: bool = False
    calendar: str | None = None
    timezone: str | None = None
    appearance: str | None = None

    @property
    def is_strong(self) -> bool:
        """Whether this sign-in was one with two factors."""
        return any(factor.kind in SECOND_FACTORS for factor in self.factors)

    @property
    def lacks_factor(self) -> bool:
        """Whether the seat's roles, or the association, ask for a second factor that this sign-in lacks."""
        wanted = bool(self.roles & STRONG_ROLES) or (self.two_factors_for_all and self.seat_id is not None)
        return wanted and not self.is_strong

    def get_id(self) -> str:
        """Flask-Login keeps this in the cookie: our session's token, so that a session can be revoked."""
        return self.token


def is_by_itself() -> bool:
    """Whether the page fetches a part of itself, as it does while it is open: no sign of a person.

    A program may leave the header out or put it in: it can make its own session end earlier, and no later.
    """
    return request.headers.get("Rensho-Look") == "live"


def signed_in() -> SignedIn:
    """The signed-in person; only on routes that are not public."""
    # Itself, not a proxy, of which each look asks the request anew.
    return cast("SignedIn", current_user._get_current_object())  # noqa: SLF001 - werkzeug's documented way


def language() -> str:
    """The language this page is shown in, as a BCP 47 tag."""
    if not has_app_context():
        return SOURCE
    known: dict[str, str] = g.__dict__  # asked some hundred times for a page
    if "language" not in known:
        known["language"] = str(get_locale() or SOURCE).replace("_", "-")
    return known["language"]


def forget_language() -> None:
    """The reader is another from here on: language and dates are chosen anew."""
    refresh()
    g.pop("language", None)
    g.pop("date_style", None)


@contextmanager
def speaking(tag: str) -> Iterator[None]:
    """Within, the page's language is this one, whoever asks."""
    before, g.language = language(), tag
    try:
        with force_locale(tag.replace("-", "_")):
            yield
    finally:
        g.language = before


def current_actor() -> Actor:
    """The act of this request: who, for whom, when, from where. For strangers one without any role."""
    who = signed_in() if current_user.is_authenticated else None
    return Actor(
        at=datetime.now(UTC),
        person_id=who.person_id if who else None,
        person_name=who.person_name if who else "",
        member_id=who.member_id if who else None,
        # On public pages too, nobody is more than a stranger before the second factor is given.
        roles=who.roles if who and not who.lacks_factor else frozenset(),
        language=language(),
        address=request.remote_addr,
        user_agent=(request.user_agent.string or "")[:300] or None,
        request_id=request_id(),
        authority=who.authority if who else "",
        factors=who.factors if who else (),
    )


def request_id() -> str:
    """The id of this request, the same in every log line, job and mail that it causes."""
    if "request_id" not in g:
        g.request_id = request.environ.get(ID_IN_ENVIRON) or new_id()
    return cast("str", g.request_id)


def keep_token(token: str) -> None:
    """Let this browser go on with another token of its session."""
    # Not the proxy itself: Flask-Login would then ask it for itself without end.
    who = signed_in()
    who.token = token
    login_user(who)
