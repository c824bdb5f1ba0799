"""Keep what a user entered on Review while they visit other pages.

The entries are a temporary file, and the session cookie holds its digest, so they end at sign-out.
Passwords, codes and confirmations are never kept.
"""

from __future__ import annotations

import json
from typing import Final

from flask import request, session
from flask_wtf.csrf import generate_csrf
from werkzeug.datastructures import MultiDict

from portal.core.errors import NotFound
from portal.sending.review import Review
from portal.web.form_recovery import is_preserved
from portal.web.installation import current_temp_files

_SESSION_KEY: Final = "review_entries"
_MAX_LETTERS: Final = 5
_NOT_KEPT: Final = frozenset({"seen", "do", "start", "accept_typed_signatories"})


def store_entries(review: Review) -> None:
    """Keep the submitted form in place of the letter's earlier entries."""
    fields = {
        name: values
        for name, values in request.form.lists()
        if name not in _NOT_KEPT and is_preserved(request.endpoint, name)
    }
    digest = current_temp_files().put(json.dumps(fields).encode())
    discard_entries(review)
    session[_SESSION_KEY] = [*session[_SESSION_KEY], (_get_key(review), digest)][-_MAX_LETTERS:]


def discard_entries(review: Review) -> None:
    """Let the letter's next Review start from its saved terms."""
    session[_SESSION_KEY] = [pair for pair in session.get(_SESSION_KEY, ()) if pair[0] != _get_key(review)]


def load_entries(review: Review) -> MultiDict[str, str] | None:
    """Return the entries as the current page would submit them, or None if there are none."""
    if not (digest := dict(session.get(_SESSION_KEY, ())).get(_get_key(review))):
        return None
    try:
        fields = json.loads(current_temp_files().get(digest))
    except NotFound:  # The temporary file has expired.
        return None
    return MultiDict({**fields, "seen": review.digest, "csrf_token": generate_csrf()})


def _get_key(review: Review) -> str:
    """Return a key that changes if a colleague sends the letter, whose terms then take precedence."""
    return review.open_round.id if review.open_round else review.letter.id
