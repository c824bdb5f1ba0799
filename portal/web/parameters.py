"""Read query parameters, file names and redirect targets safely."""

from __future__ import annotations

import unicodedata

from flask import request
from werkzeug.datastructures import FileStorage


def whole_number(name: str, default: int, most: int = 99_999_999) -> int:
    """The number *name* of the page's query: 1 … *most*; *default* for anything else."""
    text = request.args.get(name, "")
    number = int(text) if text.isascii() and text.isdigit() and len(text) < 20 else 0
    return number if 1 <= number <= most else default


def name_sent(upload: FileStorage | None) -> str:
    """What a file that was sent is called, in at most 200 characters; empty where none was sent.

    Without what cannot be seen: a line break, which RFC 8187 lets into a name, cannot stand in the header
    with which the file is given out again.
    """
    name = upload.filename or "" if upload is not None else ""
    return "".join(one for one in name if one.isprintable())[-200:]


def local_path(target: str | None) -> str | None:
    """*target* if it is a path of this portal, never one that a browser reads as another host; else None."""
    if not target or not target.startswith("/") or target.startswith(("//", "/\\")):
        return None
    return None if any(unicodedata.category(c) == "Cc" or c == "\\" for c in target) else target
