"""PNG and JPEG files put into a PDF as they are.

A JPEG is a DCTDecode stream (ISO 32000-1, 7.4.8). The compressed lines of a PNG that is not interlaced and
has no alpha are, byte for byte, a FlateDecode stream with the PNG predictor (7.4.4.4). So nothing is decoded
or packed anew: same file, same bytes, whatever zlib is installed.
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from hashlib import sha256
from typing import Any

from reportlab.pdfbase.pdfdoc import PDFArray, PDFDictionary, PDFName

from portal.core.digest import digest_bytes
from portal.lib.pdf.text.font_subsets import Stream

_SIGNATURE = b"\x89PNG\r\n\x1a\n"
_JPEG = b"\xff\xd8\xff"
_FRAMES = frozenset({0xC0, 0xC1, 0xC2})
"""Markers of the frame header of a JPEG that PDF readers decode: baseline, extended, progressive."""
GREY, RGB, PALETTE = 0, 2, 3
"""Kinds of colours (`Picture.colours`), as PNG numbers them."""


class Unusable(ValueError):  # noqa: N818 - reads as what happened
    """The file is no PNG of the kind that can be put into a PDF as it is; the text says why."""


@dataclass(frozen=True)
class Picture:
    """A PNG. `width` and `height` in pixels; `lines` its compressed lines; `palette` RGB, for `colours` 3."""

    width: int
    height: int
    bits: int
    colours: int
    palette: bytes
    lines: bytes

    @property
    def digest(self) -> str:
        """The SHA-256 of what is drawn, in hexadecimal digits."""
        head = struct.pack(">IIBB", self.width, self.height, self.bits, self.colours)
        return sha256(head + self.palette + self.lines).hexdigest()

    def blank_lines(self) -> tuple[int, ...]:
        """The lines of pixels that are of one colour from edge to edge.

        Found are those that are stored as they are (filter 0), as they are wherever there is a palette.
        """
        samples = 3 if self.colours == RGB else 1
        length = (self.width * self.bits * samples + 7) // 8
        data = zlib.decompress(self.lines)
        stored = (data[at + 1 : at + 1 + length] for at in range(0, len(data), length + 1))
        return tuple(
            number
            for number, line in enumerate(stored)
            if data[number * (length + 1)] == 0 and line == line[:samples] * (length // samples)
        )

    def stream(self) -> Stream:
        """The image as a PDF stream; an entry for each property that the lines need to be read."""
        samples = 3 if self.colours == RGB else 1
        space = {GREY: PDFName("DeviceGray"), RGB: PDFName("DeviceRGB")}.get(self.colours) or PDFArray(
            [
                PDFName("Indexed"),
                PDFName("DeviceRGB"),
                len(self.palette) // 3 - 1,
                f"<{self.palette.hex().upper()}>",
            ]
        )
        predictor = {
            "Predictor": 15,
            "Colors": samples,
            "BitsPerComponent": self.bits,
            "Columns": self.width,
        }
        entries = {
            "Type": PDFName("XObject"),
            "Subtype": PDFName("Image"),
            "Width": self.width,
            "Height": self.height,
            "BitsPerComponent": self.bits,
            "ColorSpace": space,
            "Filter": PDFName("FlateDecode"),
            "DecodeParms": PDFDictionary(predictor),
        }
        return Stream(entries, self.lines, packed=False)


@dataclass(frozen=True)
class Photograph:
    """A JPEG in the colours of a screen. `width` and `height` in pixels; `data` the whole file."""

    width: int
    height: int
    data: bytes

    @property
    def digest(self) -> str:
        """The SHA-256 of the file, in hexadecimal digits."""
        return sha256(self.data).hexdigest()

    def stream(self) -> Stream:
        """The image as a PDF stream."""
        entries = {
            "Type": PDFName("XObject"),
            "Subtype": PDFName("Image"),
            "Width": self.width,
            "Height": self.height,
            "BitsPerComponent": 8,
            "ColorSpace": PDFName("DeviceRGB"),
            "Filter": PDFName("DCTDecode"),
        }
        return Stream(entries, self.data, packed=False)


Image = Picture | Photograph


def read_image(data: bytes) -> Image:
    """The picture in a PNG or JPEG file. Raises `Unusable`."""
    return read_jpeg(data) if data.startswith(_JPEG) else read_png(data)


def described(data: bytes) -> dict[str, Any]:
    """What a record says of the picture in a PNG or JPEG file.

    ``file`` is the digest of the file, ``drawn`` that of what is printed (`Picture.digest`), ``width`` and
    ``height`` are in pixels. Raises `Unusable`.
    """
    image = read_image(data)
    size = {"width": image.width, "height": image.height}
    return {"file": digest_bytes(data), "drawn": image.digest, **size}


def read_jpeg(data: bytes) -> Photograph:
    """The picture in a JPEG file (ISO/IEC 10918-1) of three colours and 8 bits each. Raises `Unusable`."""
    at = 2
    while at + 10 <= len(data) and data.startswith(_JPEG) and data[at] == 0xFF:
        kind, (length,) = data[at + 1], struct.unpack_from(">H", data, at + 2)
        if kind in _FRAMES:
            bits, height, width, colours = struct.unpack_from(">BHHB", data, at + 4)
            if (bits, colours) != (8, 3):
                raise Unusable("it has not three colours of 8 bits")
            return Photograph(width, height, data)
        at += 2 + length
    raise Unusable("it is no JPEG file, or cut off")


def read_png(data: bytes) -> Picture:
    """The picture in a PNG file (ISO/IEC 15948). Raises `Unusable`."""
    if not data.startswith(_SIGNATURE):
        raise Unusable("it is no PNG file")
    parts: dict[bytes, bytes] = {}
    for kind, body in _chunks(data):
        parts[kind] = parts.get(kind, b"") + body
    header, lines = parts.get(b"IHDR", b""), parts.get(b"IDAT", b"")
    if len(header) != 13 or not lines:
        raise Unusable("the file is cut off")
    width, height, bits, colours, _packing, _filter, interlaced = struct.unpack(">IIBBBBB", header)
    if b"tRNS" in parts or colours not in {GREY, RGB, PALETTE}:
        raise Unusable("it is transparent")
    if interlaced:
        raise Unusable("it is interlaced")
    return Picture(width, height, bits, colours, parts.get(b"PLTE", b""), lines)


def _chunks(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """The kinds and bodies of a PNG's chunks, in order."""
    at = len(_SIGNATURE)
    while at + 8 <= len(data):
        (length,) = struct.unpack_from(">I", data, at)
        yield data[at + 4 : at + 8], data[at + 8 : at + 8 + length]
        at += 12 + length
