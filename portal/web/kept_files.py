"""Keep the files of a form that is shown again, because a browser cannot refill a file input.

A page that shows the form again stores its files as pending uploads, and sends a token for each in
`KEPT_FIELD`. The next request gets them back in ``request.files``, so views treat them as new uploads.
A token finds its file only in the same session and at the same path. Public pages keep no files.

A view whose page already carries a file's content closes the upload, which is then not kept.

Verify, restoring, the seal's certificate and pages before an emailed code keep no files either.
"""

import io
import secrets
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from flask import current_app, g, request
from flask_login import current_user
from werkzeug.datastructures import FileStorage, ImmutableMultiDict
from werkzeug.exceptions import RequestEntityTooLarge

from portal.core.digest import digest_of
from portal.lib.storage.backend import StorageBackend, StorageUnavailableError
from portal.lib.storage.pending_uploads import PendingUploadStore
from portal.web.context import SAFE_METHODS, get_signed_in_user
from portal.web.installation import current_temp_files
from portal.web.parameters import get_upload_name

KEPT_FIELD: Final = "kept_files"


@dataclass(frozen=True)
class ChosenFile:
    """A submitted file. ``token`` is None if it could not be kept, and the user must choose it again."""

    name: str
    token: str | None


def keeps_no_files[View: Callable[..., object]](view: View) -> View:
    """Declare that a view's uploads are secret, and must not wait in the file store."""
    view.keeps_no_files = True  # type: ignore[attr-defined]  # read by _may_keep
    return view


def list_uploads(field: str) -> list[FileStorage]:
    """Return the files submitted in *field* that no view has closed, new ones first."""
    return [upload for upload in request.files.getlist(field) if upload and not upload.closed]


def keep_files(field: str, uploads: Iterable[FileStorage]) -> list[ChosenFile]:
    """Store the *uploads* of *field* until the form is submitted again."""
    return [ChosenFile(get_upload_name(upload), _keep(field, upload)) for upload in uploads]


def keep_all_files() -> list[ChosenFile]:
    """Store every submitted file, for a page that carries the form in hidden fields."""
    return [file for field in request.files for file in keep_files(field, list_uploads(field))]


def restore_files() -> None:
    """Add the kept files to the request's uploads. New files come first, so a single-file field uses one.

    Sets ``g.lost_files`` to the name of a file that is gone, by field. Raises `RequestEntityTooLarge` if the
    files together exceed the route's limit.
    """
    if request.method in SAFE_METHODS or not _may_keep() or KEPT_FIELD not in request.form:
        return
    files, size = list(request.files.items(multi=True)), request.content_length or 0
    g.kept_tokens, g.lost_files = {}, {}
    for token in dict.fromkeys(request.form.getlist(KEPT_FIELD)):
        field, _, name = token.partition("/")[2].partition("/")
        if (data := _get_backend().read(_build_object_name(token))) is None:
            g.lost_files[field] = name
            continue
        size += len(data)
        if size > (request.max_content_length or size):
            raise RequestEntityTooLarge
        upload = FileStorage(io.BytesIO(data), name, field)
        g.kept_tokens[upload] = token
        files.append((field, upload))
    # A browser sends an empty part for an input without a file, and a field takes its first part.
    request.files = ImmutableMultiDict(sorted(files, key=lambda pair: not pair[1]))


def _keep(field: str, upload: FileStorage) -> str | None:
    tokens: dict[FileStorage, str] = g.setdefault("kept_tokens", {})
    if upload not in tokens and _may_keep():
        token = f"{secrets.token_hex(16)}/{field}/{get_upload_name(upload) or 'file'}"
        upload.seek(0)
        with suppress(StorageUnavailableError):
            _get_backend().write(_build_object_name(token), upload.read())
            tokens[upload] = token
    return tokens.get(upload)


def _may_keep() -> bool:
    view = current_app.view_functions.get(request.endpoint or "")
    is_private = getattr(view, "access", "public") != "public"
    return is_private and not hasattr(view, "keeps_no_files") and current_user.is_authenticated


def _get_backend() -> StorageBackend:
    return PendingUploadStore(current_temp_files()).get_person_store(get_signed_in_user().person_id).backend


def _build_object_name(token: str) -> str:
    return digest_of([get_signed_in_user().session_id, request.path, token]).removeprefix("sha256:")
