"""Forms of tokens, webhooks and exports."""

from __future__ import annotations

from flask_babel import lazy_gettext as _l
from wtforms import BooleanField, IntegerField, RadioField, SelectField, StringField, TextAreaField
from wtforms.validators import InputRequired, Length, NumberRange, Optional

from portal.api import exports
from portal.api.rest import tabular
from portal.api.rest.scopes import WORDS
from portal.core.permissions import Permission
from portal.members.forms.registry import CheckboxesField
from portal.web.context import language
from portal.web.forms import Form, StepUpForm


class RevokeForm(StepUpForm):
    """A token to be revoked."""

    permission = Permission.token_manage


class TokenForm(StepUpForm):
    """A new token, or OAuth client."""

    permission = Permission.token_manage
    typed = ("scopes",)
    name = StringField(_l("What the token is for"), [InputRequired(), Length(max=200)])
    scopes = CheckboxesField(
        _l("What the program may do"),
        choices=lambda: [(scope.value, words.render(language())) for scope, words in WORDS.items()],
    )
    days = IntegerField(_l("Valid for how many days"), [InputRequired(), NumberRange(1, 366)], default=90)
    client = BooleanField(_l("The program uses OAuth 2 (client credentials)"))


class DisableForm(StepUpForm):
    """An endpoint to be disabled."""

    permission = Permission.webhook_manage


class RotateForm(StepUpForm):
    """Another secret for an endpoint."""

    permission = Permission.webhook_manage
    at_once = BooleanField(_l("Others may know the old secret: end it at once"))


class WebhookForm(StepUpForm):
    """A new webhook endpoint."""

    permission = Permission.webhook_manage
    url = StringField(_l("Address that is called"), [InputRequired(), Length(max=2_000)])
    kinds = TextAreaField(_l("Which entries it is told of"), [Optional(), Length(max=2_000)])


class ExportForm(Form):
    """Which table, as what."""

    table = SelectField(
        _l("Table"),
        choices=lambda: [(name, one.title.render(language())) for name, one in exports.TABLES.items()],
    )
    kind = RadioField(
        _l("Kind of file"), choices=[(kind, kind.upper()) for kind in tabular.TYPES], default="xlsx"
    )
