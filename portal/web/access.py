"""From a request to an act: who is signed in, what a route demands, forms that lose nothing."""

from __future__ import annotations

import gettext
import re
import unicodedata
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import cache
from typing import Any, Self, TypeVar, cast
from urllib.parse import urlsplit

from flask import Blueprint, abort, current_app, g, has_app_context, redirect, request, session, url_for
from flask.typing import ResponseReturnValue
from flask_babel import force_locale, get_locale, refresh
from flask_babel import lazy_gettext as _l
from flask_login import UserMixin, current_user, login_user
from flask_wtf import FlaskForm
from markupsafe import Markup
from werkzeug.datastructures import CombinedMultiDict, FileStorage, MultiDict
from werkzeug.exceptions import BadRequest
from wtforms import Field, FileField, HiddenField, MultipleFileField, PasswordField, StringField
from wtforms.csrf.core import CSRFTokenField
from wtforms.i18n import messages_path
from wtforms.validators import ValidationError
from wtforms.widgets import HiddenInput

from portal.config import Settings
from portal.core.actor import (
    OWN,
    POLICY,
    SECOND_FACTORS,
    STRONG_ROLES,
    Act,
    Factor,
    FactorKind,
    Permission,
    Proof,
    Role,
    about_of,
    about_typed,
    new_id,
)
from portal.core.errors import Forbidden, NotFound, Refused, Stale
from portal.core.i18n.messages import SOURCE, Sentence, say, text_in

View = TypeVar("View", bound=Callable[..., ResponseReturnValue])
PUBLIC = "public"
ID_IN_ENVIRON = "rensho.request_id"
PROBES = frozenset({"healthz", "readyz", "metrics"})
"""Asked by machines beside the portal, each node by its own address and not by the portal's name."""
SEAT_FIELD = "acting_seat"
"""The hidden field of every form that says from which seat its page was opened."""
_READS = frozenset({"GET", "HEAD", "OPTIONS"})


class SignInNeeded(Refused):
    """A form was sent by somebody who is no longer signed in; answered with a page that keeps the input."""

    status = 401
    code = "sign-in-needed"

    def __init__(self) -> None:
        super().__init__(say("You are not signed in any more. Nothing was done, and nothing is lost."))


class SecondFactorNeeded(Refused):
    """A form was sent in a session that was begun with one factor, where two are needed."""

    status = 403
    code = "second-factor-needed"

    def __init__(self) -> None:
        super().__init__(say("A second factor is needed for this. Nothing was done, and nothing is lost."))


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


# --- routes ---------------------------------------------------------------------------------------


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
        if request.method not in _READS:
            raise SignInNeeded
        return redirect(url_for("identity.sign_in", next=request.full_path.rstrip("?")), 303)
    return None if access in OWN else _check_seat(Permission(access))


def _check_seat(permission: Permission) -> ResponseReturnValue | None:
    """A seat is chosen, two factors were given where it needs them, and its roles allow it."""
    _same_seat()
    if signed_in().seat_id is None:
        return redirect(url_for("members.seats", next=request.full_path.rstrip("?")), 303)
    if signed_in().lacks_factor:
        if request.method not in _READS:
            raise SecondFactorNeeded
        return redirect(url_for("identity.second_factor", next=request.full_path.rstrip("?")), 303)
    if not POLICY[permission].roles & signed_in().roles:
        raise _refusal()
    return None


def is_by_itself() -> bool:
    """Whether the page fetches a part of itself, as it does while it is open: no sign of a person.

    A program may leave the header out or put it in: it can make its own session end earlier, and no later.
    """
    return request.headers.get("Rensho-Look") == "live"


def _is_superseded() -> bool:
    """Whether the request came with a token that another tab of the browser has just replaced."""
    token = session.get("_user_id")
    return token is not None and current_app.extensions["rensho-token-state"](token) == "superseded"


