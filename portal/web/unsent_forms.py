"""Keep what a user entered in a form while they reload it or visit other pages.

The entries are a temporary file, and the session cookie holds its digest, so they end at sign-out. Passwords,
codes and confirmations are never kept. `static/js/52-unsent-entries.js` posts the entries of staff's forms.
"""

import json
import secrets
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from flask import request, session
from flask_wtf.csrf import generate_csrf
from werkzeug.datastructures import MultiDict

from portal.core.errors import NotFound
from portal.lib.storage.backend import StorageUnavailableError
from portal.web.form_recovery import is_preserved
from portal.web.installation import current_temp_files

_SESSION_KEY: Final = "review_entries"
_MAX_FORMS: Final = 8
_NOT_KEPT: Final = frozenset(
    {"seen", "do", "accept_typed_signatories", "accept_moved_annexes", "accept_address"}
)


def write_entries(entries: Any, *, max_bytes: int | None = None) -> str | None:
    """Store a JSON value and return its digest, or None if it is too large or the file store has failed."""
    # The random value keeps two browsers from sharing a file that either may delete.
    data = json.dumps([secrets.token_hex(16), entries], ensure_ascii=False).encode()
    with suppress(StorageUnavailableError):
        return None if max_bytes and len(data) > max_bytes else current_temp_files().put(data)
    return None


def read_entries(digest: object) -> Any:
    """Return what `write_entries` stored, or None if it is gone."""
    if isinstance(digest, str):
        with suppress(NotFound, StorageUnavailableError):
            return json.loads(current_temp_files().get(digest))[1]
    return None


def delete_entries(digest: object) -> None:
    """Delete what `write_entries` stored, if anything. The sweep of temporary files covers a failure."""
    if isinstance(digest, str):
        with suppress(StorageUnavailableError):
            current_temp_files().remove(digest)


def store_form(key: str, *, omit: str = "") -> None:
    """Keep the submitted form, without the field *omit*, in place of any earlier one with this *key*."""
    fields = {
        name: values
        for name, values in request.form.lists()
        if name not in {*_NOT_KEPT, omit} and is_preserved(request.endpoint, name)
    }
    store_entries(key, fields)


def store_entries(key: str, fields: Mapping[str, Any]) -> None:
    """Keep the values of *fields* for `load_form`."""
    # The earlier file stays, because a reload can overtake this request and still name it.
    others = [pair for pair in session.get(_SESSION_KEY, ()) if pair[0] != key]
    session[_SESSION_KEY] = [*others, (key, write_entries(fields))][-_MAX_FORMS:]


def discard_form(key: str) -> None:
    """Let the form start from its defaults again."""
    digests = dict(session.get(_SESSION_KEY, ()))
    delete_entries(digests.pop(key, None))
    session[_SESSION_KEY] = list(digests.items())


def load_form(key: str, **current: str) -> MultiDict[str, str] | None:
    """Return the kept entries with the *current* values added, or None if there are none."""
    fields = read_entries(dict(session.get(_SESSION_KEY, ())).get(key))
    return None if fields is None else MultiDict({**fields, **current, "csrf_token": generate_csrf()})
