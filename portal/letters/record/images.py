"""The pictures that a letter prints: its record names them, and whoever lays it out is handed them. Pure.

A record has no room for pictures: it is read by people and by programs, and kept several times. It says
what is drawn by its digest (`portal.lib.pdf.images.described`). The pictures themselves stand once in the
PDF, where whoever checks the letter finds them again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from portal.lib.pdf.images import Image, read_image


def named(record: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """What the record says of each picture that is printed: logo, the association's seal, exhibits."""
    association = record["association"]
    yield from (association[part] for part in ("logo", "stamp") if association.get(part))
    yield from (one["picture"] for one in record.get("exhibits") or () if one.get("picture"))


def fetched(record: Mapping[str, Any], get: Callable[[str], bytes]) -> tuple[Image, ...]:
    """The pictures of a record; *get* gives the file of a digest (`portal.lib.storage.store.FileStore.get`)."""
    return tuple(read_image(get(one["file"])) for one in named(record))
