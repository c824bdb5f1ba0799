"""Pages on which administrators set up sign-in with a company's own accounts."""

from __future__ import annotations

from typing import Any

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import (
    Conflict,
    FieldError,
    PortalError,
    ProofNeeded,
    RateLimitExceeded,
    ValidationError,
)
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.identity import service as identity
from portal.identity.views.base import keep_problems
from portal.identity.views.sso import setup
from portal.members import service as members
from portal.members.forms.registry import ProviderForm, SwitchForm
from portal.members.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.responses import flash_and_redirect


def _member(member_id: str | None) -> members.MemberView | None:
    return db.read(members.get_member, current_actor(), member_id=member_id) if member_id else None


def _problems(form: Form, error: PortalError) -> tuple[FieldError, ...]:
    return (
        keep_problems(form, error)
        if isinstance(error, ValidationError)
        else (FieldError("", error.sentence),)
    )


# --- of a member, of the association --------------------------------------------------------------


@route(bp, "/members/<member_id>/sign-in", Permission.provider_read)
def company_sign_in(member_id: str) -> ResponseReturnValue:
    """How the people of a member sign in with their own company's accounts."""
    return _list(member_id)


@route(bp, "/association/sign-in", Permission.provider_read)
def association_sign_in() -> ResponseReturnValue:
    """The same for the association's own people."""
    return _list(None)


def _list(member_id: str | None) -> ResponseReturnValue:
    act = current_actor()
    return render_template(
        "members/company_sign_in.html",
        member=_member(member_id),
        providers=db.read(identity.providers, act, member_id=member_id),
        may_manage=act.may(Permission.provider_manage),
    )


@route(bp, "/members/<member_id>/sign-in/new", Permission.provider_manage, methods=["GET", "POST"])
def new_provider(member_id: str) -> ResponseReturnValue:
    """Set a member's provider up."""
    return _new(member_id)


@route(bp, "/association/sign-in/new", Permission.provider_manage, methods=["GET", "POST"])
def new_association_provider() -> ResponseReturnValue:
    """Set the association's provider up."""
    return _new(None)


def _new(member_id: str | None) -> ResponseReturnValue:
    member = _member(member_id)
    form = ProviderForm(max_age=12).binds("provider", member_id)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            added = db.run(
                identity.add_provider,
                form.prove(),
                member_id=member_id,
                issuer=form.issuer.data or "",
                setup=setup(),
                **form.values,
            )
        except (ValidationError, Conflict, ProofNeeded, RateLimitExceeded) as error:
            problems = _problems(form, error)
        else:
            sentence = msg("The provider has been entered. Ask it now whether everything fits.")
            return flash_and_redirect(sentence, "members.provider", provider_id=added.id)
    page = render_template(
        "members/new_provider.html",
        form=form,
        member=member,
        problems=problems,
        loopback=setup().reach.loopback,
    )
    return page, 422 if request.method == "POST" else 200


# --- one provider ---------------------------------------------------------------------------------


@route(bp, "/oidc-providers/<provider_id>", Permission.provider_read, methods=["GET", "POST"])
def provider(provider_id: str) -> ResponseReturnValue:
    """One provider: what is registered with it, what it says of itself, and changes."""
    view = db.read(identity.provider, current_actor(), provider_id=provider_id)
    what = request.form.get("do", "save")
    asked = (
        identity.ask_provider(current_actor(), provider_id=provider_id, setup=setup())
        if what == "ask"
        else None
    )
    form = _form(view, given=what == "save")
    if request.method == "GET" or what == "ask":
        return _page(view, form, asked=asked)
    sent: ProviderForm | SwitchForm = form if what == "save" else SwitchForm().binds(provider_id)
    if not sent.validate_on_submit():
        return _page(view, sent, status=422)
    try:
        sentence = _carried_out(sent, provider_id, what)
    except (ValidationError, Conflict, ProofNeeded, RateLimitExceeded) as error:
        return _page(view, sent, problems=_problems(sent, error), status=error.status)
    return flash_and_redirect(sentence, "members.provider", provider_id=provider_id)


def _form(view: identity.ProviderView, *, given: bool) -> ProviderForm:
    hours = None if view.max_age is None else int(view.max_age.total_seconds() // 3600)
    more: dict[str, Any] = {} if given else {"formdata": None}
    return ProviderForm(
        name=view.name,
        issuer=view.issuer,
        client_id=view.client_id,
        domains="\n".join(view.domains),
        max_age=hours,
        **more,
    ).binds(view.id)


def _carried_out(form: ProviderForm | SwitchForm, provider_id: str, what: str) -> LazyMessage:
    act = form.prove()
    if isinstance(form, ProviderForm):
        db.run(identity.change_provider, act, provider_id=provider_id, setup=setup(), **form.values)
        return msg("The provider has been changed.")
    if what == "enable":
        db.run(identity.enable_provider, act, provider_id=provider_id)
        return msg("The provider is in use again.")
    db.run(identity.disable_provider, act, provider_id=provider_id)
    return msg("The provider is out of use; who had signed in with it is signed out and told by mail.")


def _page(
    view: identity.ProviderView,
    form: ProviderForm | SwitchForm,
    *,
    asked: identity.Asked | None = None,
    problems: tuple[FieldError, ...] = (),
    status: int = 200,
) -> ResponseReturnValue:
    page = render_template(
        "members/provider.html",
        provider=view,
        member=_member(view.member_id),
        asked=asked,
        problems=problems,
        form=form if isinstance(form, ProviderForm) else _form(view, given=False),
        sent=form,
        redirect_uri=setup().redirect_uri(view.id),
        may_manage=current_actor().may(Permission.provider_manage),
    )
    return page, status