def _meanwhile() -> ResponseReturnValue:
    """The answer to a request that was under way while the session got another token.

    It shows and does nothing: a copied cookie may be what asks. But it does not throw the browser out
    either, in which the newer token is by now. A part that fetches itself stays as it is; a page is loaded
    by way of the sign-in page, which leads on who is signed in. Raises `Stale` for a form.
    """
    if request.method not in _READS:
        raise Stale(say("Another page of this browser was at work at this moment. Send it once more."))
    if request.headers.get("HX-Request"):
        return "", 204
    return redirect(url_for("identity.sign_in", next=request.full_path.rstrip("?")), 303)


def _refusal() -> Refused:
    """For who lacks the role: that they may not; of a thing that is not theirs to see, that there is none."""
    act = current_act()
    sees: Callable[[Act, Mapping[str, Any]], bool] = current_app.extensions["rensho-sees"]
    return Forbidden() if act.is_staff or sees(act, request.view_args or {}) else NotFound()


def _same_seat() -> None:
    """A form is sent for whom its page was opened for, and for nobody else.

    All tabs of a browser share one session, and with it one seat: without this, choosing another seat in
    one tab would let the form of another tab act for the other company. Raises `Stale`.
    """
    if request.method in _READS:
        return
    who, shown = signed_in(), request.form.get(SEAT_FIELD)
    if who.seat_id is None:
        raise Stale(
            say("Choose first for whom you act; the seat you acted from has ended, or none is chosen yet.")
        )
    if shown is not None and shown != who.seat_id:
        now, then = seat_words(who.member_names, who.seat_id), _words_of(shown)
        raise Stale(
            say(
                "You now act for %(now)s in this browser; this page was opened for %(then)s. "
                "Nothing was done. Choose for whom you want to act, then load the page again.",
                now=now,
                then=then,
            )
        )


def seat_words(names: Mapping[str, str] | None, seat_id: str | None) -> Sentence | str:
    """For whom a seat acts, as a part of a sentence."""
    if seat_id is None:
        return say("nobody")
    if not names:
        return say("the association")
    return str(text_in(names, language()))


def _words_of(seat_id: str) -> Sentence | str:
    """For whom the seat shown on the page acts; only of the person's own seats, live or ended."""
    find: Callable[[str, str], tuple[bool, Mapping[str, str] | None]] | None
    find = current_app.extensions.get("rensho-seat-names")
    own, names = find(seat_id, signed_in().person_id) if find and seat_id else (False, None)
    return seat_words(names, seat_id) if own else say("somebody else")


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
        raise Refused(say("This portal is reached at %(address)s only.", address=settings.base_url))
    if any(isinstance(value, int) and abs(value) >> 63 for value in (request.view_args or {}).values()):
        raise NotFound
    view = current_app.view_functions.get(request.endpoint or "")
    if (most := getattr(view, "most_bytes", None)) is not None:
        request.max_content_length = most
    texts = [request.path, *request.args, *(text for many in request.args.listvalues() for text in many)]
    if request.method not in _READS and not any("\x00" in text for text in texts):
        texts += [*request.form, *(text for many in request.form.listvalues() for text in many)]
    if any("\x00" in text for text in texts):
        raise BadRequest


def _host() -> str:
    """The name in the request's Host header, without port, in small letters; empty if it is none."""
    try:
        return urlsplit(f"//{request.host}").hostname or ""
    except ValueError:
        return ""


def whole_number(name: str, default: int, most: int = 99_999_999) -> int:
    """The number *name* of the page's query: 1 … *most*; *default* for anything else."""
    text = request.args.get(name, "")
    number = int(text) if text.isascii() and text.isdigit() and len(text) < 20 else 0
    return number if 1 <= number <= most else default


def name_sent(upload: FileStorage | None) -> str:
    """What a file that was sent is called, in at most 200 characters; empty where none was sent.

    Without what cannot be seen: a line break, which RFC 8187 lets into a name, cannot stand in the header
    with which the file is given out again.
    """
    name = upload.filename or "" if upload is not None else ""
    return "".join(one for one in name if one.isprintable())[-200:]


