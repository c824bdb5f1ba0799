"""Preserve the input of a rejected form, so that it can be shown and submitted again.

Passwords and tokens are never preserved, and files only through `portal.web.kept_files`. Input carried
through a sign-in is signed, so only data that was submitted to this portal is offered for resubmission.
"""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import urlsplit

from flask import current_app, request, url_for
from itsdangerous import BadData, URLSafeTimedSerializer
from markupsafe import escape
from werkzeug.exceptions import HTTPException, MethodNotAllowed
from wtforms import BooleanField, HiddenField, SelectField

from portal.core.i18n.messages import msg
from portal.web.context import SAFE_METHODS, current_language
from portal.web.forms import SEAT_FIELD, clean_input, find_form_field
from portal.web.kept_files import KEPT_FIELD, keep_all_files
from portal.web.parameters import validate_local_path

_SENSITIVE_FIELDS: Final = re.compile(
    r"password|token|secret|passkey|code$|^(old|new|recovery)$", re.IGNORECASE
)
_INTERNAL_FIELDS: Final = frozenset(
    {
        SEAT_FIELD,
        KEPT_FIELD,
        "next",
        "back",
        "kept",
        "keep_passages",
        "do",
        "version",
        "key",
        "shown",
        "previewed",
        "checked",
        "revision",
        "submission",
        "consents",
        "entries",
        "table",
        "import-settings",
        "import-state",
        "update-preview",
    }
)
_EDITOR_FIELDS: Final = re.compile(
    r"_document$|^(began|conflicts|version)_|^(saved|opened)_recipient$"
    r"|^(instead_of|shown_list|detected|paste_notices|import_doubts|uploads)$"
)
_ID_OR_DIGEST: Final = re.compile(r"(?:sha256:)?[0-9a-f]{32,64}")
_CHOICE_CODE: Final = re.compile(r"[a-z_]+|1")
"""What a checkbox, an option or a button submits. It means nothing without its label."""
_TEXT_FIELD_TYPES: Final = frozenset({"StringField", "TextAreaField", "EmailField", "URLField"})
_MAX_AGE_HOURS: Final = 12
MAX_SAVED_FORM_BYTES: Final = 8 << 20
"""The size limit of a public form that can carry a `SavedForm`, such as a whole letter or works list."""


def preserve_fields[View: Callable[..., object]](*names: str) -> Callable[[View], View]:
    """Declare that a view's fields *names* hold ordinary input, although their names suggest a credential."""

    def declare(view: View) -> View:
        view.preserved_fields = names  # type: ignore[attr-defined]  # read by is_preserved
        return view

    return declare


def is_preserved(endpoint: str | None, name: str) -> bool:
    """Return whether the field *name* of a form that was submitted to *endpoint* may be shown again."""
    view = current_app.view_functions.get(endpoint or "")
    return name in getattr(view, "preserved_fields", ()) or not _SENSITIVE_FIELDS.search(name)


@dataclass(frozen=True)
class SavedForm:
    """A form submission that was not processed: its target path and its fields as (name, value)."""

    path: str
    fields: tuple[tuple[str, str], ...]
    has_files: bool
    """Whether it had files that the user must choose again."""

    @property
    def filled_fields(self) -> tuple[tuple[str, str], ...]:
        """The fields that the user appears to have filled in, as (label, value). A label may be empty."""
        values = dict(self.fields)
        typed = (
            (name, _read_editor_text(values.get(f"{name}_document")) or value) for name, value in self.fields
        )
        filled = (
            _format_field(name, clean_input(value))
            for name, value in typed
            if value.strip()
            and not (
                name in _INTERNAL_FIELDS or _EDITOR_FIELDS.search(name) or _ID_OR_DIGEST.fullmatch(value)
            )
        )
        return tuple((label, value) for label, value in filled if label or not _CHOICE_CODE.fullmatch(value))

    def omit_shown(self, page: str) -> SavedForm:
        """Return the typed text for which the HTML *page* has no field, and which it does not show."""
        dropped = tuple(
            (name, value)
            for name, value in self.fields
            if getattr(find_form_field(name), "type", "") in _TEXT_FIELD_TYPES
            and f'name="{name}"' not in page
            and not all(str(escape(line.strip())) in page for line in value.splitlines())
        )
        return SavedForm(self.path, dropped, has_files=False)

    def sealed(self) -> str:
        """Serialize and sign the submission for a hidden field."""
        return _get_serializer().dumps([self.path, [list(pair) for pair in self.fields], self.has_files])


