"""Preserve the input of a rejected form, so that it can be shown and submitted again.

Passwords, tokens and files are never preserved. Input carried through a sign-in is signed, so only data that
was submitted to this portal is offered for resubmission.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

from flask import current_app, request, url_for
from itsdangerous import BadData, URLSafeTimedSerializer
from werkzeug.exceptions import HTTPException, MethodNotAllowed
from wtforms import BooleanField, SelectField

from portal.core.i18n.messages import msg
from portal.web.context import language
from portal.web.forms import SEAT_FIELD, field_named
from portal.web.parameters import local_path

_READS: Final = frozenset({"GET", "HEAD", "OPTIONS"})
_NEVER: Final = re.compile(r"password|token|secret|passkey|code$|^(old|new)$", re.IGNORECASE)
_NOT_TYPED: Final = frozenset(
    {
        SEAT_FIELD,
        "next",
        "kept",
        "do",
        "version",
        "key",
        "shown",
        "revision",
        "submission",
        "consents",
        "table",
    }
)
_MACHINE_TEXT: Final = re.compile(r"(?:sha256:)?[0-9a-f]{32,64}")
_HOURS: Final = 12


@dataclass(frozen=True)
class Kept:
    """A form submission that was not processed: its target path and its fields as (name, value)."""

    path: str
    fields: tuple[tuple[str, str], ...]
    has_files: bool

    @property
    def typed(self) -> tuple[tuple[str, str], ...]:
        """The fields that the user appears to have filled in, as (label, value)."""
        return tuple(
            _as_shown(name, value)
            for name, value in self.fields
            if value.strip() and name not in _NOT_TYPED and not _MACHINE_TEXT.fullmatch(value)
        )

    def sealed(self) -> str:
        """Serialize and sign the submission for a hidden field."""
        return _serializer().dumps([self.path, [list(pair) for pair in self.fields], self.has_files])


def _as_shown(name: str, value: str) -> tuple[str, str]:
    """Return a field's label and display value, or the raw pair if no form was built for the request."""
    field = field_named(name)
    if field is None:
        return name, value
    if isinstance(field, BooleanField):
        value = msg("yes").render(language())
    elif isinstance(field, SelectField) and isinstance(field.choices, list):
        value = next(
            (str(choice[1]) for choice in field.choices if isinstance(choice, tuple) and choice[0] == value),
            value,
        )
    return str(field.label.text), value


def kept() -> Kept | None:
    """Capture the current request's form. Return None for a safe method or an unreadable form."""
    if request.method in _READS:
        return None
    try:
        fields = tuple((k, v) for k, v in request.form.items(multi=True) if not _NEVER.search(k))
        has_files = any(file.filename for file in request.files.values())
    except (HTTPException, UnicodeError):
        return None
    path = local_path(request.full_path.rstrip("?"))
    return Kept(path, fields, has_files) if path else None


def unsealed(text: str | None) -> Kept | None:
    """Load the output of `SavedForm.sealed`. Return None if it is invalid or more than 12 hours old."""
    if not text:
        return None
    try:
        path, fields, has_files = _serializer().loads(text, max_age=_HOURS * 3600)
    except (BadData, ValueError):
        return None
    return Kept(path, tuple((name, value) for name, value in fields), has_files)


def _serializer() -> URLSafeTimedSerializer:
    return URLSafeTimedSerializer(current_app.config["WTF_CSRF_SECRET_KEY"], salt="rensho-kept-form")


def readable_path() -> str:
    """Return a local path that accepts GET: the current page, else the referrer, else the home page."""
    for path in (request.full_path.rstrip("?"), _path_before()):
        if local_path(path) and path is not None and _opens(path):
            return path
    return url_for("desk.home")


def _path_before() -> str | None:
    """Return the referrer's path if it is a page of this portal."""
    try:
        referrer = urlsplit(request.referrer or "")
    except ValueError:  # A malformed URL such as http://[
        return None
    path = referrer._replace(scheme="", netloc="", fragment="").geturl()
    return path if referrer.netloc == request.host else None


def _opens(path: str) -> bool:
    """Return False if the route of *path* does not allow GET. An unknown path counts as allowed."""
    adapter = current_app.url_map.bind("localhost")
    try:
        adapter.match(urlsplit(path).path, method="GET")
    except MethodNotAllowed:
        return False
    except HTTPException:
        return True
    return True
