"""The parts of a ZIP file, looked at without trusting what it says of itself; and small ones written anew."""

from __future__ import annotations

import io
import re
import struct
import zipfile
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

MAX_PARTS = 1_000
MAX_INFLATED = 320 << 20
"""Bytes of all parts together; 100,000 rows of 12 filled columns are about 100 MB."""
MAX_ROWS = 100_100
MAX_COLUMNS = 256
MAX_SMALL = 8 << 20
"""Bytes of a part that only says where things are."""
LONGEST = 1 << 20
"""Bytes without any tag among them; spreadsheet programs allow 32,767 characters in a cell."""
_BITE = 4 << 10
"""Packed bytes that are inflated at once: at most a thousand times as many come out."""
_ENCODING = re.compile(rb"encoding=[\"'](?!utf-8)", re.IGNORECASE)


class Refused(Exception):  # noqa: N818 - the outcome, not a fault
    """The file is not read; ``code`` is turned into a sentence by the parent."""

    def __init__(self, code: str, **params: Any) -> None:
        super().__init__(code)
        self.code, self.params = code, params


@dataclass(frozen=True)
class Part:
    """One part as it is packed: stored (0) or deflated (8), with the size and the sum it is said to have."""

    method: int
    size: int
    crc: int
    packed: memoryview

    def pieces(self) -> Iterator[bytes]:
        """What the part holds, bit by bit. Raises `Refused` where it is not what is said of it."""
        inflate = zlib.decompressobj(-15) if self.method == 8 else None
        size = crc = 0
        for start in range(0, len(self.packed), _BITE):
            piece = bytes(self.packed[start : start + _BITE])
            if inflate is not None:
                try:
                    piece = inflate.decompress(piece)
                except zlib.error as error:
                    raise Refused("damaged") from error
            size += len(piece)
            crc = zlib.crc32(piece, crc)
            if size > self.size:
                raise Refused("damaged")
            yield piece
        if size != self.size or crc != self.crc:
            raise Refused("damaged")

    def tags(self) -> Iterator[bytes]:
        """The pieces of an XML part, parted before a tag and never inside one. Raises `Refused`."""
        rest = b""
        for number, piece in enumerate(self.pieces()):
            if not number and (b"\0" in piece[:200] or _ENCODING.search(piece[:200])):
                raise Refused("damaged")  # anything but UTF-8 would hide what is searched for
            text = rest + piece
            cut = max(text.rfind(b"<"), 0)
            rest = text[cut:]
            if len(rest) > LONGEST:
                raise Refused("damaged")
            if cut:
                yield text[:cut]
        yield rest

    def small(self) -> bytes:
        """All that a part holds that can only be small."""
        if self.size > MAX_SMALL:
            raise Refused("inflates", most=MAX_SMALL >> 20)
        return b"".join(self.pieces())


def stored(data: bytes) -> Part:
    """A part that is made here."""
    return Part(0, len(data), zlib.crc32(data), memoryview(data))


def parts_of(data: bytes) -> dict[str, Part]:
    """The parts of a ZIP file by their names in small letters. Raises `Refused`."""
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            infos = archive.infolist()
    except (zipfile.BadZipFile, ValueError, OSError, NotImplementedError) as error:
        raise Refused("damaged") from error
    if len(infos) > MAX_PARTS or len({info.filename.lower() for info in infos}) != len(infos):
        raise Refused("parts")
    if any(info.flag_bits & 0x1 for info in infos):
        raise Refused("password")
    if sum(info.file_size for info in infos) > MAX_INFLATED:
        raise Refused("inflates", most=MAX_INFLATED >> 20)
    found = {}
    view = memoryview(data)
    for info in infos:
        head = data[info.header_offset : info.header_offset + 30]
        if len(head) < 30 or not head.startswith(b"PK\3\4"):
            raise Refused("damaged")
        begin = info.header_offset + 30 + sum(struct.unpack("<2H", head[-4:]))
        end = begin + info.compress_size
        if end > len(data) or info.compress_type not in {0, 8}:
            raise Refused("damaged")
        name = info.filename.lower().replace("\\", "/")  # some programs of Windows write them so
        found[name] = Part(info.compress_type, info.file_size, info.CRC, view[begin:end])
    return found


def archive_of(parts: dict[str, Part]) -> bytes:
    """A ZIP file of these parts and nothing else, so that its reader sees only what was looked at."""
    out = io.BytesIO()
    index = b""
    for name, part in parts.items():
        about = struct.pack(
            "<5H3L2H", 20, 0, part.method, 0, 33, part.crc, len(part.packed), part.size, len(name), 0
        )
        index += b"PK\1\2" + struct.pack("<H", 20) + about + struct.pack("<3H2L", 0, 0, 0, 0, out.tell())
        index += name.encode()
        out.write(b"PK\3\4" + about + name.encode())
        out.write(part.packed)
    where = out.tell()
    out.write(index + b"PK\5\6" + struct.pack("<4H2LH", 0, 0, len(parts), len(parts), len(index), where, 0))
    return out.getvalue()