def _read_editor_text(document: str | None) -> str:
    """Return the words of a rich-text editor's JSON document, or "" if it is missing or malformed."""

    def flatten(node: dict[str, Any]) -> str:
        # A footnote keeps its content in its attributes.
        return node.get("text") or "".join([*node.get("content", ()), node.get("attrs", "")]).strip() + "\n"

    try:
        return str(json.loads(document, object_hook=flatten)).strip() if document else ""
    except ValueError, TypeError, RecursionError:
        return ""


def _format_field(name: str, value: str) -> tuple[str, str]:
    """Return a field's label and display value. The label is empty for a hidden or unknown field."""
    field = find_form_field(name)
    if field is None or isinstance(field, HiddenField):
        return "", value
    if isinstance(field, BooleanField):
        value = msg("yes").render(current_language())
    elif isinstance(field, SelectField) and isinstance(field.choices, list):
        value = next(
            (str(choice[1]) for choice in field.choices if isinstance(choice, tuple) and choice[0] == value),
            value,
        )
    return str(field.label.text), value


def capture_form(*, with_files: bool = False) -> SavedForm | None:
    """Capture the current request's form. Return None for a safe method or an unreadable form.

    *with_files* keeps its files too, for a page that submits the form again.
    """
    if request.method in SAFE_METHODS:
        return None
    # The field ``resumes`` skips the confirmation after signing in, so another site must not supply it.
    is_own_form = request.origin == request.host_url.rstrip("/")
    try:
        fields = tuple(
            (name, value)
            for name, value in request.form.items(multi=True)
            if is_preserved(request.endpoint, name) and (is_own_form or name != "resumes")
        )
        has_files = any(file.filename for file in request.files.values())
    except HTTPException, UnicodeError:
        return None
    if with_files:
        tokens = [file.token for file in keep_all_files()]
        fields += tuple(
            (KEPT_FIELD, token) for token in tokens if token and (KEPT_FIELD, token) not in fields
        )
        has_files = None in tokens
    path = validate_local_path(request.full_path.rstrip("?"))
    return SavedForm(path, fields, has_files) if path else None


def load_saved_form(text: str | None) -> SavedForm | None:
    """Load the output of `SavedForm.sealed`. Return None if it is invalid or more than 12 hours old."""
    if not text:
        return None
    try:
        path, fields, has_files = _get_serializer().loads(text, max_age=_MAX_AGE_HOURS * 3600)
    except BadData, ValueError:
        return None
    return SavedForm(path, tuple((name, value) for name, value in fields), has_files)


def _get_serializer() -> URLSafeTimedSerializer:
    return URLSafeTimedSerializer(current_app.config["WTF_CSRF_SECRET_KEY"], salt="rensho-kept-form")


def get_return_path() -> str:
    """Return a local path that accepts GET: the current page, else the referrer, else the home page."""
    for path in (request.full_path.rstrip("?"), get_referrer_path()):
        if validate_local_path(path) and path is not None and _accepts_get(path):
            return path
    return url_for("home.index")


def get_referrer_path() -> str | None:
    """Return the referrer's path if it is a page of this portal."""
    try:
        referrer = urlsplit(request.referrer or "")
    except ValueError:  # A malformed URL such as http://[
        return None
    path = referrer._replace(scheme="", netloc="", fragment="").geturl()
    return path if referrer.netloc == request.host else None


def _accepts_get(path: str) -> bool:
    """Return False if the route of *path* does not allow GET. An unknown path counts as allowed."""
    adapter = current_app.url_map.bind("localhost")
    try:
        adapter.match(urlsplit(path).path, method="GET")
    except MethodNotAllowed:
        return False
    except HTTPException:
        return True
    return True
