"""Base classes of all forms."""

import gettext
import re
import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cache, cached_property
from typing import Any, Self

from flask import g, request, url_for
from flask_babel import lazy_gettext as _l
from flask_login import current_user
from flask_wtf import FlaskForm
from flask_wtf.csrf import generate_csrf
from markupsafe import Markup
from werkzeug.datastructures import CombinedMultiDict, FileStorage, MultiDict
from wtforms import Field, FileField, HiddenField, MultipleFileField, PasswordField, StringField
from wtforms.csrf.core import CSRFTokenField
from wtforms.i18n import messages_path
from wtforms.validators import ValidationError
from wtforms.widgets import HiddenInput

from portal import db
from portal.core import errors
from portal.core.actor import Actor, FactorKind, StepUpProof, step_up_binding, step_up_binding_with_input
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.web.context import (
    SAFE_METHODS,
    SecondFactorRequiredError,
    SignInRequiredError,
    current_actor,
    current_language,
    get_signed_in_user,
    store_session_token,
)
from portal.web.form_errors import collect_form_errors, to_form_errors
from portal.web.hooks import get_hooks
from portal.web.kept_files import ChosenFile, keep_files, list_uploads
from portal.web.parameters import get_upload_name

SEAT_FIELD = "acting_seat"
"""The hidden field in every form that records the seat under which its page was opened."""
FORM_ID_FIELD = "form_id"
"""The hidden field that identifies one rendering of a page (see `portal.web.submissions.guard`)."""

_CONTROL = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]")
"""Unicode category Cc, except tab, line feed and carriage return."""


def clean_input(value: Any) -> Any:
    """Convert a browser's CR LF to LF, and remove control characters.

    PostgreSQL cannot store NUL, and no name contains control characters.
    """
    return _CONTROL.sub("", value).replace("\r\n", "\n") if isinstance(value, str) else value


def render_seat_field() -> Markup:
    """Render the hidden fields with the current seat and the form ID, or nothing if no seat is selected."""
    if not current_user.is_authenticated or get_signed_in_user().seat_id is None:
        return Markup("")
    if "form_id" not in g:
        g.form_id = secrets.token_hex(16)
    hidden = Markup('<input type="hidden" name="{}" value="{}">')
    return hidden.format(SEAT_FIELD, get_signed_in_user().seat_id) + hidden.format(FORM_ID_FIELD, g.form_id)


class _TokenAndSeat(HiddenInput):  # type: ignore[misc]  # wtforms ships no types
    """A widget that renders the CSRF token together with the seat field, so that no form omits the seat."""

    def __call__(self, field: Field, **kwargs: Any) -> Markup:
        field.current_token = generate_csrf()  # The request may have signed in since the form was built.
        token: Markup = super().__call__(field, **kwargs)
        return token + render_seat_field()


def validate_year(_form: Any, field: Field) -> None:
    """Validate that a date is between 1990 and 2100. Other years are assumed to be typos."""
    if field.data is not None and not 1990 <= field.data.year <= 2100:
        raise ValidationError(_l("Enter a date between 1990 and 2100."))


@cache
def _load_wtforms_translations(tag: str) -> gettext.NullTranslations:
    return gettext.translation("wtforms", messages_path(), [tag.replace("-", "_")], fallback=True)


def _drop_rejected(uploads: list[FileStorage], messages: set[str], lost_name: str) -> list[FileStorage]:
    """Return the *uploads* that no error names, or none of them if the errors name no file.

    An error refers to the longest name in it, because "big scan.pdf" contains "scan.pdf". Files that share a
    name all stay, because the error may concern only one of them.
    """
    aliases = [{upload.filename or "", get_upload_name(upload)} for upload in uploads]
    names = {lost_name}.union(*aliases)
    named = {max((name for name in names if name in text), key=len, default="") for text in messages}
    if named == {""}:
        return []
    return [
        upload
        for upload, own in zip(uploads, aliases, strict=True)
        if not own & named or aliases.count(own) > 1
    ]


