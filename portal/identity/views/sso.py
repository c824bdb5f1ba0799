"""Pages of the sign-in with a company's account: finding it, going there, coming back, one's own links."""

from __future__ import annotations

import secrets
from datetime import UTC, datetime

from flask import current_app, redirect, render_template, request, session, url_for
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from flask_login import current_user
from wtforms import HiddenField, StringField
from wtforms.validators import InputRequired, Length

from portal import db
from portal.config import Settings
from portal.core.errors import (
    Conflict,
    FieldError,
    PortalError,
    ProofNeeded,
    RateLimitExceeded,
    ValidationError,
)
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.identity import service as identity
from portal.identity.sso import login
from portal.identity.sso.errors import OidcError
from portal.identity.views.base import bp, keep_problems
from portal.identity.views.login import enter
from portal.web.access import public, route
from portal.web.context import current_actor, keep_token, signed_in
from portal.web.forms import Form, StepUpForm
from portal.web.hooks import get_hooks
from portal.web.parameters import local_path
from portal.web.responses import flash_and_redirect, refused, wants_json

_BROWSER = "oidc"
"""Where the cookie holds the secret that binds a sign-in to this browser."""


def setup() -> identity.Setup:
    """What the sign-in needs of the settings; on one's own machine a provider may be there too."""
    settings: Settings = current_app.extensions["rensho-settings"]
    return identity.setup_of(settings)


def _registry() -> identity.Registry:
    return get_hooks().sso_registry


def _browser() -> str:
    """The secret of this browser, made where it has none yet."""
    return str(session.setdefault(_BROWSER, secrets.token_urlsafe(32)))


@bp.app_errorhandler(OidcError)
def not_believed(error: OidcError) -> ResponseReturnValue:
    """A sign-in that is refused: what is wrong, and what to do."""
    if wants_json():
        return refused(error)
    return render_template("identity/oidc_refused.html", refusal=error, at=datetime.now(UTC)), error.status


# --- finding one's company, going there, coming back ----------------------------------------------


class CompanyForm(Form):
    """Whose provider it is: an e-mail address at work, or its domain."""

    address = StringField(
        _l("Your e-mail address at work"),
        [InputRequired(), Length(max=320)],
        render_kw={"autocomplete": "username", "inputmode": "email"},
    )
    next = HiddenField()


@public(bp, "/oidc", methods=["GET", "POST"])
def company() -> ResponseReturnValue:
    """Find one's company. The answer is a page with a link: a form may not lead elsewhere (CSP)."""
    form = CompanyForm(next=request.args.get("next", ""))
    found: tuple[identity.ProviderView, ...] | None = None
    refusal: PortalError | None = None
    if form.validate_on_submit():
        act = current_actor()
        try:
            login.count(act)
            found = db.read(identity.speaking_for, act, address=form.address.data)
        except RateLimitExceeded as error:
            refusal = error
    page = render_template(
        "identity/company.html",
        form=form,
        found=found,
        refusal=refusal,
        next_page=local_path(form.next.data) or "",
    )
    return page, refusal.status if refusal else 422 if form.errors else 200


@public(bp, "/oidc/<provider_id>/start")
def oidc_start(provider_id: str) -> ResponseReturnValue:
    """Send this browser to the provider. With an invitation's token, to accept it."""
    token, next_page = request.args.get("invitation", ""), local_path(request.args.get("next")) or ""
    if current_user.is_authenticated:
        if token:
            raise OidcError("signed-in-as-other")
        return redirect(next_page or url_for("desk.home"), 303)
    if _is_head():
        return redirect(identity.would_lead_to(current_actor(), provider_id=provider_id, setup=setup()), 303)
    address = identity.begin(
        current_actor(),
        provider_id=provider_id,
        browser=_browser(),
        setup=setup(),
        next_page=next_page,
        invitation=identity.token_hash(token) if token else "",
    )
    return redirect(address, 303)


@route(bp, "/oidc/<provider_id>/again", Permission.own_account_use)
def oidc_again(provider_id: str) -> ResponseReturnValue:
    """Send this browser to the provider with which it signed in, to prove it there once more."""
    act = current_actor()
    if _is_head():
        address = identity.would_lead_to(act, provider_id=provider_id, setup=setup(), again=True)
    else:
        address = identity.begin_again(act, provider_id=provider_id, setup=setup(), browser=_browser())
    return redirect(address, 303)


