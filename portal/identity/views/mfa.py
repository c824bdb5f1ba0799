"""Pages for enrolling, providing and managing second factors."""

from __future__ import annotations

import re
from typing import Any

from flask import Response, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from markupsafe import Markup

from portal import db
from portal.core.actor import Actor
from portal.core.errors import (
    Conflict,
    FieldError,
    NotFound,
    PortalError,
    ProofNeeded,
    RateLimitExceeded,
    ValidationError,
)
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.identity import service as identity
from portal.identity.forms import FactorForm, RenameForm, SecondForm, SetUpForm
from portal.identity.mfa import totp
from portal.identity.views.base import bp, keep_problems
from portal.identity.views.login import answer_of, offer_again, told
from portal.web.access import public, route
from portal.web.context import SecondFactorNeeded, current_actor, keep_token, signed_in
from portal.web.form_recovery import Kept, kept, readable_path, unsealed
from portal.web.hooks import get_hooks
from portal.web.local_access import is_demo_available
from portal.web.parameters import local_path
from portal.web.responses import as_file, flash_and_redirect, refused, wants_json

_DEVICES = {
    "iPhone": "iPhone",
    "iPad": "iPad",
    "Android": "Android",
    "Macintosh": "Mac",
    "Windows": "Windows",
    "CrOS": "Chromebook",
    "Linux": "Linux",
}
"""User-Agent markers and the common names of their devices."""


@route(bp, "/account/second-factor", Permission.factor_change, methods=["GET", "POST"])
def second_factor() -> ResponseReturnValue:
    """Enrol a second factor or, in a single-factor session, prompt for an existing one."""
    factors = db.read(identity.factors_held, current_actor())
    form: SecondForm | SetUpForm
    if factors.has_second and not signed_in().is_strong:
        form = SecondForm(next=request.args.get("next", ""))
        return _give(form, factors)
    form = SetUpForm(next=request.args.get("next", "")).binds(signed_in().person_id)
    return _set_up(form, factors)


@bp.app_errorhandler(SecondFactorNeeded)
def second_factor_needed(error: SecondFactorNeeded) -> ResponseReturnValue:
    """Show the second-factor page and preserve the submitted form data for resubmission."""
    saved_form = kept()
    if wants_json() or saved_form is None:
        return refused(error)
    factors = db.read(identity.factors_held, current_actor())
    form_args: dict[str, Any] = {"formdata": None, "next": readable_path(), "kept": saved_form.sealed()}
    if factors.has_second:
        return _give_page(SecondForm(**form_args), factors, error), 403
    form = SetUpForm(**form_args).binds(signed_in().person_id)
    return _set_up_page(form, factors, identity.offer(current_actor(), recovery=True), error), 403


def _onwards(form: Any, token: str) -> ResponseReturnValue:
    """Continue to the recovered form or the next page after the session has gained a second factor."""
    keep_token(token)
    user = signed_in()
    if saved_form := unsealed(form.kept.data):
        return offer_again(
            saved_form, identity.SessionGrant(token, user.session_id, user.person_id, user.language)
        )
    return redirect(local_path(form.next.data) or url_for("desk.home"), 303)


# --- Providing a second factor ---


def _give(form: SecondForm, has: identity.Factors) -> ResponseReturnValue:
    refusal: PortalError | None = None
    if form.validate_on_submit():
        try:
            grant = identity.strengthen(current_actor(), token=signed_in().token, answer=answer_of(form))
        except (ValidationError, RateLimitExceeded) as error:
            refusal = told(form, error)
        else:
            return _onwards(form, grant.token)
    status = 429 if isinstance(refusal, RateLimitExceeded) else 422 if request.method == "POST" else 200
    return _give_page(form, has, refusal), status


def _give_page(form: SecondForm, has: identity.Factors, refusal: PortalError | None) -> str:
    step = identity.SecondStep("", bool(has.passkeys), has.app_since is not None, has.recovery_left > 0)
    return render_template(
        "identity/second.html",
        form=form,
        asked=step,
        refusal=refusal,
        wanted="strengthen",
        action=url_for("identity.second_factor"),
        kept=unsealed(form.kept.data),
        place=identity.here(),
    )


# --- Enrolment ---


def _set_up(form: SetUpForm, has: identity.Factors) -> ResponseReturnValue:
    act = current_actor()
    offer = identity.offered(act, form.sealed.data or "")
    refusal: PortalError | None = None
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            return _onwards(form, _kept_token(form, offer))
        except ValidationError as error:
            problems = keep_problems(form, error)
        except (Conflict, ProofNeeded, RateLimitExceeded) as error:
            refusal = error
    offer = offer or identity.offer(act, recovery=not has.recovery_left)
    page = _set_up_page(form, has, offer, refusal, problems)
    return page, 422 if request.method == "POST" else 200


