"""Palette reduction preserves the colours of the screenshots in docs/pictures."""

from PIL import Image

from tools.camera import reduce_palette, save_screenshot

AMBER = (172, 62, 0)


def test_palette_reduction_preserves_small_coloured_mark_among_greys():
    page = Image.new("RGB", (256, 40))
    page.putdata([(x, x, x) for _ in range(40) for x in range(256)])
    page.paste(AMBER, (10, 10, 14, 14))
    reduced = reduce_palette(page, 16)
    assert reduced.getcolors() is not None
    assert len(reduced.getcolors()) == 16
    rgb = reduced.convert("RGB")
    assert rgb.getpixel((12, 12)) == AMBER
    assert all(abs(channel - 100) <= 10 for channel in rgb.getpixel((100, 30)))


def test_palette_reduction_leaves_image_with_few_colours_unchanged():
    page = Image.new("RGB", (20, 20), "white")
    page.paste(AMBER, (0, 0, 5, 5))
    assert list(reduce_palette(page, 128).convert("RGB").getdata()) == list(page.getdata())


def test_screenshot_is_rewritten_only_if_its_pixels_changed(tmp_path, monkeypatch):
    monkeypatch.setattr("tools.camera.FOLDER", tmp_path)
    for colour in ("white", "black"):
        Image.new("RGB", (4, 4), colour).save(tmp_path / f"{colour}.png")
    white = (tmp_path / "white.png").read_bytes()
    for name in ("white", "black", "new"):
        save_screenshot(name, white)
    assert (tmp_path / "white.png").read_bytes() == white
    assert (tmp_path / "black.png").read_bytes() == (tmp_path / "new.png").read_bytes()
