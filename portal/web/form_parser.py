"""Forms as they come over the line, read so that no form keeps a server busy.

Werkzeug limits forms with files. One without (``application/x-www-form-urlencoded``) may be as large as any
file (64 MB), and its reader turns ``%XX`` back one by one: 8 MB took 2.7 s of a processor, from anybody.
"""

from __future__ import annotations

import re
from binascii import a2b_qp
from collections.abc import Iterator
from typing import IO, Any, Final
from urllib.parse import unquote_to_bytes

from flask import Request
from werkzeug.exceptions import BadRequest, RequestEntityTooLarge
from werkzeug.formparser import FormDataParser

MOST_FIELDS: Final = 10_000
_ENCODED: Final = "application/x-www-form-urlencoded"
_STRAY: Final = re.compile(rb"%(?![0-9A-Fa-f]{2})")
_SHORT: Final = 100_000


class _Parser(FormDataParser):
    """As Werkzeug's, but for forms without files."""

    def parse(
        self,
        stream: IO[bytes],
        mimetype: str,
        content_length: int | None,
        options: dict[str, str] | None = None,
    ) -> Any:
        """The stream, the fields and the files. Raises `RequestEntityTooLarge`, `BadRequest`."""
        if mimetype != _ENCODED:
            rest, form, files = super().parse(stream, mimetype, content_length, options)
            if not all(isinstance(name, str) for name in (*form, *files)):  # RFC 7578 §4.2: each part has one
                raise BadRequest
            return rest, form, files
        most = self.max_form_memory_size
        if most is not None and (content_length or 0) > 3 * most:  # each byte may be written as three
            raise RequestEntityTooLarge
        return stream, self.cls(fields(stream.read(), most)), self.cls()


class SentRequest(Request):
    """A request whose forms are read so."""

    form_data_parser_class = _Parser


def fields(data: bytes, most_bytes: int | None = None) -> Iterator[tuple[str, str]]:
    """Names and values of an encoded form (WHATWG URL §5.1), which together have at most *most_bytes*.

    Raises `RequestEntityTooLarge`, also for more than `MOST_FIELDS`, and `BadRequest` for a long form that no
    browser wrote: they write a lone % as %25.
    """
    if data.count(b"&") >= MOST_FIELDS or (most_bytes is not None and len(data) > 3 * most_bytes):
        raise RequestEntityTooLarge
    if len(data) > _SHORT and _STRAY.search(data):
        raise BadRequest
    size = 0
    for part in filter(None, data.split(b"&")):
        name, _, value = part.partition(b"=")
        pair = _decoded(name), _decoded(value)
        size += sum(map(len, pair))
        if most_bytes is not None and size > most_bytes:
            raise RequestEntityTooLarge
        yield pair[0].decode("utf-8", "replace"), pair[1].decode("utf-8", "replace")


def _decoded(text: bytes) -> bytes:
    """*text* with its ``%XX`` as bytes and ``+`` as spaces.

    Python decodes quoted-printable (RFC 2045), which writes ``=XX``, in a loop of C: 8 MB in 0.5 s, not 2.7.
    """
    text = text.replace(b"+", b" ")
    if _STRAY.search(text):
        return unquote_to_bytes(text)
    return a2b_qp(text.replace(b"=", b"=3D").replace(b"%", b"="))
