"""PNG files in a PDF: what comes out is, pixel for pixel, what went in."""

import io
import subprocess
from datetime import UTC, datetime
from pathlib import Path

import pytest
from PIL import Image

from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.images import UnusableImageError, read_png
from portal.lib.pdf.metadata import PdfMetadata

ABOUT = PdfMetadata("A picture", "Somebody", "en", datetime(2026, 11, 26, tzinfo=UTC))


def png(width: int, height: int, *, mode: str = "P", first: int = 0, **options) -> bytes:
    """A PNG with a pattern in it."""
    image = Image.new("RGB", (width, height))
    for x in range(width):
        for y in range(height):
            image.putpixel((x, y), ((x * 7 + first) % 256, (y * 11) % 256, (x * y) % 256))
    small = image.quantize(16, dither=Image.Dither.NONE) if mode == "P" else image.convert(mode)
    out = io.BytesIO()
    small.save(out, "PNG", optimize=True, **options)
    return out.getvalue()


def drawn(data: bytes) -> bytes:
    sheet = PdfCanvas(ABOUT)
    with sheet.marked(sheet.tags.root.add("Figure", alternative="A pattern")):
        sheet.picture(50, 400, 200, 100, read_png(data))
    return sheet.finish()


@pytest.mark.integration
@pytest.mark.parametrize("mode", ["P", "RGB", "L", "1"])
def test_a_picture_comes_back_as_it_was(tmp_path: Path, mode: str) -> None:
    data = png(61, 37, mode=mode)
    (tmp_path / "a.pdf").write_bytes(drawn(data))
    subprocess.run(["pdfimages", "-png", "a.pdf", "out"], cwd=tmp_path, check=True)
    with (
        Image.open(tmp_path / "out-000.png") as found,
        Image.open(io.BytesIO(data)) as given,
    ):
        assert found.convert("RGB").tobytes() == given.convert("RGB").tobytes()
    check = subprocess.run(["qpdf", "--check", tmp_path / "a.pdf"], capture_output=True, check=False)
    assert check.returncode == 0


def test_the_compressed_lines_are_those_of_the_file() -> None:
    data = png(200, 100)
    assert read_png(data).lines in drawn(data)


def test_same_picture_same_bytes_and_one_copy() -> None:
    sheet, picture = PdfCanvas(ABOUT), read_png(png(50, 50))
    sheet.picture(50, 400, 200, 100, picture)
    sheet.next_page()
    sheet.picture(50, 400, 200, 100, picture, part=(0.2, 0.8))
    made = sheet.finish()
    assert made.count(picture.lines) == 1
    assert drawn(png(30, 30)) == drawn(png(30, 30))
    assert drawn(png(30, 30)) != drawn(png(30, 30, first=9))


@pytest.mark.parametrize(
    ("data", "why"),
    [
        (b"GIF89a", "no PNG"),
        (png(9, 9, mode="RGBA"), "transparent"),
        (png(9, 9)[:40], "cut off"),
        (b"\x89PNG\r\n\x1a\n", "cut off"),
    ],
)
def test_what_cannot_be_put_in_is_refused(data: bytes, why: str) -> None:
    with pytest.raises(UnusableImageError, match=why):
        read_png(data)


def test_interlaced_is_refused() -> None:
    data = bytearray(png(9, 9))
    data[28] = 1  # the header's last byte
    with pytest.raises(UnusableImageError, match="interlaced"):
        read_png(bytes(data))


def test_lines_of_one_colour_are_found():
    """Where a picture can be cut without cutting through anything."""
    drawn = Image.new("P", (50, 12), 3)
    drawn.putpalette([value for shade in range(256) for value in (shade, shade, shade)])
    drawn.paste(9, (10, 4, 20, 7))
    data = io.BytesIO()
    drawn.save(data, "PNG", optimize=True)
    assert read_png(data.getvalue()).blank_lines() == (0, 1, 2, 3, 7, 8, 9, 10, 11)
