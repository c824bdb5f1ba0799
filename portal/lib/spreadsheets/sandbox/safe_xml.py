"""XML read without a document type, so that it can neither grow nor fetch anything."""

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
    """Read *pieces* of one document; names come as ``namespace}name``. Raises `Refused`."""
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
    except (expat.ExpatError, LookupError) as error:  # LookupError: an encoding that does not exist
        raise Refused("damaged") from error


def elements(data: bytes, *names: str) -> list[tuple[str, Attributes]]:
    """The elements of these names in a small document, without their namespaces. Raises `Refused`."""
    found: list[tuple[str, Attributes]] = []

    def start(name: str, attributes: Attributes) -> None:
        if local(name) in names:
            found.append((local(name), {local(key): value for key, value in attributes.items()}))
            if len(found) > MAX_PARTS:
                raise Refused("parts")

    parse([data], start)
    return found


def local(name: str) -> str:
    """A name without its namespace."""
    return name.rpartition("}")[2]
