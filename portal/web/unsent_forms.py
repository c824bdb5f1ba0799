"""Keep what a user entered in a form while they reload it or visit other pages.

`static/js/52-unsent-entries.js` posts the entries. They are a temporary file, and the session cookie holds
its digest, so they end at sign-out. Passwords, codes and confirmations are never kept.
"""

from __future__ import annotations

import json
from typing import Final

from flask import request, session
from flask_wtf.csrf import generate_csrf
from werkzeug.datastructures import MultiDict

from portal.core.errors import NotFound
from portal.web.form_recovery import is_preserved
from portal.web.installation import current_temp_files

_SESSION_KEY: Final = "review_entries"
_MAX_FORMS: Final = 8
_NOT_KEPT: Final = frozenset({"seen", "do", "accept_typed_signatories"})


def store_form(key: str, *, omit: str = "") -> None:
    """Keep the submitted form, without the field *omit*, in place of any earlier one with this *key*."""
    fields = {
        name: values
        for name, values in request.form.lists()
        if name not in {*_NOT_KEPT, omit} and is_preserved(request.endpoint, name)
    }
    digest = current_temp_files().put(json.dumps(fields).encode())
    discard_form(key)
    session[_SESSION_KEY] = [*session[_SESSION_KEY], (key, digest)][-_MAX_FORMS:]


def discard_form(key: str) -> None:
    """Let the form start from its defaults again."""
    session[_SESSION_KEY] = [pair for pair in session.get(_SESSION_KEY, ()) if pair[0] != key]


def load_form(key: str, **current: str) -> MultiDict[str, str] | None:
    """Return the kept entries with the *current* values added, or None if there are none."""
    if not (digest := dict(session.get(_SESSION_KEY, ())).get(key)):
        return None
    try:
        fields = json.loads(current_temp_files().get(digest))
    except NotFound:  # The temporary file has expired.
        return None
    return MultiDict({**fields, **current, "csrf_token": generate_csrf()})
