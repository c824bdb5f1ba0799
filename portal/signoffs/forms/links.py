"""Forms for signing through a personal link, and for passing a request on to a colleague."""

from __future__ import annotations

from enum import StrEnum
from typing import Final

from flask_babel import lazy_gettext as _l
from wtforms import HiddenField, StringField
from wtforms.validators import InputRequired, Length

from portal.signoffs.forms.answers import SignoffForm
from portal.signoffs.models import Decision
from portal.web.forms import Form


class LinkTask(StrEnum):
    """What the signer wants to do once the emailed code is entered."""

    sign = "sign"
    works = "works"
    logo = "logo"
    comment = "comment"
    delegate = "delegate"
    view = "view"


_NOT_CARRIED: Final = frozenset({"csrf_token", "email_code", "password", "code", "passkey"})


class CodeForm(Form):
    """Input given through a personal link. Nothing is stored until the code page posts it again."""

    task = HiddenField(filters=[lambda task: task if task in set(LinkTask) else LinkTask.sign])
    email_code = StringField(
        _l("Six-digit code"), render_kw={"autocomplete": "one-time-code", "inputmode": "numeric"}
    )

    def carried(self) -> list[tuple[str, str]]:
        """Return the names and values that the code page repeats as hidden fields."""
        return [
            (field.name, "y" if field.data is True else str(field.data))
            for field in self
            if field.data and field.name not in _NOT_CARRIED
        ]


class LinkForm(CodeForm, SignoffForm):
    """An answer given through a personal link."""

    @property
    def approves(self) -> bool:
        """Whether the selected decision is an approval."""
        return self.decision.data in {Decision.approve, Decision.approve_with_reservation}


class ColleagueForm(Form):
    """The colleague who should sign, or upload the works list."""

    name = StringField(_l("Their full name"), validators=[InputRequired(), Length(max=200)])
    email = StringField(
        _l("Their email address"),
        validators=[InputRequired(), Length(max=254)],
        render_kw={"inputmode": "email"},
    )
