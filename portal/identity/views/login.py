"""Coming in: sign-in in one step or two, by passkey, and again where a session has ended. Pages."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from flask import (
    Response,
    g,
    redirect,
    render_template,
    request,
    session,
    url_for,
)
from flask.typing import ResponseReturnValue
from flask_login import current_user, login_user, logout_user

from portal import db
from portal.core.actor import FactorKind, about_typed, system_actor
from portal.core.errors import (
    FieldError,
    Forbidden,
    NotFound,
    PortalError,
    RateLimitExceeded,
    ValidationError,
)
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.identity import service as identity
from portal.identity.forms import PasskeyForm, SecondForm, SignInForm
from portal.identity.views.base import bp
from portal.web.access import public
from portal.web.context import (
    SignedIn,
    SignInNeeded,
    current_actor,
    forget_language,
    keep_token,
    language,
    signed_in,
)
from portal.web.form_recovery import Kept, kept, readable_path, unsealed
from portal.web.forms import SEAT_FIELD
from portal.web.hooks import get_hooks
from portal.web.parameters import local_path
from portal.web.responses import flash_and_redirect, refused, waiting, wants_json


def enter(entered: identity.SessionGrant, name: str = "", email: str = "") -> None:
    """Let this browser be that session from now on; what it held for a stranger is dropped.

    The cookie is emptied first, so that a CSRF token planted before sign-in is worth nothing.
    """
    if current_user.is_authenticated:  # who signs in anew ends the session this browser had
        db.run(identity.sign_out, current_actor(), token=signed_in().token)
    session.clear()  # the language too: from now on the person's own choice counts
    forget_language()
    login_user(
        SignedIn(
            token=entered.token,
            session_id=entered.session_id,
            person_id=entered.person_id,
            person_name=name,
            email=email,
            language=entered.language,
            seat_id=None,
            member_id=None,
            member_names=None,
            roles=frozenset(),
            factors=(),
            authority="",
            seats=0,
        )
    )


def go_on(entered: identity.SessionGrant, form: Any) -> ResponseReturnValue:
    """Where a finished sign-in leads: to what was typed before, to a new second factor, or on."""
    enter(entered)
    if again := unsealed(form.kept.data):
        return offer_again(again, entered)
    target = local_path(form.next.data) or url_for("desk.home")
    view = db.read(
        lambda session, act: identity.load_session(session, entered.token, act.at),
        system_actor(datetime.now(UTC)),
    )
    if view is not None and any(one.kind is FactorKind.recovery for one in view.factors):
        target = url_for("identity.second_factor", next=target)
    return redirect(target, 303)


@public(bp, "/sign-in", methods=["GET", "POST"])
def sign_in() -> ResponseReturnValue:
    """Sign in with e-mail address and password; whoever has a second factor is asked for it next."""
    if current_user.is_authenticated and request.method == "GET":
        return redirect(local_path(request.args.get("next")) or url_for("desk.home"), 303)
    form = SignInForm(next=request.args.get("next", ""))
    refusal = None
    if form.validate_on_submit():
        try:
            entered = identity.sign_in(current_actor(), email=form.email.data, password=form.password.data)
        except (Forbidden, RateLimitExceeded) as error:
            refusal = error
        else:
            if isinstance(entered, identity.SecondStep):
                second = SecondForm(
                    formdata=None, step=entered.token, next=form.next.data, kept=form.kept.data
                )
                return _second_page(second, entered), 200
            return go_on(entered, form)
    return _sign_in_page(form, refusal)


def _sign_in_page(
    form: SignInForm, refusal: PortalError | None = None, problems: tuple[FieldError, ...] = ()
) -> ResponseReturnValue:
    again = unsealed(form.kept.data)
    passkey = PasskeyForm(formdata=None, next=form.next.data, kept=form.kept.data)
    page = render_template(
        "identity/again.html" if again else "identity/sign_in.html",
        form=form,
        passkey=passkey,
        refusal=refusal,
        kept=again,
        problems=problems,
        place=identity.here(),
    )
    status = 429 if isinstance(refusal, RateLimitExceeded) else 422 if request.method == "POST" else 200
    return waiting((page, status), refusal)


# --- the second step ------------------------------------------------------------------------------------


def _second_page(form: SecondForm, asked: identity.SecondStep, refusal: PortalError | None = None) -> str:
    return render_template(
        "identity/second.html",
        form=form,
        asked=asked,
        refusal=refusal,
        action=url_for("identity.second"),
        wanted="second-step",
        place=identity.here(),
    )


@public(bp, "/sign-in/second", methods=["POST"])
def second() -> ResponseReturnValue:
    """The second factor of a sign-in whose password was right. Until then there is no session."""
    form, act, refusal = SecondForm(), current_actor(), None
    token = form.step.data or ""
    if form.validate():
        try:
            return go_on(identity.take_second_step(act, token=token, answer=answer_of(form)), form)
        except (ValidationError, RateLimitExceeded) as error:
            refusal = told(form, error)
        except Forbidden as error:
            return _sign_in_page(_begin_again(form), error)
    asked = db.read(identity.look_second_step, act, token=token)
    if asked is None:
        return _sign_in_page(_begin_again(form))
    status = 429 if isinstance(refusal, RateLimitExceeded) else 422
    return waiting((_second_page(form, asked, refusal), status), refusal)


def _begin_again(form: Any) -> SignInForm:
    return SignInForm(formdata=None, next=form.next.data, kept=form.kept.data)


def answer_of(form: SecondForm) -> identity.Answer:
    """What was given: a passkey, a code, or a recovery code."""
    return identity.Answer(code=form.code.data or form.recovery.data or "", passkey=form.passkey.data or "")


def told(form: SecondForm, error: PortalError) -> PortalError | None:
    """Put what is wrong at the field in which it was typed; what has no field is returned."""
    if not isinstance(error, ValidationError):
        return error
    where = (
        "passkey"
        if form.passkey.data
        else "recovery"
        if not form.code.data and form.recovery.data
        else "code"
    )
    form[where].errors = [problem.sentence.render(language()) for problem in error.problems]
    return None


# --- passkeys -------------------------------------------------------------------------------------------


@public(bp, "/sign-in/passkey", methods=["POST"])
def passkey() -> ResponseReturnValue:
    """Sign in with a passkey: the browser knows whose it is."""
    form = PasskeyForm()
    if not form.validate():
        return _sign_in_page(_begin_again(form))
    try:
        entered = identity.sign_in_with_passkey(current_actor(), answer=form.passkey.data or "")
    except (ValidationError, NotFound) as error:
        return _sign_in_page(
            _begin_again(form), None, error.problems if isinstance(error, ValidationError) else ()
        )
    return go_on(entered, form)


@public(bp, "/passkeys/options", methods=["POST"])
def passkey_options() -> ResponseReturnValue:
    """What the browser is to do with a passkey, for one purpose; its script asks for it before it does it."""
    wanted, act = request.form.get("for", ""), current_actor()
    identity.count_ask(act)
    if wanted == "sign-in":
        text = db.run(identity.ask, act, purpose=identity.SIGN_IN)
    elif wanted == "second-step":
        text = db.run(identity.ask_second_passkey, act, token=request.form.get("step", ""))
    elif not current_user.is_authenticated:
        raise SignInNeeded
    else:
        text = _own_options(wanted)
    return Response(text, mimetype="application/json")


def _own_options(wanted: str) -> str:
    who, act = signed_in(), current_actor()
    if wanted == "new":
        return db.run(identity.ask_for_new_passkey, act, session_id=who.session_id)
    if wanted == "strengthen":
        purpose = identity.strengthen_purpose(who.session_id, who.person_id)
        return db.run(identity.ask, act, purpose=purpose)
    if wanted not in set(Permission):
        raise NotFound
    about = request.form.get("about", "")[:80]
    if typed := request.form.getlist("typed")[:9]:
        about = about_typed(about, *(request.form.getlist(f"typed-{name}") for name in typed))
    return db.run(identity.ask_for_proof, act, token=who.token, permission=Permission(wanted), about=about)


# --- a form that was sent after the session had ended -----------------------------------------------


@bp.app_errorhandler(SignInNeeded)
def sign_in_needed(error: SignInNeeded) -> ResponseReturnValue:
    """Sign in here and now; what was sent is kept on the page, and offered for sending afterwards."""
    found = kept()
    if wants_json() or found is None:
        return refused(error)
    form = SignInForm(formdata=None, next=readable_path(), kept=found.sealed())
    passkey = PasskeyForm(formdata=None, next=form.next.data, kept=form.kept.data)
    page = render_template(
        "identity/again.html",
        form=form,
        passkey=passkey,
        kept=found,
        refusal=error,
        problems=(),
        place=identity.here(),
    )
    return page, 401


def offer_again(again: Kept, entered: identity.SessionGrant) -> ResponseReturnValue:
    """Signed in again: show what was kept, for one press of a button. Nothing is sent by itself."""
    seat_id = dict(again.fields).get(SEAT_FIELD)
    if seat_id:
        act = replace(current_actor(), person_id=entered.person_id)
        if token := get_hooks().resume_seat(act, entered.session_id, seat_id):
            keep_token(token)
    g.pop("_login_user", None)  # read afresh, with the seat
    g.pop("csrf_token", None)  # that of the stranger's session, which is gone
    fields = [(name, value) for name, value in again.fields if name != SEAT_FIELD]
    return render_template(
        "identity/send_again.html", kept=again, fields=fields, seat=seat_id, seat_name=SEAT_FIELD
    )


@public(bp, "/sign-out", methods=["POST"])
def sign_out() -> ResponseReturnValue:
    """End this session."""
    shown = language() if current_user.is_authenticated else session.get("language")
    if current_user.is_authenticated:
        db.run(identity.sign_out, current_actor(), token=signed_in().token)
        logout_user()
    session.clear()
    if shown:
        session["language"] = shown  # the sign-in page is for the same eyes
    return flash_and_redirect(msg("You have signed out."), "identity.sign_in")