class Form(FlaskForm):  # type: ignore[misc]  # flask-wtf ships no types
    """The base form: adds the CSRF token and the seat field, and cleans text with `clean_input`."""

    problems: tuple[errors.FieldError, ...] = ()
    """The errors to show above the form, set by `catch_errors`."""

    class Meta(FlaskForm.Meta):  # type: ignore[misc]
        def get_translations(self, _form: Any) -> Any:
            """Return WTForms' translations from a cache. Flask-WTF would reload them for every request."""
            return _load_wtforms_translations(current_language())

        def wrap_formdata(self, form: Any, formdata: Any) -> Any:
            """Return the submitted form data, passing uploads to file fields only.

            Flask-WTF would also accept JSON, and pass each field whatever was sent under its name.
            """
            if formdata is None or hasattr(formdata, "getlist"):
                return super().wrap_formdata(form, formdata)
            if request.method in SAFE_METHODS:
                return None
            file_fields = {field.name for field in form if isinstance(field, FileField | MultipleFileField)}
            files = [
                (name, upload) for name, upload in request.files.items(multi=True) if name in file_fields
            ]
            return CombinedMultiDict((MultiDict(files), request.form)) if files else request.form or None

        def keep_files(self, field: Field) -> list[ChosenFile]:
            """Keep the files submitted in *field*, which ``ui.file_drop`` is about to show again.

            A question about a file belongs on the field that takes the answer, so the file stays.
            """
            uploads = list_uploads(field.name)[: None if self.takes_several(field) else 1]
            form = next(form for form in g.forms if form.meta is self)
            messages = [*field.errors]
            messages += [one.message for one in form.problems if one.where in (field.name, field.short_name)]
            lost_name = g.get("lost_files", {}).get(field.name, "")
            return keep_files(field.name, _drop_rejected(uploads, set(map(str, messages)), lost_name))

        def takes_several(self, field: Field) -> bool:
            """Return True if the file field accepts more than one file."""
            return isinstance(field, MultipleFileField) or "multiple" in (field.render_kw or {})

        def bind_field(self, form: Any, unbound: Any, options: dict[str, Any]) -> Field:
            if issubclass(unbound.field_class, CSRFTokenField):
                return unbound.bind(form=form, **{**options, "widget": _TokenAndSeat()})
            filters = unbound.kwargs.get("filters", [])
            filters = [*filters, clean_input] if unbound.field_class is not PasswordField else filters
            return unbound.bind(form=form, **{**options, **({"filters": filters} if filters else {})})

    def __init__(self, *args: Any, **kw: Any) -> None:
        super().__init__(*args, **kw)
        g.setdefault("forms", []).append(self)
        for field in self:
            # Earlier releases stored CR LF. Such a text must not look edited when it is submitted unchanged.
            if isinstance(field.object_data, str) and field.data == field.object_data.replace("\r\n", "\n"):
                field.data = field.object_data

    def validate(self, extra_validators: Any = None) -> bool:
        """Validate the fields. A kept file that is gone is an error, even in an optional field."""
        is_valid: bool = super().validate(extra_validators)
        for field in self:
            name = g.get("lost_files", {}).get(field.name)
            if name and (self.meta.takes_several(field) or not field.data):
                message = msg("%(name)s is no longer available. Choose it again.", name=name)
                field.errors, is_valid = [message.render(current_language())], False
        return is_valid

    @contextmanager
    def catch_errors(
        self,
        *kinds: type[errors.PortalError],
        excluding: type[errors.PortalError] | tuple[()] = (),
        inline: bool = True,
    ) -> Iterator[None]:
        """Record an error of these *kinds* on the form and leave the block, so that the view redisplays it.

        Errors about a field are attached to that field, unless *inline* is false. The rest go to `problems`.
        `DatabaseBusyError` and errors of the kind *excluding* propagate.
        """
        try:
            yield
        except excluding:
            raise
        except kinds as error:
            self.problems = collect_form_errors(self, error) if inline else to_form_errors(error)

    @property
    def status_code(self) -> int:
        """The HTTP status of the page that shows the form: 422 if it has errors, otherwise 200."""
        return 422 if self.errors or self.problems else 200


