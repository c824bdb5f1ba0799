"""Parse XML with DTDs forbidden, which prevents entity expansion and external entities (XXE)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any
from xml.parsers import expat

from .safe_zip import MAX_PARTS, Refused

Attributes = dict[str, str]


def _no_type(*_about: Any) -> None:
    raise Refused("damaged")


def parse(
    pieces: Iterable[bytes],
    start: Callable[[str, Attributes], None],
    end: Callable[[str], object] | None = None,
    text: Callable[[str], None] | None = None,
) -> None:
    """Parse a document from *pieces*, reporting names as ``namespace}name``.

    Raises `WorkbookRejectedError` if it is malformed or has a DTD.
    """
    parser = expat.ParserCreate(namespace_separator="}")
    parser.buffer_text = True
    parser.StartDoctypeDeclHandler = _no_type
    parser.StartElementHandler = start
    if end is not None:
        parser.EndElementHandler = end
    if text is not None:
        parser.CharacterDataHandler = text
    try:
        for piece in pieces:
            parser.Parse(piece, False)
        parser.Parse(b"", True)
    except (expat.ExpatError, LookupError) as error:  # LookupError: an unknown encoding.
        raise Refused("damaged") from error


def elements(data: bytes, *names: str) -> list[tuple[str, Attributes]]:
    """Return the elements called *names* in a small document, with namespaces removed.

    Raises `WorkbookRejectedError` if the document is malformed or has too many of them.
    """
    matches: list[tuple[str, Attributes]] = []

    def start(name: str, attributes: Attributes) -> None:
        if local(name) in names:
            matches.append((local(name), {local(key): value for key, value in attributes.items()}))
            if len(matches) > MAX_PARTS:
                raise Refused("parts")

    parse([data], start)
    return matches


def local(name: str) -> str:
    """Return *name* without its namespace."""
    return name.rpartition("}")[2]
