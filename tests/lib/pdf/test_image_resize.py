"""Uploaded images are made upright, opaque and small enough, and lose their metadata."""

import io

import pytest
from PIL import Image, ImageChops

from portal.lib.pdf import image_resize
from portal.lib.pdf.images import UnusableImageError, describe_image, read_image
from tests.support.images import make_image
from tests.support.memory import measure_peak


@pytest.mark.parametrize("resize", [image_resize.resize_to_jpeg, image_resize.resize_to_png])
@pytest.mark.parametrize(
    ("mode", "kind"), [("RGB", "PNG"), ("L", "PNG"), ("P", "GIF"), ("CMYK", "JPEG"), ("RGBA", "WEBP")]
)
def test_any_supported_format_is_resized_to_embeddable_image(resize, mode, kind):
    colour = 90 if mode in {"L", "P"} else "teal" if mode != "CMYK" else (90, 0, 20, 10)
    data = resize(make_image(mode, kind=kind, colour=colour), (150, 150))
    image = read_image(data)
    assert (image.width, image.height) == (150, 100)
    assert describe_image(data)["drawn"] == image.digest


def test_small_image_is_not_enlarged():
    assert read_image(image_resize.resize_to_png(make_image(size=(40, 20)), (600, 600))).width == 40


def test_transparent_pixels_become_white():
    data = image_resize.resize_to_png(make_image("RGBA", colour=(0, 0, 0, 0)), (100, 100))
    assert Image.open(io.BytesIO(data)).getpixel((5, 5)) == (255, 255, 255)


@pytest.mark.parametrize(
    ("options", "level"), [({}, 31), ({"transparency": 8001}, 31), ({"transparency": 8000}, 255)]
)
def test_16_bit_grey_is_scaled_to_8_bits(options, level):
    data = image_resize.resize_to_png(make_image("I;16", colour=8000, **options), (100, 100))
    assert Image.open(io.BytesIO(data)).getpixel((5, 5)) == (level,) * 3


def test_exif_rotation_is_applied_and_metadata_removed():
    exif = Image.Exif()
    exif[0x0112] = 6  # Orientation: rotated by 90°.
    exif[0x010E] = "taken at the home of a witness"
    data = image_resize.resize_to_jpeg(make_image(kind="JPEG", exif=exif), (300, 300))
    assert b"witness" not in data
    assert (read_image(data).width, read_image(data).height) == (200, 300)


@pytest.mark.parametrize(
    "data",
    [b"", b"%PDF-1.7", b"<svg/>", make_image()[:60], make_image(kind="TIFF"), make_image(kind="BMP")],
    ids=["nothing", "PDF", "SVG", "cut off", "TIFF", "BMP"],
)
def test_damaged_or_unsupported_image_is_rejected(data):
    with pytest.raises(UnusableImageError):
        image_resize.resize_to_jpeg(data, (100, 100))


def test_image_over_pixel_limit_is_rejected(monkeypatch):
    monkeypatch.setattr(image_resize, "MAX_IMAGE_PIXELS", 300 * 200 - 1)
    with pytest.raises(UnusableImageError, match="too many pixels"):
        image_resize.resize_to_jpeg(make_image(), (100, 100))


@pytest.mark.parametrize(
    ("kind", "copies"), [("JPEG", 0.5), pytest.param("PNG", 1.5, marks=pytest.mark.variation)]
)
def test_large_photograph_is_not_copied_at_full_size(kind, copies):
    data = make_image(size=(5_000, 4_000), kind=kind)
    assert measure_peak(lambda: image_resize.resize_to_jpeg(data, (600, 600))) < copies * 4 * 5_000 * 4_000


def test_tiles_join_without_seams(monkeypatch):
    monkeypatch.setattr(image_resize, "_TILE", 50)
    source = Image.effect_noise((400, 301), 60).convert("RGB")
    image = image_resize.shrink_image(source, 60, (0.25, 0, 0, 0))
    expected = source.crop((100, 0, 400, 301)).reduce(3)
    assert (image.size, ImageChops.difference(image, expected).getbbox()) == (expected.size, None)
