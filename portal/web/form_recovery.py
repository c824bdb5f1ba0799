"""What somebody typed is not lost with a refused form: it is shown again, and can be sent again.

Passwords, tokens and files are never kept. What is carried through a sign-in is signed, so that only what
was sent to this portal is offered for sending.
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
    """A form that was not carried out: where it goes, and its fields as (name, value)."""

    path: str
    fields: tuple[tuple[str, str], ...]
    has_files: bool

    @property
    def typed(self) -> tuple[tuple[str, str], ...]:
        """The fields that a person filled in, as far as can be told: (label, value)."""
        return tuple(
            _as_shown(name, value)
            for name, value in self.fields
            if value.strip() and name not in _NOT_TYPED and not _MACHINE_TEXT.fullmatch(value)
        )

    def sealed(self) -> str:
        """The whole as one signed text, for a hidden field."""
        return _serializer().dumps([self.path, [list(pair) for pair in self.fields], self.has_files])


def _as_shown(name: str, value: str) -> tuple[str, str]:
    """In the page's words; as it was sent where the request was refused before it came to its form."""
    field = field_named(name)
    if field is None:
        return name, value
    if isinstance(field, BooleanField):
        value = msg("yes").render(language())
    elif isinstance(field, SelectField) and isinstance(field.choices, list):
        value = next(
            (str(one[1]) for one in field.choices if isinstance(one, tuple) and one[0] == value), value
        )
    return str(field.label.text), value


def kept() -> Kept | None:
    """What this request's form held; None for a request that reads, or whose form cannot be read."""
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
    """What `Kept.sealed` gave, at most twelve hours ago; None for anything else."""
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
    """A path of this portal that can be opened: this page's, else the one before it, else the start page."""
    for path in (request.full_path.rstrip("?"), _path_before()):
        if local_path(path) and path is not None and _opens(path):
            return path
    return url_for("desk.home")


def _path_before() -> str | None:
    """The path of the page that led here, if it is one of this portal."""
    try:
        before = urlsplit(request.referrer or "")
    except ValueError:  # http://[ is no address
        return None
    theirs = before._replace(scheme="", netloc="", fragment="").geturl()
    return theirs if before.netloc == request.host else None


def _opens(path: str) -> bool:
    """Whether a GET of *path* is meant to be answered; an address that does not exist may be asked too."""
    adapter = current_app.url_map.bind("localhost")
    try:
        adapter.match(urlsplit(path).path, method="GET")
    except MethodNotAllowed:
        return False
    except HTTPException:
        return True
    return True