@dataclass(frozen=True)
class FormRedisplay:
    """The HTTP status and non-field errors of a form that must be displayed or redisplayed."""

    status: int
    problems: tuple[errors.FieldError, ...] = ()


def submit_form[Result](form: Form, do: Callable[[], Result]) -> Result | FormRedisplay:
    """Return the result of *do* if the form was submitted and accepted, or else a `FormRedisplay`.

    Unlike `Form.status_code`, its status is that of the error, such as 409 for a conflict.
    """
    if not form.validate_on_submit():
        return FormRedisplay(form.status_code)
    try:
        return do()
    except (errors.ValidationError, errors.Conflict, errors.StepUpRequiredError) as error:
        return FormRedisplay(error.status, collect_form_errors(form, error))


def find_form_field(name: str) -> Field | None:
    """Return the field called *name* from the first form of this request that has one, or None."""
    return next((field for form in g.get("forms", ()) for field in form if field.name == name), None)


@dataclass(frozen=True)
class StepUpPrompt:
    """What a form shows to ask for step-up authentication. See the properties of `StepUpForm`."""

    factors: frozenset[FactorKind]
    former_passkey_host: str | None
    sign_in_again: str | None
    demo_password: str | None


class CodeRequiredError(Exception):
    """The *form* of a code session needs a new emailed code. *problems* say why the submitted one failed.

    It is not a `PortalError`, so that no view shows it as an error. Its handler asks for the code.
    """

    def __init__(self, form: StepUpForm, problems: tuple[errors.FieldError, ...] = ()) -> None:
        super().__init__()
        self.form, self.problems = form, problems


def wants_new_code() -> bool:
    """Return True if Send a new code was pressed. The repeated form may have its own value for ``do``."""
    return "resend" in request.form.getlist("do")