def _kept_token(form: SetUpForm, offer: identity.Offer | None) -> str:
    """Store the submitted factor and return the session's new token."""
    if offer is None:
        raise Conflict(msg("This page was open for too long. Scan the new square below."))
    if not form.new_passkey.data and not form.new_code.data:
        raise ValidationError([FieldError("new_code", msg("Type the 6 digits that the app shows now."))])
    act = form.prove()
    token = signed_in().token
    if form.new_passkey.data:
        return db.run(
            identity.add_passkey,
            act,
            token=token,
            answer=form.new_passkey.data,
            name=device(act),
            recovery=offer.recovery,
        ).token
    return db.run(identity.set_up_app, act, token=token, offer=offer, code=form.new_code.data).token


def device(act: Actor) -> str:
    """Return the default name of a new passkey: the device type from the User-Agent header."""
    return next((name for marker, name in _DEVICES.items() if marker in (act.user_agent or "")), "Passkey")


def _set_up_page(
    form: SetUpForm,
    has: identity.Factors,
    offer: identity.Offer,
    refusal: PortalError | None,
    problems: tuple[FieldError, ...] = (),
) -> str:
    saved_form: Kept | None = unsealed(form.kept.data)
    form.sealed.data = offer.sealed
    qr_code = Markup(totp.square(identity.app_address(current_actor(), offer, signed_in().email)))  # noqa: S704
    return render_template(
        "identity/second_factor.html",
        form=form,
        has=has,
        offer=offer,
        square=qr_code,
        refusal=refusal,
        problems=problems,
        kept=saved_form,
        place=identity.here(),
        secret=totp.grouped(offer.secret),
    )


@route(bp, "/account/recovery-codes/text", Permission.factor_change, methods=["POST"])
def recovery_text() -> ResponseReturnValue:
    """Download the recovery codes shown on the current page as a text file. Stores nothing."""
    offer = identity.offered(current_actor(), request.form.get("sealed", ""))
    if offer is None or not offer.recovery:
        raise Conflict(msg("This page was open for too long. Make new recovery codes."))
    heading = msg("Recovery codes for %(email)s. Each works once.", email=signed_in().email)
    text = "\r\n".join([heading.render(signed_in().language), "", *offer.recovery, ""])
    headers = {"Content-Disposition": as_file("rensho-recovery-codes.txt")}
    return Response(text, mimetype="text/plain", headers=headers)


# --- Account page actions ---


def _changed(sentence: LazyMessage) -> ResponseReturnValue:
    return flash_and_redirect(sentence, "identity.account")


def _proved() -> Actor:
    """Return the actor with the form's step-up proof for changing factors."""
    form = FactorForm().binds(signed_in().person_id)
    if not form.validate():
        raise Conflict(msg("The form was not complete. Load the page again."))
    return form.prove()


def _needed() -> bool:
    """Return whether the signed-in user must keep a second factor."""
    return get_hooks().needs_second_factor(signed_in().person_id)


@route(bp, "/account/passkeys/<passkey_id>/name", Permission.own_account_use, methods=["POST"])
def rename_passkey(passkey_id: str) -> ResponseReturnValue:
    """Rename a passkey."""
    form = RenameForm()
    if not _is_id(passkey_id):
        raise NotFound
    db.run(identity.rename_passkey, current_actor(), passkey_id=passkey_id, name=form.name.data or "")
    return _changed(msg("The passkey has its new name."))


@route(bp, "/account/passkeys/<passkey_id>/remove", Permission.factor_change, methods=["POST"])
def remove_passkey(passkey_id: str) -> ResponseReturnValue:
    """Revoke a passkey."""
    if not _is_id(passkey_id):
        raise NotFound
    act, needed = _proved(), _needed()
    db.run(
        identity.remove_passkey, act, passkey_id=passkey_id, session_id=signed_in().session_id, needed=needed
    )
    return _changed(msg("The passkey is removed; your other browsers are signed out."))


@route(bp, "/account/app/remove", Permission.factor_change, methods=["POST"])
def remove_app() -> ResponseReturnValue:
    """Remove the authenticator app."""
    act, needed = _proved(), _needed()
    db.run(identity.remove_app, act, session_id=signed_in().session_id, needed=needed)
    return _changed(msg("The authenticator app is removed; your other browsers are signed out."))


@route(bp, "/account/recovery-codes", Permission.factor_change, methods=["POST"])
def recovery_codes() -> ResponseReturnValue:
    """Generate new recovery codes and show them once."""
    offer = db.run(identity.renew_recovery_codes, _proved())
    return render_template("identity/recovery_codes.html", offer=offer)


@public(bp, "/inbox/authenticator")
def authenticator() -> ResponseReturnValue:
    """Show the demo users' current TOTP codes. Available only in the demo."""
    if not is_demo_available():
        raise NotFound
    act = current_actor()
    return render_template(
        "identity/authenticator.html",
        shown=db.read(identity.codes_of_now, act),
        left=identity.seconds_left(act),
    )


def _is_id(text: str) -> bool:
    return re.fullmatch(r"[0-9a-f]{32}", text) is not None
