"""The pictures in docs/pictures keep the colours of the pages."""

from PIL import Image

from tools.camera import reduce_palette

AMBER = (172, 62, 0)


def test_a_small_mark_keeps_its_colour_among_many_shades_of_grey():
    page = Image.new("RGB", (256, 40))
    page.putdata([(x, x, x) for _ in range(40) for x in range(256)])
    page.paste(AMBER, (10, 10, 14, 14))
    small = reduce_palette(page, 16)
    assert small.getcolors() is not None
    assert len(small.getcolors()) == 16
    shown = small.convert("RGB")
    assert shown.getpixel((12, 12)) == AMBER
    assert all(abs(one - 100) <= 10 for one in shown.getpixel((100, 30)))


def test_a_page_of_few_colours_is_kept_as_it_is():
    page = Image.new("RGB", (20, 20), "white")
    page.paste(AMBER, (0, 0, 5, 5))
    assert list(reduce_palette(page, 128).convert("RGB").getdata()) == list(page.getdata())
