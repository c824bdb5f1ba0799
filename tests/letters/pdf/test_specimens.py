"""Every kind of letter still looks as it did when somebody last looked at every page of it.

A change that is meant is drawn anew (`tests.letters.specimens`) and looked at.
"""

import re

import pytest
from PIL import Image, ImageChops

from portal.letters.pdf.page_template import WIDTH
from tests.letters.specimens import DPI, GOLDEN, SPECIMENS, build_contact_sheet, rasterize_pages
from tests.lib.pdf.poppler import extract_pdf_text
from tests.support.programs import require_program

BLOCK = 6
"""Pixels of a square whose grey is compared: another version of the renderer smooths letters otherwise."""
MOST = 40
"""Steps of grey out of 255 by which a square may differ; a line of text that moved by a line gives 60 and more."""


def differs(one, other):
    """How many steps the most different squares of two pictures are apart."""
    small = (max(1, one.width // BLOCK), max(1, one.height // BLOCK))
    apart = ImageChops.difference(*(each.resize(small, Image.Resampling.BOX) for each in (one, other)))
    return apart.getextrema()[1]


def overfull(pdf):
    """Words that stand outside the type area, as poppler finds them."""
    found = []
    for page in extract_pdf_text(pdf, "-bbox", "-l", "30").split("<page ")[1:]:
        wide = float(re.search(r'width="([\d.]+)"', page)[1])
        left = (wide - WIDTH) / 2
        found += [
            word
            for low, high, word in re.findall(r'xMin="([\d.]+)".*?xMax="([\d.]+)"[^>]*>(.*?)</word>', page)
            if float(low) < left - 1 or float(high) > wide - left + 1
        ]
    return found


@pytest.mark.integration
@pytest.mark.parametrize("name", SPECIMENS)
def test_it_looks_as_it_did(name, tmp_path):
    require_program("pdftoppm")
    pdf = SPECIMENS[name]()
    assert overfull(pdf) == []
    now, then = (
        build_contact_sheet(rasterize_pages(pdf, tmp_path)),
        Image.open(GOLDEN / f"{name}.png").convert("L"),
    )
    assert now.size == then.size, "it has other pages than it had"
    if differs(now, then) > MOST:
        now.save(tmp_path / "now.png")
        pytest.fail(f"{name} looks different; see {tmp_path / 'now.png'}, drawn with {DPI} dots an inch")


def test_a_line_that_moved_is_seen():
    then = Image.open(GOLDEN / "members-12.en.png").convert("L")
    moved = then.copy()
    moved.paste(then.crop((40, 100, 240, 200)), (40, 100 + 15 * DPI // 72))  # one line lower
    assert differs(then, then) == 0
    assert differs(moved, then) > MOST
