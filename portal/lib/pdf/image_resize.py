"""Pictures that people give, made ready for print: small, opaque, without what a camera wrote into them."""

from __future__ import annotations

import io
from collections.abc import Sequence
from typing import Final

from PIL import Image, ImageOps, UnidentifiedImageError

from portal.lib.pdf.images import Unusable

KINDS: Final = ("PNG", "JPEG", "WEBP", "GIF")
"""What is decoded; other formats have decoders that nobody here needs, and their mistakes with them."""
MOST_PIXELS: Final = 50_000_000
"""Of a picture that is decoded: 50 MP take 200 MB for a moment."""
_QUALITY: Final = 82


def photograph(data: bytes, most: tuple[int, int]) -> bytes:
    """A JPEG of at most *most* (width, height) pixels of the picture in *data*; of a moving one, the first.

    Raises `Unusable` for anything but a picture of one of `KINDS`.
    """
    out = io.BytesIO()
    _opaque(data, most).save(out, "JPEG", quality=_QUALITY, optimize=True)
    return out.getvalue()


def drawing(data: bytes, most: tuple[int, int]) -> bytes:
    """As `photograph`, a PNG, whose edges stay sharp: for logos and seals."""
    out = io.BytesIO()
    _opaque(data, most).save(out, "PNG", optimize=True)
    return out.getvalue()


def in_a_row(pictures: Sequence[bytes], height: int, apart: int) -> bytes:
    """A PNG of these pictures side by side on white, all of this height (pixels), *apart* from one another.

    It is as wide as `row_width` says. Only for files that `photograph` or `drawing` made.
    """
    shown = []
    for data in pictures:
        with Image.open(io.BytesIO(data)) as found:
            shown.append(found.convert("RGB").resize((row_width([found.size], height, 0), height)))
    row = Image.new("RGB", (row_width([one.size for one in shown], height, apart), height), "white")
    left = 0
    for one in shown:
        row.paste(one, (left, 0))
        left += one.width + apart
    out = io.BytesIO()
    row.save(out, "PNG", optimize=True)
    return out.getvalue()


def row_width(sizes: Sequence[tuple[int, int]], height: int, apart: int) -> int:
    """The width in pixels of pictures of these sizes (width, height) in a row of this height."""
    return sum(max(1, round(wide * height / high)) for wide, high in sizes) + apart * (len(sizes) - 1)


def _opaque(data: bytes, most: tuple[int, int]) -> Image.Image:
    """The picture upright on white, in RGB, no larger than *most*, never enlarged."""
    try:
        with Image.open(io.BytesIO(data), formats=KINDS) as found:
            if found.width * found.height > MOST_PIXELS:
                raise Unusable("it has too many pixels")
            upright = ImageOps.exif_transpose(found).convert("RGBA")
    except (UnidentifiedImageError, OSError, SyntaxError, ValueError, Image.DecompressionBombError) as error:
        if isinstance(error, Unusable):
            raise
        raise Unusable("it is no picture, or a broken one") from error
    upright.thumbnail(most, Image.Resampling.LANCZOS)
    paper = Image.new("RGB", upright.size, "white")
    paper.paste(upright, mask=upright.getchannel("A"))
    return paper
