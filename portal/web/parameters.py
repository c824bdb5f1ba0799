"""Read query parameters, file names and redirect targets safely."""

from __future__ import annotations

import unicodedata

from flask import request
from werkzeug.datastructures import FileStorage


def get_int_parameter(name: str, default: int, most: int = 99_999_999) -> int:
    """Return the query parameter *name* as an integer from 1 to *most*, or *default* if it is not one."""
    text = request.args.get(name, "")
    number = int(text) if text.isascii() and text.isdigit() and len(text) < 20 else 0
    return number if 1 <= number <= most else default


def get_upload_name(upload: FileStorage | None) -> str:
    """Return the last 200 characters of an upload's file name, or an empty string if there is no upload.

    Non-printable characters are removed: RFC 8187 allows a line break in a name, but it would be invalid in
    the header of a later download.
    """
    name = upload.filename or "" if upload is not None else ""
    return "".join(char for char in name if char.isprintable())[-200:]


def validate_local_path(target: str | None) -> str | None:
    """Return *target* if it is a local path, else None. Prevents open redirects to another host."""
    if not target or not target.startswith("/") or target.startswith(("//", "/\\")):
        return None
    return None if any(unicodedata.category(c) == "Cc" or c == "\\" for c in target) else target