def signed_in() -> SignedIn:
    """The signed-in person; only on routes that are not public."""
    # Itself, not a proxy, of which each look asks the request anew.
    return cast("SignedIn", current_user._get_current_object())  # noqa: SLF001 - werkzeug's documented way


def local_path(target: str | None) -> str | None:
    """*target* if it is a path of this portal, never one that a browser reads as another host; else None."""
    if not target or not target.startswith("/") or target.startswith(("//", "/\\")):
        return None
    return None if any(unicodedata.category(c) == "Cc" or c == "\\" for c in target) else target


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


def current_act() -> Act:
    """The act of this request: who, for whom, when, from where. For strangers one without any role."""
    who = signed_in() if current_user.is_authenticated else None
    return Act(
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


# --- forms ----------------------------------------------------------------------------------------


_CONTROL = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]")
"""Unicode's category Cc, without tabulator and line ends."""


def _no_control_characters(value: Any) -> Any:
    """PostgreSQL cannot store NUL, and no name holds control characters: they stop at the door."""
    return _CONTROL.sub("", value) if isinstance(value, str) else value


def seat_field() -> Markup:
    """The hidden field with the seat that the page is shown for; nothing for who acts from none."""
    if not current_user.is_authenticated or signed_in().seat_id is None:
        return Markup("")
    return Markup('<input type="hidden" name="{}" value="{}">').format(SEAT_FIELD, signed_in().seat_id)


class _TokenAndSeat(HiddenInput):  # type: ignore[misc]  # wtforms ships no types
    """The CSRF token with the seat beside it, so that no form can have the one without the other."""

    def __call__(self, field: Field, **kwargs: Any) -> Markup:
        token: Markup = super().__call__(field, **kwargs)
        return token + seat_field()


def a_year_in_reach(_form: Any, field: Field) -> None:
    """A validator: the date lies in the years 1990 to 2100; what lies elsewhere is a slip of the keys."""
    if field.data is not None and not 1990 <= field.data.year <= 2100:
        raise ValidationError(_l("Give a date between the years 1990 and 2100."))


@cache
def _words_of_forms(tag: str) -> gettext.NullTranslations:
    return gettext.translation("wtforms", messages_path(), [tag.replace("-", "_")], fallback=True)


class Form(FlaskForm):  # type: ignore[misc]  # flask-wtf ships no types
    """Every form: CSRF token, the seat it was opened for, and text without control characters."""

    class Meta(FlaskForm.Meta):  # type: ignore[misc]
        def get_translations(self, _form: Any) -> Any:
            """WTForms' own words; Flask-WTF would read their file anew for every request."""
            return _words_of_forms(language())

        def wrap_formdata(self, form: Any, formdata: Any) -> Any:
            """What the request sent as a form; a file for a field that takes files, and for no other.

            Flask-WTF takes JSON too, and hands every field whatever came under its name.
            """
            if formdata is None or hasattr(formdata, "getlist"):
                return super().wrap_formdata(form, formdata)
            if request.method in _READS:
                return None
            takes = {field.name for field in form if isinstance(field, FileField | MultipleFileField)}
            files = [(name, one) for name, one in request.files.items(multi=True) if name in takes]
            return CombinedMultiDict((MultiDict(files), request.form)) if files else request.form or None

        def bind_field(self, form: Any, unbound: Any, options: dict[str, Any]) -> Field:
            if issubclass(unbound.field_class, CSRFTokenField):
                return unbound.bind(form=form, **{**options, "widget": _TokenAndSeat()})
            filters = unbound.kwargs.get("filters", [])
            filters = (
                [*filters, _no_control_characters] if unbound.field_class is not PasswordField else filters
            )
            return unbound.bind(form=form, **{**options, **({"filters": filters} if filters else {})})

    def __init__(self, *args: Any, **kw: Any) -> None:
        super().__init__(*args, **kw)
        g.setdefault("forms", []).append(self)


