"""Keep a form in the browser's cookie while it waits for an emailed code, so that its page can be closed.

A form is kept with its digests, whole or not at all. It proves nothing, and is checked again when it is sent.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Any, Final, TypeVar

from flask import session as cookie
from werkzeug.datastructures import MultiDict

from portal.core.i18n.messages import msg
from portal.signoffs.forms.links import CodeForm
from portal.signoffs.views.unsent_answers import fits_in_cookie
from portal.web.context import current_actor
from portal.web.responses import flash_problem

WAITING_FORMS_KEY: Final = "waiting_forms"
_LIFETIME: Final = timedelta(minutes=30)
"""Longer than a code's, so that an expired code can be replaced without retyping."""
_MAX_FORMS: Final = 3
_TOO_LONG_MESSAGE: Final = msg(
    "What you entered was too long to keep, and has not been sent. Enter it again. "
    "You can then use the code that we have already sent, until it expires."
)

_Form = TypeVar("_Form", bound=CodeForm)


def save_form(key: str, form: CodeForm) -> None:
    """Keep the form under *key*. If the cookie cannot hold it, record only that it was lost."""
    others = [entry for entry in _list_entries() if entry["key"] != key][: _MAX_FORMS - 1]
    entry = {"key": key, "until": int((current_actor().at + _LIFETIME).timestamp())}
    whole = entry | {"values": [list(pair) for pair in form.list_hidden_values()]}
    fits = fits_in_cookie({WAITING_FORMS_KEY: [whole, *others]})
    cookie[WAITING_FORMS_KEY] = [whole if fits else entry, *others]


def has_form(key: str) -> bool:
    """Return True if `restore_form` would return a form."""
    return any(entry["key"] == key and "values" in entry for entry in _list_entries())


def restore_form(key: str, form_class: type[_Form]) -> _Form | None:
    """Return the form kept under *key*, if any. If it was lost, say so on the page that is shown next."""
    entry = next((entry for entry in _list_entries() if entry["key"] == key), None)
    if entry is None:
        return None
    if "values" not in entry:
        flash_problem(_TOO_LONG_MESSAGE)
        return None
    return form_class(formdata=MultiDict(entry["values"]))


def discard_forms(prefix: str) -> None:
    """Delete the forms whose keys start with *prefix*, once their code has been accepted."""
    if WAITING_FORMS_KEY in cookie:
        cookie[WAITING_FORMS_KEY] = [
            entry for entry in _list_entries() if not entry["key"].startswith(prefix)
        ]


def _list_entries() -> list[dict[str, Any]]:
    now = current_actor().at.timestamp()
    return [entry for entry in cookie.get(WAITING_FORMS_KEY, ()) if now < entry["until"]]