@public(bp, "/oidc/<provider_id>/callback")
def oidc_callback(provider_id: str) -> ResponseReturnValue:
    """The browser comes back from the provider."""
    if _is_head():
        raise OidcError("state")
    came = identity.finish(
        current_actor(),
        provider_id=provider_id,
        response=_response(),
        browser=session.get(_BROWSER, ""),
        setup=setup(),
        registry=_registry(),
        token=signed_in().token if current_user.is_authenticated else "",
    )
    if came.again and came.entered is not None:
        keep_token(came.entered.token)
        sentence = msg("You have signed in again. Go back to the page from which you came, or go on here.")
        return flash_and_redirect(sentence, "identity.second_factor")
    if came.entered is None:
        return flash_and_redirect(msg("Your company’s account is linked."), "identity.company_links")
    enter(came.entered)
    if came.accepted:
        return flash_and_redirect(msg("Welcome. Your seat is ready."), "desk.home")
    return redirect(local_path(came.next) or url_for("desk.home"), 303)


def _is_head() -> bool:
    """Whether a program looks the link over, which must begin no sign-in and use none up.

    Asked of the request as it came: elsewhere a HEAD is handled as its GET (`read_head_as_get`). A HEAD is
    answered as a GET would be of which nothing follows; on the way back always as one whose state is not
    known, so that it tells nobody whether a state is.
    """
    return str(request.environ["REQUEST_METHOD"]) == "HEAD"


def _response() -> identity.Response:
    """The parameters of the way back; `OidcError` where one is there twice (RFC 6749 §3.1)."""
    names = ("state", "code", "iss", "error", "error_description")
    if any(len(request.args.getlist(name)) > 1 for name in names):
        raise OidcError("parameters")
    given = request.args
    return identity.Response(
        given.get("state", ""),
        given.get("code"),
        given.get("iss"),
        given.get("error"),
        given.get("error_description", ""),
    )


# --- one's own links ------------------------------------------------------------------------------


class LinkForm(StepUpForm):
    """A link to a company's account, to be made or taken back."""

    permission = Permission.link_change


def _links(
    problems: tuple[FieldError, ...] = (), form: Form | None = None, status: int = 200
) -> ResponseReturnValue:
    act = current_actor()
    mine = db.read(identity.links, act)
    linked = {one.provider_id for one in mine}
    offered = [one for one in _own_providers() if one.id not in linked]
    page = render_template(
        "identity/company_links.html",
        problems=problems,
        form=form or LinkForm(formdata=None),
        links=[(one, LinkForm(formdata=None).binds("unlink", one.id)) for one in mine],
        offered=[(one, LinkForm(formdata=None).binds("link", one.id)) for one in offered],
    )
    return page, status


def _own_providers() -> tuple[identity.ProviderView, ...]:
    """The providers in use of the companies at which one has a seat."""
    act = current_actor()
    seats = db.read(lambda session, act: _registry().seats(session, act.person_id or ""), act)
    return db.read(identity.in_use, act, member_ids=list(seats))


@route(bp, "/account/company", Permission.link_change)
def company_links() -> ResponseReturnValue:
    """The company accounts that one signs in with."""
    return _links()


def _problems(form: LinkForm, error: PortalError) -> tuple[FieldError, ...]:
    return (
        keep_problems(form, error)
        if isinstance(error, ValidationError)
        else (FieldError("", error.sentence),)
    )


@route(bp, "/account/company/<provider_id>/link", Permission.link_change, methods=["POST"])
def company_link(provider_id: str) -> ResponseReturnValue:
    """Prove it, then go on at the provider by a link."""
    form = LinkForm().binds("link", provider_id)
    try:
        address = identity.begin_link(
            form.prove(), provider_id=provider_id, browser=_browser(), setup=setup(), registry=_registry()
        )
    except (ValidationError, ProofNeeded, RateLimitExceeded) as error:
        return _links(_problems(form, error), form, error.status)
    (provider,) = [one for one in _own_providers() if one.id == provider_id]
    return render_template("identity/company_go.html", provider=provider, address=address)


@route(bp, "/account/company/links/<link_id>/unlink", Permission.link_change, methods=["POST"])
def company_unlink(link_id: str) -> ResponseReturnValue:
    """Take a link back."""
    form = LinkForm().binds("unlink", link_id)
    try:
        db.run(identity.unlink, form.prove(), link_id=link_id)
    except (ValidationError, ProofNeeded, RateLimitExceeded, Conflict) as error:
        return _links(_problems(form, error), form, error.status)
    act = current_actor()
    if db.read(lambda session, act: identity.load_session(session, signed_in().token, act.at), act) is None:
        return redirect(url_for("identity.sign_in"), 303)
    return flash_and_redirect(msg("Your company’s account is unlinked."), "identity.company_links")
