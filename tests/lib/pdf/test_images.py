"""PNG images are embedded in a PDF losslessly."""

import io
import subprocess
from datetime import UTC, datetime
from pathlib import Path

import pytest
from PIL import Image

from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.images import UnusableImageError, read_png
from portal.lib.pdf.metadata import PdfMetadata
from tests.support.images import png

METADATA = PdfMetadata("A picture", "Somebody", "en", datetime(2026, 11, 26, tzinfo=UTC))


def render_pdf(data: bytes) -> bytes:
    canvas = PdfCanvas(METADATA)
    with canvas.marked(canvas.tags.root.add("Figure", alternative="A pattern")):
        canvas.draw_image(50, 400, 200, 100, read_png(data))
    return canvas.finish()


@pytest.mark.integration
@pytest.mark.parametrize("mode", ["P", "RGB", "L", "1"])
def test_embedded_png_is_extracted_pixel_for_pixel(tmp_path: Path, mode: str) -> None:
    data = png(61, 37, mode=mode)
    (tmp_path / "a.pdf").write_bytes(render_pdf(data))
    subprocess.run(["pdfimages", "-png", "a.pdf", "out"], cwd=tmp_path, check=True)
    with (
        Image.open(tmp_path / "out-000.png") as extracted,
        Image.open(io.BytesIO(data)) as original,
    ):
        assert extracted.convert("RGB").tobytes() == original.convert("RGB").tobytes()
    check = subprocess.run(["qpdf", "--check", tmp_path / "a.pdf"], capture_output=True, check=False)
    assert check.returncode == 0


@pytest.mark.variation
def test_png_data_is_embedded_without_recompression() -> None:
    data = png(200, 100)
    assert read_png(data).lines in render_pdf(data)


def test_repeated_image_is_embedded_once_and_output_is_reproducible() -> None:
    canvas, picture = PdfCanvas(METADATA), read_png(png(50, 50))
    canvas.draw_image(50, 400, 200, 100, picture)
    canvas.next_page()
    canvas.draw_image(50, 400, 200, 100, picture, part=(0.2, 0.8))
    pdf = canvas.finish()
    assert pdf.count(picture.lines) == 1
    assert render_pdf(png(30, 30)) == render_pdf(png(30, 30))
    assert render_pdf(png(30, 30)) != render_pdf(png(30, 30, first=9))


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (b"GIF89a", "no PNG"),
        (png(9, 9, mode="RGBA"), "transparent"),
        (png(9, 9)[:40], "cut off"),
        (b"\x89PNG\r\n\x1a\n", "cut off"),
    ],
)
def test_transparent_truncated_or_non_png_image_is_rejected(data: bytes, reason: str) -> None:
    with pytest.raises(UnusableImageError, match=reason):
        read_png(data)


def test_interlaced_png_is_rejected() -> None:
    data = bytearray(png(9, 9))
    data[28] = 1  # the header's last byte
    with pytest.raises(UnusableImageError, match="interlaced"):
        read_png(bytes(data))


def test_single_colour_rows_of_png_are_detected():
    """These are the rows at which an image can be split across pages."""
    image = Image.new("P", (50, 12), 3)
    image.putpalette([value for shade in range(256) for value in (shade, shade, shade)])
    image.paste(9, (10, 4, 20, 7))
    data = io.BytesIO()
    image.save(data, "PNG", optimize=True)
    assert read_png(data.getvalue()).blank_lines() == (0, 1, 2, 3, 7, 8, 9, 10, 11)