def field_named(name: str) -> Field | None:
    """The field of the first form that was made for this request and has one of that *name*."""
    return next((field for form in g.get("forms", ()) for field in form if field.name == name), None)


class ProofForm(Form):
    """A form for an act that binds: it asks for a proof of identity for this act, on this thing.

    It asks in the form itself, so that what was filled in is not lost on a detour. Whoever makes the form
    says by `binds` what the act is about, in the parts that its use case hands to `about_of`.
    """

    password = PasswordField(_l("Your password"), render_kw={"autocomplete": "current-password"})
    code = StringField(
        _l("Code from your authenticator app"),
        render_kw={"autocomplete": "one-time-code", "inputmode": "numeric"},
    )
    passkey = HiddenField()

    permission: Permission
    parts: tuple[str | None, ...] = ()
    typed: tuple[str, ...] = ()
    """Names of the fields of this form that the act is about too, as `about_typed` takes them."""

    def binds(self, *parts: str | None) -> Self:
        """Say what the act is about; the form itself."""
        self.parts = parts
        return self

    @property
    def settled(self) -> str:
        """The digest of what stands fast while the form is filled in."""
        return about_of(*self.parts)

    @property
    def about(self) -> str:
        """The digest that the proof is bound to."""
        if not self.typed:
            return self.settled
        return about_typed(self.settled, *(_values(self[name].data) for name in self.typed))

    @property
    def asks_proof(self) -> bool:
        """Whether a proof for just this has still to be given."""
        return self._standing(current_act()) is None

    @property
    def ways(self) -> frozenset[FactorKind]:
        """With which factors the signed-in person can prove it."""
        find: Callable[[str, Permission, Act], frozenset[FactorKind]]
        find = current_app.extensions["rensho-ways"]
        return find(signed_in().token, self.permission, current_act())

    @property
    def leads_to_a_factor(self) -> bool:
        """Whether the person has nothing to prove an act with, and is led to set a factor up for it."""
        return self.permission is not Permission.factor_change and not self.ways

    @property
    def sign_in_again(self) -> str | None:
        """Where somebody signs in anew who came by a company's account; None for everybody else."""
        for factor in signed_in().factors:
            if factor.kind is FactorKind.oidc:
                return url_for("identity.oidc_again", provider_id=factor.detail["provider"])
        return None

    def _standing(self, act: Act) -> Proof | None:
        find: Callable[[str, Permission, str, Act], Proof | None]
        find = current_app.extensions["rensho-standing-proof"]
        return find(signed_in().token, self.permission, self.about, act)

    def prove(self) -> Act:
        """The act with its proof: the one given with the form, or before; `Invalid` if it is wrong.

        Who has nothing to prove it with sets a factor up first (`SecondFactorNeeded`), whose page keeps all.
        With a proof the session gets another token, and this browser its new cookie. Without one the act
        goes as it is, and the use case refuses it.
        """
        act = current_act()
        given = {"password": self.password.data or "", "code": self.code.data or "",
                 "passkey": self.passkey.data or ""}  # fmt: skip
        if not any(given.values()):
            standing = self._standing(act)
            if standing is None and self.leads_to_a_factor:
                raise SecondFactorNeeded
            return replace(act, proof=standing)
        prover: Callable[[str, Permission, str, Mapping[str, str], Act], tuple[Proof, str]]
        prover = current_app.extensions["rensho-prove"]
        proof, token = prover(signed_in().token, self.permission, self.about, given, act)
        keep_token(token)
        return replace(act, proof=proof, at=max(act.at, proof.at))


def _values(data: Any) -> list[str]:
    """What a field holds, as its values: those of checkboxes, or the one that was typed."""
    return [str(one) for one in data] if isinstance(data, list | tuple) else [str(data or "")]


def keep_token(token: str) -> None:
    """Let this browser go on with another token of its session."""
    # Not the proxy itself: Flask-Login would then ask it for itself without end.
    who = signed_in()
    who.token = token
    login_user(who)