class StepUpForm(Form):
    """A form for a binding action, which requires step-up authentication for that action and object.

    The credential fields are part of the form itself, so no input is lost in a redirect. Call `bind_to` with
    the same parts that the service function passes to `step_up_binding`.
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
    """Fields whose values are also bound to the proof (see `step_up_binding_with_input`)."""
    _code_proof: StepUpProof | None = None
    """The proof of a code session's recent code or of the one submitted with this form, once verified."""

    def bind_to(self, *parts: str | None) -> Self:
        """Set the parts that identify the action's object, and return the form."""
        self.parts = parts
        return self

    @property
    def is_bound(self) -> bool:
        """Whether the form knows its action. Some pages use only a form's other fields."""
        return hasattr(self, "permission")

    @property
    def target_digest(self) -> str:
        """The digest of the bound parts that do not depend on user input."""
        return step_up_binding(*self.parts)

    @property
    def binding(self) -> str:
        """The digest that the step-up proof is bound to."""
        if not self.typed:
            return self.target_digest
        return step_up_binding_with_input(
            self.target_digest, *(_to_string_list(self[name].data) for name in self.typed)
        )

    @property
    def needs_step_up(self) -> bool:
        """Whether step-up authentication is still required for this action."""
        return self._find_recent_proof(current_actor()) is None

    @cached_property
    def step_up_prompt(self) -> StepUpPrompt | None:
        """What ``ui.proof`` shows, if anything. It is cached, so that it can be loaded before rendering."""
        if get_signed_in_user().is_code_session or not self.needs_step_up:  # A code has its own page.
            return None
        factors = self.available_factors
        return StepUpPrompt(
            factors,
            self.former_passkey_host,
            None if factors else self.sign_in_again,
            get_hooks().get_demo_password(),
        )

    @cached_property
    def available_factors(self) -> frozenset[FactorKind]:
        """The factors that the user can use for step-up authentication."""
        return get_hooks().list_step_up_factors(get_signed_in_user().token, self.permission, current_actor())

    @property
    def former_passkey_host(self) -> str | None:
        """The host at which the user's passkey worked, if they have none that works here."""
        if FactorKind.passkey in self.available_factors:
            return None
        return get_hooks().find_former_passkey_host(get_signed_in_user().person_id)

    @property
    def needs_enrolment(self) -> bool:
        """Whether the user has no usable factor and must enrol one first."""
        return self.permission is not Permission.factor_change and not self.available_factors

    @property
    def sign_in_again(self) -> str | None:
        """The URL for re-authenticating through single sign-on, or None if that is not possible."""
        for factor in get_signed_in_user().factors:
            issuer = factor.detail.get("issuer", "")
            if factor.kind is FactorKind.oidc and get_hooks().supports_reauthentication(issuer):
                return url_for("identity.oidc_again", provider_id=factor.detail["provider"])
        return None

    def _find_recent_proof(self, actor: Actor) -> StepUpProof | None:
        return get_hooks().find_recent_step_up(
            get_signed_in_user().token, self.permission, self.binding, actor
        )

    def verify_step_up(self) -> Actor:
        """Return the actor with a step-up proof, from the submitted credentials or a recent step-up.

        Verifying credentials rotates the session token and updates the cookie. If there are neither
        credentials nor a recent proof, the actor is returned without a proof and the service function rejects
        it.

        Raises `ValidationError` for wrong credentials, `CodeRequiredError` in a code session, and the errors
        of `require_step_up_method`.
        """
        actor = current_actor()
        credentials = {
            "password": self.password.data or "",
            "code": self.code.data or "",
            "passkey": self.passkey.data or "",
        }
        if get_signed_in_user().is_code_session:
            return self._prove_with_emailed_code(actor)
        if not any(credentials.values()):
            self.require_step_up_method()
            return replace(actor, proof=self._find_recent_proof(actor))
        return self._verify(actor, credentials)

    def require_step_up_method(self) -> None:
        """Interrupt the request if a user of single sign-on must confirm their identity on another page.

        Raises `SignInRequiredError` to sign in there again, or `SecondFactorRequiredError` to enrol a factor.
        Both pages keep the form to be sent again, so call this before storing any part of it.
        """
        uses_sso = any(factor.kind is FactorKind.oidc for factor in get_signed_in_user().factors)
        has_credentials = self.password.data or self.code.data or self.passkey.data
        if not uses_sso or has_credentials or not self.needs_step_up:
            return
        if FactorKind.oidc in self.available_factors:
            raise SignInRequiredError
        if self.needs_enrolment:
            raise SecondFactorRequiredError

    def require_recent_code(self) -> None:
        """Raise `CodeRequiredError` now if `verify_step_up` would, before any part of the form is stored."""
        if get_signed_in_user().is_code_session:
            self.verify_step_up()

    def _prove_with_emailed_code(self, actor: Actor) -> Actor:
        """Accept a recent code or verify the submitted one. Otherwise raise `CodeRequiredError`."""
        if wants_new_code():  # That button must not act, even if another tab has renewed the code.
            raise CodeRequiredError(self)
        if proof := self._code_proof:  # Storing the form's works list may since have changed the binding.
            return replace(actor, proof=replace(proof, binding=self.binding), at=max(actor.at, proof.at))
        self._code_proof = self._find_recent_proof(actor)
        if self._code_proof:
            return replace(actor, proof=self._code_proof)
        if not (code := request.form.get("email_code", "").strip()):
            raise CodeRequiredError(self)
        try:
            actor = self._verify(actor, {"code": code})
        except errors.PortalError as error:
            raise CodeRequiredError(self, to_form_errors(error)) from error
        self._code_proof = actor.proof
        return actor

    def _verify(self, actor: Actor, credentials: dict[str, str]) -> Actor:
        self.code.data, self.code.raw_data = "", []  # A code never works twice.
        with db.guard_use_cases(None):  # The form counts as submitted only when its own use case commits.
            proof, token = get_hooks().verify_step_up(
                get_signed_in_user().token, self.permission, self.binding, credentials, actor
            )
        store_session_token(token)
        return replace(actor, proof=proof, at=max(actor.at, proof.at))


def _to_string_list(data: Any) -> list[str]:
    """Return a field's data as a list of strings: the checked values, or the single entered value."""
    return [str(value) for value in data] if isinstance(data, list | tuple) else [str(data or "")]
