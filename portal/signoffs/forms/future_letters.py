"""The choice of whether a letter's new signer also signs the company's future letters."""

from __future__ import annotations

from flask_babel import lazy_gettext as _l
from wtforms import BooleanField, HiddenField

from portal.web.forms import Form


class FutureLettersForm(Form):
    """An unticked box submits nothing, so ``offers_future`` tells it from a client that has no such box."""

    future_letters = BooleanField(_l("Future letters too"))
    offers_future = HiddenField(render_kw={"value": "yes"})

    def get_future_choice(self) -> bool | None:
        """Return the *future_letters* argument of `request_signature`."""
        return bool(self.future_letters.data) if self.offers_future.data else None
