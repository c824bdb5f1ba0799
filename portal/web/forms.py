"""Base classes of all forms."""

from __future__ import annotations

import gettext
import re
from dataclasses import replace
from functools import cache
from typing import Any, Self

from flask import g, request, url_for
from flask_babel import lazy_gettext as _l
from flask_login import current_user
from flask_wtf import FlaskForm
from markupsafe import Markup
from werkzeug.datastructures import CombinedMultiDict, MultiDict
from wtforms import Field, FileField, HiddenField, MultipleFileField, PasswordField, StringField
from wtforms.csrf.core import CSRFTokenField
from wtforms.i18n import messages_path
from wtforms.validators import ValidationError
from wtforms.widgets import HiddenInput

from portal.core.actor import Actor, FactorKind, StepUpProof, about_typed, step_up_binding
from portal.core.permissions import Permission
from portal.web.context import (
    SAFE_METHODS,
    SecondFactorNeeded,
    current_actor,
    keep_token,
    language,
    signed_in,
)
from portal.web.hooks import get_hooks

SEAT_FIELD = "acting_seat"
"""The hidden field of every form that says from which seat its page was opened."""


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


def validate_year(_form: Any, field: Field) -> None:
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
            if request.method in SAFE_METHODS:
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


class StepUpForm(Form):
    """A form for an act that binds: it asks for a proof of identity for this act, on this thing.

    It asks in the form itself, so that what was filled in is not lost on a detour. Whoever makes the form
    says by `binds` what the act is about, in the parts that its use case hands to `step_up_binding`.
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
        return step_up_binding(*self.parts)

    @property
    def about(self) -> str:
        """The digest that the proof is bound to."""
        if not self.typed:
            return self.settled
        return about_typed(self.settled, *(_values(self[name].data) for name in self.typed))

    @property
    def asks_proof(self) -> bool:
        """Whether a proof for just this has still to be given."""
        return self._standing(current_actor()) is None

    @property
    def ways(self) -> frozenset[FactorKind]:
        """With which factors the signed-in person can prove it."""
        return get_hooks().list_step_up_factors(signed_in().token, self.permission, current_actor())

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

    def _standing(self, act: Actor) -> StepUpProof | None:
        return get_hooks().find_recent_step_up(signed_in().token, self.permission, self.about, act)

    def prove(self) -> Actor:
        """The act with its proof: the one given with the form, or before; `Invalid` if it is wrong.

        Who has nothing to prove it with sets a factor up first (`SecondFactorNeeded`), whose page keeps all.
        With a proof the session gets another token, and this browser its new cookie. Without one the act
        goes as it is, and the use case refuses it.
        """
        act = current_actor()
        given = {
            "password": self.password.data or "",
            "code": self.code.data or "",
            "passkey": self.passkey.data or "",
        }
        if not any(given.values()):
            standing = self._standing(act)
            if standing is None and self.leads_to_a_factor:
                raise SecondFactorNeeded
            return replace(act, proof=standing)
        proof, token = get_hooks().verify_step_up(signed_in().token, self.permission, self.about, given, act)
        keep_token(token)
        return replace(act, proof=proof, at=max(act.at, proof.at))


def _values(data: Any) -> list[str]:
    """What a field holds, as its values: those of checkboxes, or the one that was typed."""
    return [str(one) for one in data] if isinstance(data, list | tuple) else [str(data or "")]
