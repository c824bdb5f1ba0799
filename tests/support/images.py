"""Generate image files."""

import io
import struct
import zlib

from PIL import Image


def make_image(mode="RGB", size=(300, 200), kind="PNG", **options):
    out = io.BytesIO()
    Image.new(mode, size, options.pop("colour", "teal")).save(out, kind, **options)
    return out.getvalue()


def make_png(colour):
    """Return an image for a letterhead, a signature or a chart."""
    return make_image(size=(90, 30), colour=colour)


def png(width: int, height: int, *, mode: str = "P", first: int = 0, **options) -> bytes:
    """Return a PNG with a test pattern."""
    image = Image.new("RGB", (width, height))
    for x in range(width):
        for y in range(height):
            image.putpixel((x, y), ((x * 7 + first) % 256, (y * 11) % 256, (x * y) % 256))
    small = image.quantize(16, dither=Image.Dither.NONE) if mode == "P" else image.convert(mode)
    out = io.BytesIO()
    small.save(out, "PNG", optimize=True, **options)
    return out.getvalue()


def write_png(chunks: dict[bytes, bytes]) -> bytes:
    """Write these chunks, by type, without a library. They need not make a valid image."""
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
        for kind, data in chunks.items()
    )


def make_png_header(width=1, height=1):
    header = struct.pack(">IIBBBBB", width, height, 8, 0, 0, 0, 0)
    return write_png({b"IHDR": header, b"IDAT": zlib.compress(b"\0\0"), b"IEND": b""})
